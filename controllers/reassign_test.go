package controllers_test

import (
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

var _ = Describe("A Partition that moves", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", func(p *hwv1alpha1.Partition) {
			p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{0, 1}
		}))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReassigning, metav1.ConditionFalse, hwv1alpha1.ReasonNotReassigning)
	})
	assign := func(ctx SpecContext, replicas ...int32) {
		GinkgoHelper()
		change(ctx, f.getPartition(ctx, "orders"), func(p *hwv1alpha1.Partition) { p.Spec.Assignment = replicas })
	}
	reassigning := func(ctx SpecContext, reason string) string {
		GinkgoHelper()
		status := metav1.ConditionTrue
		if reason == hwv1alpha1.ReasonReassigned || reason == hwv1alpha1.ReasonCancelled {
			status = metav1.ConditionFalse
		}
		return f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReassigning, status, reason).Message
	}
	// told are the events of moves, whatever their order.
	told := func(ctx SpecContext) func() []string {
		return func() (all []string) {
			for _, reason := range []string{
				hwv1alpha1.EventReassignmentStarted, hwv1alpha1.EventReassignmentCompleted, hwv1alpha1.EventReassignmentCancelled, hwv1alpha1.EventReplicaRemoved, hwv1alpha1.EventISRShrunk,
			} {
				for _, note := range f.events(ctx, kindPartition, "orders", reason) {
					all = append(all, reason+" "+note)
				}
			}
			return all
		}
	}
	// quiet sees that nothing is written any more, once the status is what all waits for.
	quiet := func(ctx SpecContext, pending int) {
		GinkgoHelper()
		Eventually(func() []hwv1alpha1.DeletionStatus { return f.getPartition(ctx, "orders").Status.PendingDeletion }).Should(HaveLen(pending))
		f.silent(ctx, func() {
			f.cluster.Commit(&metadata.NoOpRecord{})
			f.cluster.Follow(1000, 1)
		}, setName) // The ReplicaSet may still have to write its partition counts.
	}

	It("tells of each step, also of the copy that is deleted in the end", core, func(ctx SpecContext) {
		assign(ctx, 0, 2)
		Expect(reassigning(ctx, hwv1alpha1.ReasonMoving)).To(Equal("adding 2, removing 1"))
		p := f.getPartition(ctx, "orders")
		Expect(p.Status.Assignment).To(Equal([]int32{0, 2, 1}))
		Expect(p.Status.Adding).To(Equal([]int32{2}))
		Expect(p.Status.Removing).To(Equal([]int32{1}))
		states := map[int32]hwv1alpha1.ReplicaState{}
		for _, r := range p.Status.Replicas {
			states[r.ID] = r.State
		}
		Expect(states).To(Equal(map[int32]hwv1alpha1.ReplicaState{0: hwv1alpha1.ReplicaInSync, 1: hwv1alpha1.ReplicaRemoving, 2: hwv1alpha1.ReplicaAdding}))
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		Eventually(func() *hwv1alpha1.PartitionCounts { return f.getSet(ctx).Status.Partitions }).
			Should(HaveValue(Equal(hwv1alpha1.PartitionCounts{Total: 1, Reassigning: 1})), "a replica that is being added is not missed")

		f.cluster.Fact(0, "orders", nodeapi.Fact{Kind: nodeapi.ReplicaCopying, Replica: 2, Percent: 42})
		Eventually(func() string { return reassigning(ctx, hwv1alpha1.ReasonMoving) }).Should(Equal("adding 2 (40% copied), removing 1"))
		f.cluster.Fence(2, true)
		Expect(reassigning(ctx, hwv1alpha1.ReasonBlocked)).To(ContainSubstring("blocked: broker 2 is fenced"))
		f.cluster.Fence(2, false)
		reassigning(ctx, hwv1alpha1.ReasonMoving)

		f.cluster.Join("orders", 0, 2)
		Expect(reassigning(ctx, hwv1alpha1.ReasonReassigned)).To(Equal("reassigned to 0, 2"))
		Eventually(told(ctx)).Should(ConsistOf(
			"ReassignmentStarted adding 2, removing 1", MatchRegexp(`ReassignmentCompleted reassigned from brokers 0, 1 to 0, 2 (after|immediately)`)))
		p = f.getPartition(ctx, "orders")
		Expect(p.Status.PendingDeletion).To(HaveLen(1))
		Expect(p.Status.PendingDeletion[0].ID).To(BeEquivalentTo(1))
		Expect(p.Status.Adding).To(BeEmpty())

		committed, _ := f.cluster.Partition("orders", 0)
		f.cluster.Fact(1, "orders", nodeapi.Fact{Kind: nodeapi.ReplicaDeleted, Replica: 1, PartitionEpoch: committed.PartitionEpoch})
		Eventually(func() []hwv1alpha1.DeletionStatus { return f.getPartition(ctx, "orders").Status.PendingDeletion }).Should(BeEmpty())
		Expect(told(ctx)()).To(ContainElement("ReplicaRemoved deleted the replica data on broker 1"))
		Expect(told(ctx)()).To(HaveLen(3))
		Expect(f.cluster.Calls()[1:]).To(ConsistOf("reassign orders-0: [0 2]"))
		quiet(ctx, 0)
	})

	It("is told once, however often the operator restarts in the middle", func(ctx SpecContext) {
		assign(ctx, 2, 1)
		reassigning(ctx, hwv1alpha1.ReasonMoving)
		f.restartOperator(ctx)
		reassigning(ctx, hwv1alpha1.ReasonMoving)
		quiet(ctx, 0)
		f.cluster.Join("orders", 0, 2)
		f.restartOperator(ctx)
		reassigning(ctx, hwv1alpha1.ReasonReassigned)
		Expect(f.getPartition(ctx, "orders").Status.PendingDeletion).To(HaveLen(1))
		f.restartOperator(ctx)
		quiet(ctx, 1)
		// The node has been restarted, and its fact is lost: what it has still to delete says that the copy is gone.
		f.cluster.Begin(0)
		f.cluster.Settle(0, nodeapi.Leftover{TopicID: f.cluster.TopicID("orders")})
		quiet(ctx, 1)
		f.cluster.Settle(0)
		Eventually(told(ctx)).Should(ConsistOf(
			"ReassignmentStarted adding 2, removing 0", HavePrefix("ReassignmentCompleted reassigned from brokers 1, 0 to 2, 1"), "ReplicaRemoved deleted the replica data on broker 0"))
		Expect(f.cluster.Calls()[1:]).To(ConsistOf("reassign orders-0: [2 1]"))
		quiet(ctx, 0)
	})

	It("waits for no node that is unregistered", func(ctx SpecContext) {
		assign(ctx, 0)
		reassigning(ctx, hwv1alpha1.ReasonReassigned)
		Expect(f.getPartition(ctx, "orders").Status.PendingDeletion).To(HaveLen(1))
		f.cluster.Commit(&metadata.UnregisterBrokerRecord{BrokerID: 1, BrokerEpoch: 101})
		Eventually(func() []hwv1alpha1.DeletionStatus { return f.getPartition(ctx, "orders").Status.PendingDeletion }).Should(BeEmpty())
		Expect(f.events(ctx, kindPartition, "orders", hwv1alpha1.EventReplicaRemoved)).To(BeEmpty())
	})

	It("is not moved by metadata that is older than its status", func(ctx SpecContext) {
		p := f.getPartition(ctx, "orders")
		later := p.DeepCopy()
		later.Status.AsOf.Offset += 3
		Expect(api.Status().Patch(ctx, later, client.MergeFrom(p))).To(Succeed())
		assign(ctx, 0, 2)
		f.settle(ctx)
		Expect(f.cluster.Calls()).To(HaveLen(1))
		for range 3 {
			f.cluster.Commit(&metadata.NoOpRecord{}) // it concerns no partition
		}
		Expect(reassigning(ctx, hwv1alpha1.ReasonMoving)).To(Equal("adding 2, removing 1"))
	})

	It("gets and loses replicas by its replication factor, its siblings too", func(ctx SpecContext) {
		f.cluster.MakeTopic(cluster.NewTopic{Name: "t", Assignments: [][]int32{{0}, {1}}})
		for index := range int32(2) {
			Expect(api.Create(ctx, f.partition(fmt.Sprint("t-", index), func(p *hwv1alpha1.Partition) {
				p.Spec.Topic, p.Spec.Index = "t", index
				if p.Spec.ReplicationFactor = nil; index == 0 {
					p.Spec.ReplicationFactor = ptr(int32(1))
				}
			}))).To(Succeed())
		}
		for index := range int32(2) {
			f.eventuallyPartition(ctx, fmt.Sprint("t-", index), hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		}
		change(ctx, f.getPartition(ctx, "t-0"), func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(2)) })
		for index := range int32(2) {
			name := fmt.Sprint("t-", index)
			f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionReassigning, metav1.ConditionTrue, hwv1alpha1.ReasonMoving)
			p, _ := f.cluster.Partition("t", index)
			Expect(p.Adding).To(HaveLen(1))
			f.cluster.Join("t", index, p.Adding[0])
			f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionReassigning, metav1.ConditionFalse, hwv1alpha1.ReasonReassigned)
			Expect(f.getPartition(ctx, name).Status.Assignment).To(HaveLen(2))
			Expect(f.getPartition(ctx, name).Status.Assignment[0]).To(Equal(index), "who leads stays")
		}
		change(ctx, f.getPartition(ctx, "t-0"), func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(1)) })
		for index := range int32(2) {
			Eventually(func() []int32 { return f.getPartition(ctx, fmt.Sprint("t-", index)).Status.Assignment }).Should(Equal([]int32{index}))
		}
	})

	It("has its copies held to the limit of its ReplicaSet", func(ctx SpecContext) {
		configured := func() string {
			var config corev1.ConfigMap
			Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &config)).To(Succeed())
			return config.Data["node.yaml"]
		}
		Expect(configured()).NotTo(ContainSubstring("reassignment"))
		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) {
			limit := resource.MustParse("10Mi")
			rs.Spec.Reassignment = &hwv1alpha1.ReassignmentSpec{MaxBytesPerSecond: &limit}
		})
		Eventually(configured).Should(ContainSubstring("reassignment:\n  maxBytesPerSecond: 10485760\n"))
		change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Reassignment = nil })
		Eventually(configured).ShouldNot(ContainSubstring("reassignment"))
	})
})
