package framework

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/e2e/cluster"
)

// Names in config/. Every container's manifests use the same ReplicaSet and Partition names as the samples.
const (
	Samples         = devcluster.OpenSamples
	ReplicaSetName  = devcluster.SampleReplicaSet
	Topic           = devcluster.SamplePartition
	SystemNamespace = "highwater-system"
	OperatorName    = "highwater-operator"
)

// Setup describes a container's cluster.
type Setup struct {
	// Manifests is a path in the repository. If set, the objects are applied and healthy before the first spec.
	Manifests string
	// NoInstall leaves installing Highwater to the specs (kubeconfig backend).
	NoInstall bool
	// Audit enables the API server's audit log (local backend).
	Audit bool
	// MaxRestartBackoff limits the delay of container and operator restarts (local backend). Defaults to 1 minute.
	MaxRestartBackoff time.Duration
	// CustomImages enables Local.AddImage.
	CustomImages bool
}

// Cluster is the Kubernetes cluster of one Ordered container.
type Cluster struct {
	// Client is an administrator's uncached client.
	Client client.WithWatch
	// Namespace holds the ReplicaSet and enforces the restricted Pod Security profile.
	Namespace string
	// Local is nil on the kubeconfig backend.
	Local *Local

	kubectl, kubeconfig string
	preinstalled        bool
	dumped              bool
}

// NewCluster registers the setup, failure dump and teardown of a cluster in the enclosing Ordered container. The
// cluster's fields are set when the container starts.
func NewCluster(setup Setup) *Cluster {
	c := &Cluster{}
	BeforeAll(func(ctx SpecContext) {
		if Flags.backend == backendLocal {
			c.startLocal(ctx, setup)
		} else {
			c.connect(ctx, setup)
		}
		DeferCleanup(c.dumpOnFailure) // covers failures in a spec's own cleanup
		if setup.Manifests != "" {
			c.startReplicaSet(ctx, setup.Manifests)
			c.Apply(ctx, setup.Manifests)
			Eventually(ctx, c.Healthy).Within(Seconds(180)).Should(Succeed())
		}
	})
	JustAfterEach(c.dumpOnFailure)
	return c
}

// startReplicaSet applies only the ReplicaSet and its bucket's PVC, and waits until it is ready. The controller creates a
// partition as soon as its brokers have registered, and leaves those that are still fenced out of the ISR. The first leader
// and the history of a Partition that is applied with its ReplicaSet therefore vary.
func (c *Cluster) startReplicaSet(ctx context.Context, path string) {
	GinkgoHelper()
	all := Must(c.Kubectl(ctx, "-n", c.Namespace, "create", "--dry-run=client", "-f", Path(cmp.Or(Flags.samples, path)), "-o", "json"))
	for objects := json.NewDecoder(strings.NewReader(all)); objects.More(); {
		var object unstructured.Unstructured
		Expect(objects.Decode(&object)).To(Succeed())
		if kind := object.GetKind(); kind == hwv1alpha1.KindReplicaSet || kind == "PersistentVolumeClaim" {
			Must(c.KubectlWithInput(ctx, string(Must(object.MarshalJSON())), "-n", c.Namespace, "apply", "--server-side", "-f", "-"))
		}
	}
	Eventually(ctx, c.ReplicaSet).Within(Seconds(180)).Should(HaveTrue(hwv1alpha1.ReplicaSetReady))
}

// Apply applies manifests from the repository to the namespace.
func (c *Cluster) Apply(ctx context.Context, path string) {
	GinkgoHelper()
	path = cmp.Or(Flags.samples, path)
	By("applying " + path)
	Must(c.Kubectl(ctx, "-n", c.Namespace, "apply", "--server-side", "-f", Path(path)))
}

// Kubectl runs kubectl and returns its standard output.
func (c *Cluster) Kubectl(ctx context.Context, args ...string) (string, error) {
	return c.KubectlWithInput(ctx, "", args...)
}

// KubectlWithInput is Kubectl with standard input.
func (c *Cluster) KubectlWithInput(ctx context.Context, input string, args ...string) (string, error) {
	return cluster.Run(ctx, input, c.kubectl, append([]string{"--kubeconfig", c.kubeconfig}, args...)...)
}

// Dedicated reports whether the cluster exists only for the suite, so that specs may disrupt other pods in it.
func (c *Cluster) Dedicated() bool { return c.Local != nil || Flags.OwnsMachine() }
