package helm

import (
	"context"
	"os"
	"runtime"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/test/e2e/cluster"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

const (
	// testRegistry is served by hack/kubelet/registry.sh.
	testRegistry = "127.0.0.1:5000/team"
	smallCluster = "--set=replicaSet.enabled=true,replicaSet.spec.replicas=1,replicaSet.spec.quorum.voters=1," +
		"replicaSet.spec.storage.size=1Gi"
)

// In both containers, the operator runs in the same namespace as its ReplicaSet.

var _ = Describe("make deploy", Ordered, Label("helm", "release", "deploy", "slow"), fw.NeedsMachine, func() {
	limit := fw.Limit(10 * time.Minute) // the first run compiles
	BeforeAll(requireHelm)
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{NoInstall: true})}
	BeforeAll(func() { f.DeferDelete(fw.Prerequisites...) })
	makeDeploy := func(ctx context.Context, helmArgs string) error {
		return f.runMake(ctx, "deploy", "REGISTRY="+testRegistry, "HELM_ARGS="+helmArgs)
	}
	namespaced := func() string { return smallCluster + ",watchNamespaces[0]=" + f.Namespace }

	It("pushes the image and installs a first ReplicaSet that passes helm test", limit, func(ctx SpecContext) {
		f.RunOnMachine(ctx, "registry.sh")
		Expect(makeDeploy(ctx, namespaced())).To(Succeed())
		f.expectWorkingCluster(ctx, HavePrefix(testRegistry+"/highwater@sha256:"))
	})

	It("keeps the ReplicaSet when uninstalled, and updates it when installed again", limit, func(ctx SpecContext) {
		before := f.ReplicaSet(ctx)
		fw.Must(helm(ctx, "uninstall", release, "--namespace", f.Namespace, "--wait"))
		Expect(makeDeploy(ctx, namespaced()+",replicaSet.spec.rebalance.afterScaleUp=true")).To(Succeed())
		Expect(f.ReplicaSet(ctx)).To(And(HaveField("UID", before.UID), HaveField("Generation", before.Generation+1)))
		f.expectUndisturbed(ctx, fw.Topic)
	})

	It("reports an invalid ReplicaSet spec", limit, func(ctx SpecContext) {
		Expect(makeDeploy(ctx, "--set=replicaSet.spec.qorum.voters=1")).To(MatchError(ContainSubstring(".spec.qorum")))
	})

	It("lets the namespace be deleted with the operator in it", limit, func(ctx SpecContext) {
		f.applyTopic(ctx, 50)
		f.deleteNamespace(ctx)
	})
})

var _ = Describe("make deploy-kind, with a substitute for kind", Ordered, Label("helm", "release", "kind", "slow"), fw.NeedsMachine, func() {
	limit := fw.Limit(10 * time.Minute)
	BeforeAll(requireHelm)
	f := &fixture{Cluster: fw.NewCluster(fw.Setup{NoInstall: true})}
	BeforeAll(func() {
		f.DeferDelete(fw.Prerequisites...)
		f.DeferDelete("clusterrole,clusterrolebinding", "--selector=app.kubernetes.io/instance="+release)
	})

	It("loads the image and installs a first ReplicaSet that passes helm test", limit, func(ctx SpecContext) {
		Expect(f.runMake(ctx, "deploy-kind", "HELM_ARGS="+smallCluster,
			"PATH="+fw.Path("hack/kubelet/kind")+":"+os.Getenv("PATH"), "KUBECONFIG="+os.DevNull)).To(Succeed())
		f.expectWorkingCluster(ctx, HavePrefix("docker.io/library/highwater:"+packagedVersion+"-"))
	})

	It("lets the namespace of a cluster-wide operator be deleted", limit, func(ctx SpecContext) {
		f.applyTopic(ctx, 3)
		f.deleteNamespace(ctx)
	})
})

func (f *fixture) runMake(ctx context.Context, args ...string) error {
	_, err := cluster.Run(ctx, "", "make", append(args, "-C", fw.Path("."),
		"VERSION="+packagedVersion, "PLATFORMS=linux/"+runtime.GOARCH, "HELM="+*helmPath, "NAMESPACE="+f.Namespace)...)
	return err
}

func (f *fixture) expectWorkingCluster(ctx context.Context, image OmegaMatcher) {
	GinkgoHelper()
	Expect(helmTest(ctx, f.Namespace)).To(ContainSubstring("ok: a record is produced"))
	Expect(f.ListPods(ctx, client.InNamespace(f.Namespace))).To(HaveEach(HaveField("Spec.Containers", HaveEach(HaveField("Image", image)))))
	Expect(f.Kubectl(ctx, "-n", f.Namespace, "get", "hwp", "-o", "name")).To(BeEmpty(), "Partitions left by helm test")
	fw.Must(f.KubectlWithInput(ctx, partitionManifest(fw.Topic), "-n", f.Namespace, "apply", "-f", "-"))
	Eventually(ctx, f.Healthy).Should(Succeed())
	f.podUIDs = f.runningPods(ctx)
}
