package framework

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/test/e2e/cluster"
)

// CRDs are kubectl's names for the Highwater CRDs.
var CRDs = []string{
	"crd/hwreplicasets.replication.highwater.dev", "crd/hwusers.replication.highwater.dev", "crd/mirrors.replication.highwater.dev",
	"crd/partitions.replication.highwater.dev", "crd/topics.replication.highwater.dev",
}

// Prerequisites are the CRDs and the other objects that an uninstalled Helm release leaves behind.
var Prerequisites = append([]string{
	"validatingadmissionpolicy/highwater-retained-volumes", "validatingadmissionpolicybinding/highwater-retained-volumes",
	"validatingadmissionpolicy/highwater-retained-replicasets", "validatingadmissionpolicybinding/highwater-retained-replicasets",
	"validatingadmissionpolicybinding/highwater-retained-claims",
}, CRDs...)

// keptInstallation is set once this run has installed Highwater with -keep.
var keptInstallation bool

// connect prepares the cluster in $KUBECONFIG. It never replaces or removes an installation that it did not create,
// because deleting the CRDs would delete every ReplicaSet.
func (c *Cluster) connect(ctx context.Context, setup Setup) {
	if c.kubeconfig = os.Getenv("KUBECONFIG"); c.kubeconfig == "" {
		NotRun("KUBECONFIG is not set")
	}
	var err error
	if c.kubectl, err = exec.LookPath("kubectl"); err != nil {
		NotRun("kubectl is not in PATH")
	}
	c.Client = Must(cluster.Connect()).WithWatch
	existing := Must(c.Kubectl(ctx, append([]string{"get", "--ignore-not-found", "-o", "name", "namespace/" + SystemNamespace}, CRDs...)...))
	c.preinstalled = existing != "" && !c.Dedicated() && !keptInstallation
	switch {
	case setup.NoInstall:
		c.RequireOwnInstallation()
	case !c.preinstalled:
		c.install(ctx)
		keptInstallation = Flags.keep
	case !strings.Contains(existing, "customresourcedefinition"):
		NotRun("namespace %s exists without the Highwater CRDs; delete it or complete the installation", SystemNamespace)
	default:
		By("using the Highwater installation that is already in the cluster")
	}
	c.Namespace = c.CreateNamespace(ctx, "")
}

// RequireOwnInstallation skips a spec that would modify an installation that existed before the suite.
func (c *Cluster) RequireOwnInstallation() {
	GinkgoHelper()
	if c.preinstalled {
		NotRun("Highwater is already installed, and some specs need their own installation; use an empty cluster")
	}
}

func (c *Cluster) install(ctx context.Context) {
	By("installing config/dev")
	config := Path("config")
	if Flags.Image != "" {
		name, tag := Flags.ImageNameAndTag()
		config = CopyWithEdits(config, map[string][2]string{
			"manager/kustomization.yaml": {"newName: highwater\n  newTag: latest", fmt.Sprintf("newName: %s\n  newTag: %q", name, tag)},
		})
	}
	kustomization := filepath.Join(config, "dev")
	c.DeferDelete("-k", kustomization)
	Must(c.Kubectl(ctx, "apply", "--server-side", "-k", kustomization))
	Must(c.Kubectl(ctx, append([]string{"wait", "--for=condition=Established", "--timeout=30s"}, CRDs...)...))
	c.AwaitOperator(ctx)
}

// OperatorDeployment reads the operator's Deployment.
func (c *Cluster) OperatorDeployment(ctx context.Context) *appsv1.Deployment {
	GinkgoHelper()
	deployment := &appsv1.Deployment{}
	c.get(ctx, SystemNamespace, OperatorName, deployment)
	return deployment
}

// AwaitOperator waits until the operator's Deployment is rolled out.
func (c *Cluster) AwaitOperator(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, func(g Gomega) {
		d := c.OperatorDeployment(ctx)
		g.Expect(d.Status.ObservedGeneration).To(Equal(d.Generation))
		g.Expect([]int32{d.Status.Replicas, d.Status.UpdatedReplicas, d.Status.AvailableReplicas}).
			To(HaveEach(*d.Spec.Replicas), "total, updated and available operator pods")
	}).Within(Seconds(180)).Should(Succeed())
}

// RestrictedNamespace returns a namespace that enforces the restricted Pod Security profile, and may be deleted with its volumes.
func RestrictedNamespace(name string) *corev1.Namespace {
	return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
		Name: name, Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"},
		Annotations: map[string]string{specs.AnnotationDeleteVolumes: "true"},
	}}
}

// CreateNamespace creates a restricted namespace and deletes it at cleanup. If name is empty, one is generated.
func (c *Cluster) CreateNamespace(ctx context.Context, name string) string {
	GinkgoHelper()
	namespace := RestrictedNamespace(name)
	namespace.GenerateName = "highwater-e2e-"
	Expect(c.Client.Create(ctx, namespace)).To(Succeed())
	c.DeferDelete("namespace", namespace.Name)
	return namespace.Name
}

// DeferDelete runs kubectl delete at cleanup, unless -keep is set.
func (c *Cluster) DeferDelete(args ...string) {
	DeferUnlessKept(func(ctx SpecContext) {
		Must(c.Kubectl(ctx, append([]string{"delete", "--ignore-not-found", "--timeout=" + Seconds(180).String()}, args...)...))
	})
}

// DeferUnlessKept is DeferCleanup unless -keep is set.
func DeferUnlessKept(cleanup func(SpecContext)) {
	if !Flags.keep {
		DeferCleanup(cleanup)
	}
}

// RunOnMachine runs a script of hack/kubelet. The spec must be labelled NeedsMachine.
func (c *Cluster) RunOnMachine(ctx context.Context, script string, args ...string) {
	GinkgoHelper()
	Must(cluster.Run(ctx, "", filepath.Join(Flags.machine, script), args...))
}
