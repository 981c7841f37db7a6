package replication

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	eventsv1 "k8s.io/api/events/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

// No broker leaves the ISR more than twice here. A third exit counts as flapping, which delays status updates.
var _ = Describe("Replication", Ordered, Label("smoke"), func() {
	c := fw.NewCluster(fw.Setup{Manifests: fw.Samples})
	limit := fw.Limit(5 * time.Minute)
	var traffic fw.Traffic

	orders := func(ctx context.Context) *hwv1alpha1.Partition { return c.Partition(ctx, fw.Topic) }
	awaitEvent := func(ctx context.Context, reason string) {
		GinkgoHelper()
		Eventually(ctx, func() []eventsv1.Event { return c.Events(ctx, reason) }).ShouldNot(BeEmpty(), reason)
	}
	awaitServing := func(ctx context.Context) {
		GinkgoHelper()
		Eventually(ctx, c.Healthy).Should(Succeed())
		fw.AwaitAcks(ctx, traffic)
	}
	awaitFailover := func(ctx context.Context, before hwv1alpha1.PartitionStatus) {
		GinkgoHelper()
		Eventually(ctx, orders).Should(And(
			HaveField("Status.Leader", HaveValue(BeElementOf(fw.Without(before.ISR, *before.Leader)))),
			HaveField("Status.LeaderEpoch", HaveValue(BeNumerically(">", *before.LeaderEpoch)))))
	}

	BeforeAll(func(ctx SpecContext) { traffic = c.StartTraffic(ctx, "") })

	It("acknowledges and serves records", limit, func(ctx SpecContext) {
		fw.AwaitAcks(ctx, traffic)
		traffic.Verify(ctx)
	})

	It("shrinks the ISR, rejects acks=all below min ISR, and recovers", fw.NeedsLocal, limit, func(ctx SpecContext) {
		leader, followers := c.Leader(ctx, fw.Topic)
		lagging, isolated := followers[0], followers[1]

		By("blocking the fetches of one follower")
		c.Local.CutReplication(ctx, lagging, "*")
		Eventually(ctx, orders).Should(And(
			fw.HaveFalse(hwv1alpha1.PartitionInSync).WithReason(hwv1alpha1.ReasonLagTimeExceeded),
			HaveField("Status.ISR", ConsistOf(leader, isolated))))
		awaitEvent(ctx, hwv1alpha1.EventISRShrunk)
		fw.AwaitAcks(ctx, traffic)

		By("isolating the other follower")
		Expect(c.Local.Isolate(c.ReplicaSet(ctx), isolated)).To(Succeed())
		Eventually(ctx, orders).Should(fw.HaveFalse(hwv1alpha1.PartitionMinISRSatisfied))
		awaitEvent(ctx, hwv1alpha1.EventUnderMinISR)
		seeds := []string{fw.Must(c.Local.Address(ctx, leader, "external"))}
		Eventually(ctx, workload.Probe).WithArguments(seeds, fw.Topic).Should(MatchError(kerr.NotEnoughReplicas))

		By("reconnecting both")
		c.Local.HealReplication(ctx, lagging, "*")
		Expect(c.Local.Heal(c.ReplicaSet(ctx), isolated)).To(Succeed())
		awaitEvent(ctx, hwv1alpha1.EventISRExpanded)
		awaitEvent(ctx, hwv1alpha1.EventMinISRRestored)
		awaitServing(ctx)
	})

	It("elects an in-sync replica when the leader is killed", fw.NeedsLocal, limit, func(ctx SpecContext) {
		before := orders(ctx).Status
		Expect(c.Local.Kill(c.ReplicaSet(ctx), *before.Leader)).To(Succeed())
		awaitFailover(ctx, before)
		awaitServing(ctx)
	})

	It("elects an in-sync replica when the leader's pod is deleted", limit, func(ctx SpecContext) {
		before := orders(ctx).Status
		pod := c.NodePods(ctx)[*before.Leader]
		c.DeletePod(ctx, pod)
		awaitFailover(ctx, before)
		c.AwaitReplaced(ctx, pod)
		awaitServing(ctx)
	})

	It("elects a new quorum leader when its pod is deleted", limit, func(ctx SpecContext) {
		var before *hwv1alpha1.QuorumStatus
		Eventually(ctx, func() int32 { // an election may be in progress
			before = c.ReplicaSet(ctx).Status.Quorum
			return before.LeaderID
		}).Should(BeNumerically(">=", 0))
		pod := c.NodePods(ctx)[before.LeaderID]
		c.DeletePod(ctx, pod)
		Eventually(ctx, c.ReplicaSet).Should(HaveField("Status.Quorum.Epoch", BeNumerically(">", before.Epoch)))
		c.AwaitReplaced(ctx, pod)
		awaitServing(ctx)
	})

	It("reassigns the partition away from its leader", limit, func(ctx SpecContext) {
		_, followers := c.Leader(ctx, fw.Topic)
		c.EditPartition(ctx, fw.Topic, func(s *hwv1alpha1.PartitionSpec) { s.ReplicationFactor, s.Assignment = nil, followers })
		Eventually(ctx, orders).Should(And(
			fw.HaveFalse(hwv1alpha1.PartitionReassigning), HaveField("Status.Assignment", followers), HaveField("Status.ISR", ConsistOf(followers))))
		awaitEvent(ctx, hwv1alpha1.EventReplicaRemoved)
		awaitServing(ctx)
	})

	It("has stored every acknowledged record once and in order", limit, func(ctx SpecContext) {
		traffic.Stop(ctx)
		traffic.Verify(ctx)
	})
})
