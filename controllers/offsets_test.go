package controllers_test

import (
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = DescribeTableSubtree("A coordinator's topic", func(topic, summary string) {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	create := func(assignments ...[]int32) {
		f.cluster.MakeTopic(cluster.NewTopic{Name: topic, Assignments: assignments, Configs: map[string]string{"cleanup.policy": "compact"}})
	}
	assignments := func(n int32) (all [][]ident.NodeID) {
		for index := range n {
			all = append(all, f.replicasOf(topic, index))
		}
		return all
	}
	events := func(ctx SpecContext) []string {
		return f.events(ctx, kindSet, "logs", hwv1alpha1.EventOffsetsFactorChanging)
	}
	minISR := func(ctx SpecContext) []string {
		return f.events(ctx, kindSet, "logs", hwv1alpha1.EventOffsetsMinISRChanged)
	}

	It("gains replicas in other racks after a scale-up, within the concurrency limit", core, func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Replicas, rs.Spec.Reassignment = 1, &hwv1alpha1.ReassignmentSpec{MaxConcurrent: ptr(int32(2))}
		})
		f.cluster.RegisterInRack(0, directoryOf(f.claim(ctx, 0)), "a")
		create(slices.Repeat([][]int32{{0}}, 6)...)
		Eventually(func() *hwv1alpha1.PartitionCounts { return f.getSet(ctx).Status.Partitions }).Should(HaveValue(Equal(hwv1alpha1.PartitionCounts{Total: 6})))
		start := func(id int32, rack string) {
			pod := f.awaitNewPod(ctx, id)
			f.cluster.RegisterInRack(ident.NodeID(id), directoryOf(f.claim(ctx, id)), rack)
			f.podStatus(ctx, pod, running)
		}
		f.edit(ctx, func(s *spec) { s.Replicas = 4 })
		start(1, "a")
		start(2, "b")
		f.settle(ctx)
		Expect(f.calls("reassign")).To(BeEmpty(), "broker 3 is still starting")

		start(3, "c")
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRebalancing, "raising the replication factor of "+topic+" to 3: waiting for the reassignments")
		f.cluster.StartOperator(func() {
			f.settle(ctx)
			Expect(f.getSet(ctx).Status.Progress).To(Equal(summary))
		})
		f.settle(ctx)
		Expect(f.calls("reassign")).To(HaveLen(2))

		f.reassignUntil(ctx, topic, hwv1alpha1.ReasonSettled)
		Expect(assignments(6)).To(HaveEach(ConsistOf(nodes(0, 2, 3))))
		Expect(f.calls("reassign")).To(HaveLen(6))
		Expect(events(ctx)).To(ConsistOf("raising the replication factor of " + topic + " to 3"))
		Expect(f.calls("alter "+topic)).To(BeEmpty(), "it follows the cluster's min ISR")
	})

	It("keeps the min ISR of 2 from an earlier release until the spec sets another value", func(ctx SpecContext) {
		f.start(ctx, nil)
		create([]int32{2, 1, 0})
		f.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: topic, Name: "min.insync.replicas", Value: ptr("2")})
		f.settle(ctx)
		Expect(f.calls("alter " + topic)).To(BeEmpty())

		f.edit(ctx, func(s *spec) { s.Defaults = &hwv1alpha1.Defaults{MinInSyncReplicas: ptr(int32(1))} })
		Eventually(ctx, minISR).Should(ConsistOf("reset the min ISR of " + topic + " to the cluster's default"))
		Expect(f.calls("alter " + topic)).To(ConsistOf("alter " + topic + ": set map[], remove [min.insync.replicas]"))
	})

	It("gains replicas when it was created before all brokers had registered, unless paused, and before a rebalance", func(ctx SpecContext) {
		f.start(ctx, brokers(4))
		f.edit(ctx, func(s *spec) { s.Paused = true })
		f.settle(ctx)
		create(slices.Repeat([][]int32{{0, 1}}, 4)...)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollPaused, "raising the replication factor of "+topic)
		Expect(f.calls("reassign")).To(BeEmpty())

		f.edit(ctx, func(s *spec) {
			s.Paused, s.Rebalance = false, &hwv1alpha1.RebalanceSpec{RequestedAt: ptr(metav1.Unix(1, 0))}
		})
		f.settle(ctx)
		Expect(f.calls("reassign")).To(HaveLen(4))
		Expect(assignments(4)).To(HaveEach(And(HaveLen(3), ContainElements(nodes(0, 1)))))
		f.reassignUntil(ctx, topic, hwv1alpha1.ReasonSettled)
		Expect(slices.Concat(assignments(4)...)).To(ConsistOf(slices.Repeat(nodes(0, 1, 2, 3), 3)))
	})

	It("keeps a factor that an administrator has raised, as far as a scale-down allows", func(ctx SpecContext) {
		f.start(ctx, brokers(5))
		create([]int32{4, 3, 2, 1, 0}, []int32{4, 2, 1, 0})
		f.settle(ctx)
		Expect(f.calls("reassign")).To(BeEmpty())
		f.edit(ctx, func(s *spec) { s.Replicas = 4 })
		f.reassignUntil(ctx, topic, hwv1alpha1.ReasonSettled)
		Expect(assignments(2)).To(HaveEach(ConsistOf(nodes(0, 1, 2, 3))))
	})

	It("loses replicas in a scale-down only while the remaining ones are in sync", func(ctx SpecContext) {
		f.start(ctx, nil)
		create([]int32{2, 1, 0})
		f.cluster.ISR(topic, 0, metadata.NoLeaderChange, 2, 1)
		f.edit(ctx, func(s *spec) { s.Replicas = 1 })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScalingDown, "waiting for the other replicas of partition "+topic+"-0 to be available and in sync")
		Expect(f.calls("reassign")).To(BeEmpty())

		f.cluster.Join(topic, 0, 0)
		f.reassignUntil(ctx, topic, hwv1alpha1.ReasonSettled)
		Expect(f.calls("reassign")).To(Equal([]string{"reassign " + topic + "-0: [1 0]", "reassign " + topic + "-0: [0]"}))
		Expect(f.calls("unregister")).To(HaveLen(2))
		Expect(events(ctx)).To(ConsistOf("lowering the replication factor of " + topic + " to 1"))
	})

	It("keeps its replicas on brokers that another topic keeps", func(ctx SpecContext) {
		f.start(ctx, nil)
		create([]int32{0, 1, 2})
		f.topic("a", []int32{0, 1})
		f.edit(ctx, func(s *spec) { s.Replicas = 1 })
		f.reassignUntil(ctx, topic, hwv1alpha1.ReasonScaleDownBlocked)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScaleDownBlocked, "broker 1 stays because partition a-0 has replication factor 2")
		Expect(f.replicasOf(topic, 0)).To(Equal(nodes(0, 1)))
	})

	It("regains its replicas when a scale-down is cancelled", func(ctx SpecContext) {
		f.start(ctx, nil)
		create([]int32{0, 1, 2})
		f.edit(ctx, func(s *spec) { s.Replicas = 2 })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScalingDown, "waiting for it to delete its replica data")
		f.edit(ctx, func(s *spec) { s.Replicas = 3 })
		f.reassignUntil(ctx, topic, hwv1alpha1.ReasonSettled)
		Expect(f.replicasOf(topic, 0)).To(ConsistOf(nodes(0, 1, 2)))
	})

	It("keeps the pod of a deleted PVC until its only copy has been replicated", func(ctx SpecContext) {
		f.start(ctx, brokers(1))
		create([]int32{0})
		replaced := f.replacedSince(ctx)
		f.deleteClaim(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeTerminating, "only available in-sync copy of partition "+topic+"-0")
		f.edit(ctx, func(s *spec) { s.Replicas = 2 })
		f.startPod(ctx, 1)
		Eventually(f.replicasOf).WithArguments(topic, int32(0)).Should(HaveLen(2))
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		f.completeMoves(topic)
		Eventually(replaced).Should(ConsistOf("logs-0"))
	})
}, Entry("of offsets", "__consumer_offsets", "Replicating offsets"), Entry("of transactions", "__transaction_state", "Replicating transactions"))

var _ = Describe("Both coordinators' topics", func() {
	It("share the limit on concurrent reassignments", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Reassignment = &hwv1alpha1.ReassignmentSpec{MaxConcurrent: ptr(int32(3))}
		})
		topics := []string{"__consumer_offsets", "__transaction_state"}
		for _, name := range topics {
			f.cluster.MakeTopic(cluster.NewTopic{Name: name, Assignments: [][]int32{{0}, {1}}})
		}
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRebalancing, "of __consumer_offsets and __transaction_state to 3")
		f.settle(ctx)
		Expect(f.calls("reassign")).To(HaveLen(3))
		Eventually(func() []string {
			f.completeMoves(topics[0])
			return f.calls("reassign")
		}).Should(HaveLen(4))
	})
})
