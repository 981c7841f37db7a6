package controllers_test

import (
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func brokers(n int32) func(*hwv1alpha1.ReplicaSet) {
	return func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Replicas = n }
}

func (f *fixture) replicasOf(topic string, index int32) []ident.NodeID {
	p, _ := f.cluster.Partition(topic, index)
	return p.Replicas
}

// reassignUntil completes reassignments and deletions until Progressing has the reason.
func (f *fixture) reassignUntil(ctx SpecContext, topic, reason string) {
	GinkgoHelper()
	Eventually(func(g Gomega) {
		f.completeMoves(topic)
		for id := range ident.NodeID(5) {
			f.cluster.Settle(id)
		}
		rs := f.getSet(ctx)
		g.Expect(rs.Status.Conditions).To(ContainElement(And(HaveField("Reason", reason), HaveField("ObservedGeneration", rs.Generation))))
	}).Should(Succeed())
}

var _ = Describe("Scaling down", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })

	It("empties, unregisters and stops one broker at a time", core, func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Replicas, rs.Spec.Reassignment = 5, &hwv1alpha1.ReassignmentSpec{MaxConcurrent: ptr(int32(1))}
		})
		f.topic("a", []int32{4, 0, 1}, []int32{3, 4, 2})
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { s.Replicas = 3 })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScalingDown, "removing broker 4: waiting for the reassignment of partitions a-0, a-1")
		f.settle(ctx)
		Expect(f.calls("reassign")).To(HaveLen(1))
		Expect(f.getSet(ctx).Status.Progress).To(Equal("Removing broker 4"))
		f.completeMoves("a")
		Eventually(f.completeMoves).WithArguments("a").Should(Equal(1))

		f.cluster.Settle(4, nodeapi.Leftover{TopicID: f.cluster.TopicID("a")})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScalingDown, "waiting for it to delete its replica data")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		Expect(f.replicasOf("a", 1)).To(ContainElement(ident.NodeID(3)))

		f.reassignUntil(ctx, "a", hwv1alpha1.ReasonSettled)
		Expect(replaced()).To(ConsistOf("logs-3", "logs-4"))
		Expect(f.pods(ctx)).To(HaveLen(6))
		Expect(f.calls("unregister")).To(Equal([]string{"unregister 4", "unregister 3"}))
		Expect(slices.Concat(f.replicasOf("a", 0), f.replicasOf("a", 1))).To(ConsistOf(nodes(0, 1, 2, 0, 1, 2)))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventBrokerRemoved)).To(ConsistOf("removed broker 3", "removed broker 4"))
		Expect(f.claim(ctx, 4).DeletionTimestamp).To(BeNil(), "the default retention keeps the PVC")
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
		f.restartOperatorSilently(ctx)

		f.edit(ctx, func(s *spec) { s.Replicas = 4 })
		f.startPod(ctx, 3)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
	})

	It("goes as far as is safe, and names what blocks the rest", func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Replicas, rs.Spec.Storage.Retention = 5, ptr(hwv1alpha1.VolumesDelete)
		})
		f.topic("a", []int32{3, 2, 1})
		pinned := f.partition("pinned", func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{4} })
		Expect(api.Create(ctx, pinned)).To(Succeed())
		f.eventuallyPartition(ctx, "pinned", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		f.edit(ctx, func(s *spec) { s.Replicas = 1 })
		f.reassignUntil(ctx, "a", hwv1alpha1.ReasonScaleDownBlocked)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScaleDownBlocked,
			"broker 1 stays because partition a-0 has replication factor 3; broker 4 stays because spec.assignment of Partition pinned includes it")
		f.settle(ctx)
		Expect(f.replicasOf("a", 0)).To(ConsistOf(nodes(0, 1, 4)))
		Expect(f.pods(ctx)).To(And(HaveKey("logs-1"), HaveKey("logs-4"), Not(HaveKey("logs-2")), Not(HaveKey("logs-3"))))
		Expect(f.claim(ctx, 3).DeletionTimestamp).NotTo(BeNil())
		Expect(f.claim(ctx, 4).DeletionTimestamp).To(BeNil())

		By("still rolling the brokers that stay")
		f.edit(ctx, brokersOnly)
		for _, id := range []int32{0, 1, 4} {
			f.startPod(ctx, id)
		}
	})

	It("moves nothing to a broker whose volume is being replaced", func(ctx SpecContext) {
		f.start(ctx, brokers(2))
		f.topic("a", []int32{1})
		f.edit(ctx, func(s *spec) { s.Replicas, s.Paused = 1, true })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollPaused, "the removal of brokers 1")
		release := f.deleteClaim(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeTerminating, "spec.paused holds back")
		f.edit(ctx, func(s *spec) { s.Paused = false })
		f.eventuallyGone(ctx, "logs-0")
		f.settle(ctx)
		Expect(f.calls("reassign")).To(BeEmpty())
		release()
		f.startPod(ctx, 0)
		f.reassignUntil(ctx, "a", hwv1alpha1.ReasonSettled)
		Expect(f.replicasOf("a", 0)).To(Equal(nodes(0)))
	})

	It("is cancelled by raising the count again", func(ctx SpecContext) {
		f.start(ctx, brokers(4))
		f.topic("a", []int32{3, 0, 1})
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { s.Replicas = 3 })
		Eventually(f.replicasOf).WithArguments("a", int32(0)).Should(HaveLen(4))
		f.restartOperator(ctx)
		f.edit(ctx, func(s *spec) { s.Replicas = 4 })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Expect(f.replicasOf("a", 0)).To(Equal(nodes(3, 0, 1)))
		Expect(f.getSet(ctx).Status.Nodes).To(HaveEach(HaveField("Removing", false)))
		Expect(replaced()).To(BeEmpty())
	})

	It("restarts a broker that received a replica while it was stopping", func(ctx SpecContext) {
		f.start(ctx, brokers(4))
		pod := f.pods(ctx)["logs-3"]
		change(ctx, &pod, func(p *corev1.Pod) { p.Finalizers = []string{"example.com/terminating"} })
		f.cluster.Settle(3)
		f.edit(ctx, func(s *spec) { s.Replicas = 3 })
		Eventually(func() *metav1.Time { return f.pods(ctx)["logs-3"].DeletionTimestamp }).ShouldNot(BeNil())
		// The operator has unregistered the broker, which must register again before it can receive a replica.
		catchUp := f.cluster.Lag()
		f.cluster.Register(map[ident.NodeID]ident.UUID{3: directoryOf(f.claim(ctx, 3))})
		f.topic("late", []int32{3})
		catchUp()
		change(ctx, &pod, func(p *corev1.Pod) { p.Finalizers = nil })
		f.startPod(ctx, 3)
		f.reassignUntil(ctx, "late", hwv1alpha1.ReasonSettled)
		Expect(f.replicasOf("late", 0)).To(ConsistOf(BeElementOf(nodes(0, 1, 2))))
	})
})

var _ = Describe("Rebalancing", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	crowded := slices.Repeat([][]int32{{0, 1, 2}}, 8)
	load := func() (replicas, leaders map[ident.NodeID]int) {
		replicas, leaders = map[ident.NodeID]int{}, map[ident.NodeID]int{}
		for index := range int32(len(crowded)) {
			p, _ := f.cluster.Partition("a", index)
			leaders[p.Leader]++
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
		return replicas, leaders
	}
	expectRebalance := func(ctx SpecContext, limit int) {
		GinkgoHelper()
		most := 0
		Eventually(func() []string {
			most = max(most, f.completeMoves("a"))
			return f.events(ctx, kindSet, "logs", hwv1alpha1.EventRebalanceCompleted)
		}).Should(HaveLen(1))
		Expect(most).To(BeNumerically("<=", limit))
		replicas, leaders := load()
		Expect(replicas).To(And(HaveLen(4), HaveEach(6)))
		Expect(leaders).To(And(HaveLen(4), HaveEach(2)))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetBalanced, metav1.ConditionTrue, hwv1alpha1.ReasonBalanced)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
	}

	It("only reports an imbalance until it is requested", func(ctx SpecContext) {
		f.start(ctx, brokers(4))
		f.topic("a", crowded...)
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetBalanced, metav1.ConditionFalse, hwv1alpha1.ReasonImbalanced).Message).To(ContainSubstring("broker 3"))
		Expect(f.calls("reassign")).To(BeEmpty())
		f.edit(ctx, func(s *spec) { s.Rebalance = &hwv1alpha1.RebalanceSpec{RequestedAt: ptr(metav1.Unix(1, 0))} })
		expectRebalance(ctx, 8)

		By("not repeating the request")
		moves := len(f.calls("reassign"))
		f.topic("b", crowded...)
		f.restartOperator(ctx)
		f.settle(ctx)
		Expect(f.calls("reassign")).To(HaveLen(moves))
	})

	It("follows a scale-up within the concurrency limit", core, func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Rebalance = &hwv1alpha1.RebalanceSpec{AfterScaleUp: true}
			rs.Spec.Reassignment = &hwv1alpha1.ReassignmentSpec{MaxConcurrent: ptr(int32(2))}
		})
		f.topic("a", crowded...)
		f.edit(ctx, func(s *spec) { s.Replicas = 4 })
		f.awaitNewPod(ctx, 3)
		f.settle(ctx)
		Expect(f.calls("reassign")).To(BeEmpty())
		f.startPod(ctx, 3)
		expectRebalance(ctx, 2)
	})
})
