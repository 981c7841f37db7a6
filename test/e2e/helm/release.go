package helm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

type fixture struct {
	*fw.Cluster
	packaged  string               // path of the packaged chart
	unwatched string               // a second namespace
	podUIDs   map[string]types.UID // of the nodes after the first install
}

var _ = Describe("A Helm release", Ordered, Label("helm", "release", "slow"), fw.NeedsKubelet, func() {
	limit := fw.Limit(4 * time.Minute)
	BeforeAll(requireHelm)
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{NoInstall: true})}

	BeforeAll(func(ctx SpecContext) {
		for _, name := range []string{"team-a", "team-b"} {
			f.CreateNamespace(ctx, name)
		}
		f.unwatched = f.CreateNamespace(ctx, "")
		f.prepare(ctx)
	})

	It("passes strict server-side validation with each value set", fw.Limit(2*time.Minute), func(ctx SpecContext) {
		for name, values := range valueSets {
			By(name)
			fw.Must(f.KubectlWithInput(ctx, fw.Must(template(ctx, values...)), "apply", "--dry-run=server", "--validate=strict", "-f", "-"))
		}
	})

	It("installs under the restricted Pod Security profile", limit, f.install)

	It("passes helm test without a ReplicaSet", limit, func(ctx SpecContext) {
		Expect(helmTest(ctx, fw.SystemNamespace)).To(ContainSubstring("ok: the operator reconciles"))
	})

	It("runs a ReplicaSet and a Partition", limit, func(ctx SpecContext) {
		f.apply(ctx, f.Namespace, "first")
		Eventually(ctx, f.Healthy).Should(Succeed())
		f.podUIDs = f.runningPods(ctx)
	})

	It("upgrades the CRDs and the operator without restarting nodes", limit, func(ctx SpecContext) {
		next := fw.CopyWithEdits(chart(), map[string][2]string{
			"Chart.yaml": {"-dev\nappVersion:", "-next\nappVersion:"},
			"files/crds/replication.highwater.dev_partitions.yaml": {"\n  annotations:\n", "\n  annotations:\n    example.com/next: \"yes\"\n"},
		})
		deploy(ctx, "upgrade", release, next, "--set", "logging.level=debug,resources.requests.cpu=60m")
		Expect(f.Kubectl(ctx, "get", "crd/partitions.replication.highwater.dev", "-o", `jsonpath={.metadata.annotations.example\.com/next}`)).To(Equal("yes"))
		Expect(f.operatorArgs(ctx)).To(ContainElement("--log-level=debug"))
		f.apply(ctx, f.Namespace, "second")
		f.expectUndisturbed(ctx, "first", "second")
	})

	It("rolls back", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		helmAndWait(ctx, "rollback", release, "1")
		Expect(f.operatorArgs(ctx)).NotTo(ContainElement("--log-level=debug"))
		f.expectUndisturbed(ctx, "first", "second")
	})

	It("uninstalls the operator and keeps the CRDs, objects and nodes", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		helmAndWait(ctx, "uninstall", release)
		Expect(f.Kubectl(ctx, "-n", fw.SystemNamespace, "get", "--ignore-not-found", "-o", "name",
			"deployment,serviceaccount,clusterrole,clusterrolebinding", fw.OperatorName)).To(BeEmpty())
		// Garbage collection is asynchronous.
		Consistently(ctx, func(g Gomega) {
			g.Expect([]client.Object{f.ReplicaSet(ctx), f.Partition(ctx, "first"), f.Partition(ctx, "second")}).
				To(HaveEach(HaveField("DeletionTimestamp", BeNil())))
			g.Expect(f.runningPods(ctx)).To(Equal(f.podUIDs))
		}).WithTimeout(15 * time.Second).Should(Succeed())
	})

	It("installs under another name only after the CRDs are handed over", limit, func(ctx SpecContext) {
		const other, namespace = "another", "team-a"
		handOver := func(name, namespace string) {
			fw.Must(f.Kubectl(ctx, slices.Concat([]string{"annotate", "--overwrite"}, fw.Prerequisites,
				[]string{"meta.helm.sh/release-name=" + name, "meta.helm.sh/release-namespace=" + namespace})...))
		}
		args := []string{"install", other, f.packaged, "--namespace", namespace, "--set", "replicaCount=0", "--wait", "--timeout", "1m"}
		Expect(helm(ctx, args...)).Error().To(MatchError(ContainSubstring("meta.helm.sh/release-name")))
		handOver(other, namespace)
		fw.Must(helm(ctx, args...))
		fw.Must(helm(ctx, "uninstall", other, "--namespace", namespace, "--wait", "--timeout", "1m"))
		handOver(release, fw.SystemNamespace)
	})

	It("adopts the existing objects when reinstalled", limit, func(ctx SpecContext) {
		f.install(ctx)
		f.apply(ctx, f.Namespace, "third")
		f.expectUndisturbed(ctx, "first", "second", "third")
	})

	It("reconciles only watchNamespaces", limit, func(ctx SpecContext) {
		deploy(ctx, "upgrade", release, f.packaged, "--set", "watchNamespaces={"+f.Namespace+"}")
		Expect(f.Client.Get(ctx, client.ObjectKey{Name: fw.OperatorName}, &rbacv1.ClusterRole{})).To(fw.BeNotFound())
		f.apply(ctx, f.unwatched, "elsewhere")
		f.apply(ctx, f.Namespace, "fourth")
		f.expectUndisturbed(ctx, "fourth")
		Consistently(ctx, func(g Gomega) {
			var rs hwv1alpha1.ReplicaSet
			g.Expect(f.Client.Get(ctx, client.ObjectKey{Namespace: f.unwatched, Name: fw.ReplicaSetName}, &rs)).To(Succeed())
			g.Expect(rs.Status.Conditions).To(BeEmpty())
			g.Expect(f.Client.Get(ctx, client.ObjectKey{Namespace: f.unwatched, Name: "elsewhere"}, &hwv1alpha1.Partition{})).To(Succeed())
			g.Expect(f.ListPods(ctx, client.InNamespace(f.unwatched))).To(BeEmpty())
		}).WithTimeout(10 * time.Second).Should(Succeed())
	})
})

func helmAndWait(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return fw.Must(helm(ctx, append(args, "--namespace", fw.SystemNamespace, "--wait", "--timeout", fw.Seconds(120).String())...))
}

// deploy runs helm install or upgrade with the image under test, and returns the release notes.
func deploy(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return helmAndWait(ctx, append(args, imageValues(cmp.Or(fw.Flags.Image, "highwater:latest")))...)
}

func imageValues(image string) string {
	colon := strings.LastIndexByte(image, ':')
	return "--set-string=image.repository=" + image[:colon] + ",image.tag=" + image[colon+1:]
}

// helmTest returns the output of a successful helm test.
func helmTest(ctx context.Context, namespace string) string {
	GinkgoHelper()
	out, err := helm(ctx, "test", release, "--namespace", namespace, "--logs")
	Expect(err).NotTo(HaveOccurred(), out)
	return out
}

// prepare packages the chart, creates the operator's namespace and registers the removal of the release.
func (f *fixture) prepare(ctx context.Context) {
	f.packaged = packageChart(ctx)
	f.CreateNamespace(ctx, fw.SystemNamespace)
	fw.DeferUnlessKept(func(ctx SpecContext) {
		fw.Must(helm(ctx, "uninstall", release, "--namespace", fw.SystemNamespace, "--ignore-not-found"))
	})
	f.DeferDelete(fw.Prerequisites...) // runs first, while the operator can still remove its finalizers
}

func (f *fixture) install(ctx SpecContext) {
	Expect(deploy(ctx, "install", release, f.packaged)).To(And(ContainSubstring("kind: ReplicaSet"), Not(ContainSubstring("WARNING: crds"))))
}

// apply applies a minimal ReplicaSet and a Partition on it.
func (f *fixture) apply(ctx context.Context, namespace, partition string) {
	manifests := fmt.Sprintf(`
apiVersion: replication.highwater.dev/v1alpha1
kind: ReplicaSet
metadata: {name: %s}
spec: {replicas: 1, quorum: {voters: 1}, storage: {size: 1Gi}}
---`, fw.ReplicaSetName) + partitionManifest(partition)
	fw.Must(f.KubectlWithInput(ctx, manifests, "-n", namespace, "apply", "--server-side", "-f", "-"))
}

func partitionManifest(name string) string {
	return fmt.Sprintf(`
apiVersion: replication.highwater.dev/v1alpha1
kind: Partition
metadata: {name: %s}
spec: {replicaSetRef: {name: %s}, replicationFactor: 1}
`, name, fw.ReplicaSetName)
}

func (f *fixture) operatorArgs(ctx context.Context) []string {
	return f.OperatorDeployment(ctx).Spec.Template.Spec.Containers[0].Args
}

// runningPods returns the pod UIDs by name, and fails if a container has restarted.
func (f *fixture) runningPods(ctx context.Context) map[string]types.UID {
	uids := map[string]types.UID{}
	for _, pod := range f.ListPods(ctx, client.InNamespace(f.Namespace), client.HasLabels{specs.LabelReplicaSet}) {
		Expect(pod.Status.ContainerStatuses).To(HaveEach(HaveField("RestartCount", BeZero())), pod.Name)
		uids[pod.Name] = pod.UID
	}
	return uids
}

// expectUndisturbed checks that the Partitions exist and are healthy on the original pods.
func (f *fixture) expectUndisturbed(ctx context.Context, partitions ...string) {
	GinkgoHelper()
	Eventually(ctx, f.Healthy).Should(Succeed())
	for _, name := range partitions {
		Expect(f.Partition(ctx, name)).To(fw.HaveTrue(hwv1alpha1.PartitionReady))
	}
	Expect(f.runningPods(ctx)).To(Equal(f.podUIDs))
}
