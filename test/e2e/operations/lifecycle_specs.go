package operations

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

var _ = Describe("Lifecycle of 1 broker", Ordered, Label("lifecycle", "single"), func() {
	defineLifecycleSpecs("test/e2e/operations/testdata/lifecycle/single.yaml", true)
})

var _ = Describe("Lifecycle of the samples", Ordered, Label("lifecycle", "sample"), func() {
	defineLifecycleSpecs(fw.Samples, false)
})

type lifecycleFixture struct {
	*fw.Cluster
	traffic fw.Traffic
	victim  int32                                   // the initial partition leader
	host    string                                  // the victim's Kubernetes Node
	claims  map[int32]*corev1.PersistentVolumeClaim // as first bound
	permits map[string]string                       // format permits seen during startup, by pod
}

// defineLifecycleSpecs registers the specs. thorough adds slow ones whose outcome does not depend on the number of nodes.
func defineLifecycleSpecs(manifests string, thorough bool) {
	f := &lifecycleFixture{Cluster: fw.NewCluster(fw.Setup{}), claims: map[int32]*corev1.PersistentVolumeClaim{}}
	minutes := func(n int) NodeTimeout { return fw.Limit(time.Duration(n) * time.Minute) }

	BeforeAll(func(ctx SpecContext) {
		permits := f.watchPermits(ctx)
		f.Apply(ctx, manifests)
		Eventually(ctx, f.Healthy).Within(fw.Seconds(240)).Should(Succeed())
		f.permits = permits()
		pods := f.NodePods(ctx)
		for id := range pods {
			f.claims[id] = fw.Must(f.Claim(ctx, id))
		}
		f.victim, _ = f.Leader(ctx, fw.Topic)
		f.host = pods[f.victim].Spec.NodeName
		f.traffic = f.StartTraffic(ctx, f.host)
	})

	It("runs under the restricted Pod Security profile", minutes(1), f.expectRestricted)
	It("binds unowned PVCs that carry the node's identity", minutes(1), f.expectClaimsBound)
	It("grants each format permit and withdraws it after registration", minutes(2), f.expectPermitsWithdrawn)
	It("publishes DNS names for pods and the bootstrap Service", fw.NeedsKubelet, minutes(1), f.expectNamesResolve)
	It("passes its probes without a restart", fw.NeedsKubelet, minutes(1), f.expectProbesPass)
	It("applies fsGroup to the volumes", fw.NeedsKubelet, minutes(1), f.expectVolumeGroup)
	It("acknowledges and serves records", minutes(1), f.expectServing)
	It("recovers when a broker's pod is deleted", minutes(4), f.deleteBrokerPod)
	It("recovers when all pods of a host are deleted", minutes(5), f.deleteHostPods)
	It("recovers from a host crash", fw.NeedsMachine, minutes(6), f.crashHost)
	if thorough {
		It("restarts a hung broker", fw.NeedsMachine, minutes(6), f.hangBroker)
	}
	It("has stored every acknowledged record once and in order", minutes(4), func(ctx SpecContext) {
		f.traffic.Stop(ctx)
		f.traffic.Verify(ctx)
	})
	if thorough {
		It("reports VolumeLost instead of formatting a wiped volume", fw.NeedsKubelet, minutes(5), f.wipeVolumes)
	}
	It("removes the pods and retains the PVCs on deletion", minutes(3), func(ctx SpecContext) {
		pods := f.NodePods(ctx)
		fw.Must(f.Kubectl(ctx, "-n", f.Namespace, "delete", "hwp/"+fw.Topic, "hwrs/"+fw.ReplicaSetName, "--timeout=60s"))
		for _, pod := range pods {
			f.AwaitGone(ctx, pod)
		}
		f.expectClaimsUnchanged(ctx)
	})
	It("needs only the shipped RBAC permissions", fw.NeedsKubelet, minutes(1), f.expectRBACFits)
}

func (f *lifecycleFixture) expectServing(ctx context.Context) {
	fw.AwaitAcks(ctx, f.traffic)
	f.traffic.Verify(ctx)
}
