package controllers_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func withoutObjects(s *hwv1alpha1.TopicSpec) { s.PartitionObjects = hwv1alpha1.PartitionObjectsNone }

func withFactor(n int32) func(*hwv1alpha1.TopicSpec) {
	return func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = &n }
}

// view returns a Partition that watches or pins an index of the topic orders.
func (f *fixture) view(name string, index int32, assignment ...int32) *hwv1alpha1.Partition {
	return f.partition(name, func(p *hwv1alpha1.Partition) {
		p.Spec = hwv1alpha1.PartitionSpec{
			ReplicaSetRef: p.Spec.ReplicaSetRef, ManagedBy: hwv1alpha1.ManagedByTopic, Topic: "orders", Index: index,
			Assignment: assignment,
		}
	})
}

var _ = Describe("A Topic without Partition objects", Label("topic"), func() {
	const yes, no, unknown = metav1.ConditionTrue, metav1.ConditionFalse, metav1.ConditionUnknown
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		f.start(ctx, nil)
	})
	events := func(ctx context.Context, reason string) []string {
		return f.events(ctx, hwv1alpha1.KindTopic, "orders", reason)
	}
	config := func(key string) string {
		value, _ := f.cluster.Config("orders", key)
		return value
	}
	edit := func(ctx context.Context, t *hwv1alpha1.Topic, edit func(*hwv1alpha1.TopicSpec)) {
		GinkgoHelper()
		change(ctx, t, func(t *hwv1alpha1.Topic) { edit(&t.Spec) })
	}
	indexes := func(ctx context.Context, t *hwv1alpha1.Topic) (all []int32) {
		for _, p := range childrenOf(ctx, t) {
			all = append(all, p.Spec.Index)
		}
		return all
	}
	restartSilently := func(ctx context.Context) {
		GinkgoHelper()
		settled := f.settleTopics(ctx)
		f.cluster.StartOperator(func() { f.settleTopics(ctx) })
		Expect(f.settleTopics(ctx)).To(Equal(settled), "a restart writes nothing")
	}
	setDefault := func(ctx context.Context, value hwv1alpha1.PartitionObjects) {
		f.edit(ctx, func(s *spec) {
			if s.Defaults == nil {
				s.Defaults = &hwv1alpha1.Defaults{}
			}
			s.Defaults.PartitionObjects = value
		})
	}

	It("is created, grown, configured, reassigned and deleted", core, func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2, withoutObjects, withRetention("1h")))
		edit(ctx, t, func(s *hwv1alpha1.TopicSpec) {
			s.Partitions, s.ReplicationFactor, s.Retention, s.MinInSyncReplicas = 40, ptr(int32(2)), nil, ptr(int32(2))
		})
		eventuallyApplied(ctx, t)
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, no, hwv1alpha1.ReasonNotReassigning)
		Expect(t.Status).To(And(HaveField("ReadyPartitions", int32(40)),
			HaveField("Config", map[string]string{"min.insync.replicas": "2"})))
		for index := range int32(40) {
			Expect(f.replicasOf("orders", index)).To(HaveLen(2))
		}
		Eventually(func() *hwv1alpha1.PartitionCounts { return f.getSet(ctx).Status.Partitions }).
			Should(And(HaveField("Total", int32(40)), HaveField("Unmanaged", int32(0))))
		Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Type", "Warning")))
		Expect(childrenOf(ctx, t)).To(BeEmpty())

		By("keeping a witness for deletionPolicy Delete")
		edit(ctx, t, deletes)
		eventuallyApplied(ctx, t)
		Expect(indexes(ctx, t)).To(Equal([]int32{0}))
		restartSilently(ctx)
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
	})

	DescribeTable("keeps the records if the garbage collector completes --cascade=orphan first",
		func(ctx SpecContext, objects hwv1alpha1.PartitionObjects, views ...string) {
			for index, name := range views {
				Expect(api.Create(ctx, f.view(name, int32(index)))).To(Succeed())
			}
			t := createTopic(ctx, f.newTopic("orders", 2, deletes,
				func(s *hwv1alpha1.TopicSpec) { s.PartitionObjects = objects }))
			f.settleTopics(ctx)
			Expect(t.Status.DeletionPolicy).To(Equal(hwv1alpha1.DeletionDelete))
			release := f.holdTopic("orders")
			Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
			for _, p := range childrenOf(ctx, t) {
				change(ctx, &p, func(p *hwv1alpha1.Partition) { p.OwnerReferences = nil })
			}
			change(ctx, t, func(t *hwv1alpha1.Topic) {
				controllerutil.RemoveFinalizer(t, metav1.FinalizerOrphanDependents)
			})
			release()
			eventuallyDeleted(ctx, t)
			Expect(f.topicRequests()).To(HaveExactElements(HavePrefix("create")))
			Expect(events(ctx, hwv1alpha1.EventTopicKept)).To(ConsistOf(ContainSubstring("name it: orders-0.")))
		},
		Entry("with None", hwv1alpha1.PartitionObjectsNone),
		Entry("with a view for each index", hwv1alpha1.PartitionObjectsAll, "first", "second"))

	It("has the same status as a Topic with objects", func(ctx SpecContext) {
		strict := func(s *hwv1alpha1.TopicSpec) { s.MinInSyncReplicas = ptr(int32(2)) }
		t, twin := createTopic(ctx, f.newTopic("orders", 4, withoutObjects, strict)), createTopic(ctx,
			f.newTopic("twin", 4, strict))
		health := func(t *hwv1alpha1.Topic) (all []any) {
			eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, no, hwv1alpha1.ReasonNoLeader)
			for _, c := range t.Status.Conditions {
				all = append(all, c.Type, c.Status, c.Reason, c.Message)
			}
			for _, u := range t.Status.WorstPartitions {
				all = append(all, u.Index, u.ISR, u.Problems[0].Reason)
			}
			s := t.Status
			return append(all, s.ReadyPartitions, s.OnlinePartitions, s.InSyncPartitions, s.UnderMinISRPartitions)
		}
		for _, name := range []string{"orders", "twin"} {
			f.cluster.ISR(name, 0, 0, 0, 1)
			f.cluster.ISR(name, 1, 0, 0, 1, 2) // The controller gave the 2 topics different leaders.
			f.cluster.Directory(name, 1, 2, ident.LostDirectory)
			f.cluster.ISR(name, 3, -1, 0)
		}
		restartSilently(ctx)
		Expect(health(t)).To(Equal(health(twin)))
		Expect(t.Status.WorstPartitions).To(HaveExactElements(HaveField("Index", int32(3)),
			HaveField("Index", int32(1)), HaveField("Index", int32(0))))
		Expect(events(ctx, hwv1alpha1.EventLeaderLost)).
			To(ConsistOf(HavePrefix("1 of 4 partitions without a leader: 3; partition 3: no leader")))
		Expect(events(ctx, hwv1alpha1.EventReplicaDamaged)).To(ConsistOf(ContainSubstring("broker 2 is corrupt")))
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "twin", hwv1alpha1.EventLeaderLost)).
			To(BeEmpty(), "its Partition has it")

		By("electing a replica that was not in sync")
		f.cluster.Commit(&metadata.PartitionChangeRecord{
			TopicID: f.cluster.TopicID("orders"), PartitionID: 3, ISR: []ident.NodeID{2}, Leader: 2,
			LeaderRecoveryState: metadata.Recovering,
		}, &metadata.PartitionChangeRecord{
			TopicID: f.cluster.TopicID("orders"), PartitionID: 3, Leader: metadata.NoLeaderChange,
			LeaderRecoveryState: metadata.Recovered,
		})
		f.settleTopics(ctx)
		Expect(events(ctx, hwv1alpha1.EventUncleanLeaderElected)).To(ConsistOf(HaveSuffix("broker 2 for partition 3")))
		Expect(events(ctx, hwv1alpha1.EventLeaderElected)).To(HaveLen(1))

		By("losing the quorum")
		f.cluster.Lose(cluster.NoLeader, time.Now().Add(-14*time.Second))
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, unknown, hwv1alpha1.ReasonMetadataUnavailable)
		eventuallyTopic(ctx, t, hwv1alpha1.TopicInSync, unknown, hwv1alpha1.ReasonMetadataUnavailable)
		Expect(t.Status).To(And(HaveField("OnlinePartitions", int32(0)), HaveField("WorstPartitions", HaveLen(1))))
	})

	It("keeps a broker's report across a restart of the operator, until that broker withdraws it",
		func(ctx SpecContext) {
			t := createTopic(ctx, f.newTopic("orders", 2, withoutObjects, func(s *hwv1alpha1.TopicSpec) {
				s.Config = map[string]hwv1alpha1.ConfigValue{"cleanup.policy": "compact"}
			}))
			f.settleTopics(ctx)
			f.cluster.ReportCompaction(1, "orders",
				nodeapi.CompactionProblem{Index: 1, Reason: nodeapi.CompactionNoRoom, Replica: 1, Message: "no room"})
			f.cluster.ReportTransactions(0, "orders",
				nodeapi.OverdueTransaction{Reason: hwv1alpha1.ReasonTransactionHanging, Message: "hangs"})
			eventuallyTopic(ctx, t, hwv1alpha1.TopicCompacted, no, hwv1alpha1.ReasonCompactionNoRoom)
			eventuallyTopic(ctx, t, hwv1alpha1.TopicTransactionOverdue, yes, hwv1alpha1.ReasonTransactionHanging)
			restartSilently(ctx)
			f.cluster.ReportCompaction(1, "orders")
			Expect(f.cluster.EndTransaction("orders", 0)).To(BeTrue())
			eventuallyTopic(ctx, t, hwv1alpha1.TopicCompacted, yes, hwv1alpha1.ReasonNoCompactionProblem)
			eventuallyTopic(ctx, t, hwv1alpha1.TopicTransactionOverdue, no, hwv1alpha1.ReasonNoOverdueTransaction)
			Expect(events(ctx, hwv1alpha1.EventCompactionProblem)).
				To(ConsistOf(HaveSuffix("partition 1: broker 1: no room")))
		})

	DescribeTable("shows a blocked queue, also across a restart of the operator, and stays ready",
		func(ctx SpecContext, mode func(*hwv1alpha1.TopicSpec)) {
			t := createTopic(ctx, f.newTopic("orders", 1, mode))
			f.settleTopics(ctx)
			f.cluster.ReportQueues(0, "orders",
				nodeapi.BlockedQueue{Group: "g", Offset: 7, Reason: hwv1alpha1.ReasonRecordHeld, Message: "held"})
			eventuallyTopic(ctx, t, hwv1alpha1.TopicQueueBlocked, yes, hwv1alpha1.ReasonRecordHeld)
			eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, yes, hwv1alpha1.ReasonLeaderElected)
			restartSilently(ctx)
			f.cluster.ReportQueues(0, "orders")
			eventuallyTopic(ctx, t, hwv1alpha1.TopicQueueBlocked, no, hwv1alpha1.ReasonNoBlockedQueue)
			Expect(events(ctx, hwv1alpha1.EventQueueBlocked)).
				To(ConsistOf(`RecordHeld: group "g" is blocked in partition 0 at offset 7: held`))
			Expect(events(ctx, hwv1alpha1.EventQueueUnblocked)).To(HaveLen(1))
		}, Entry("without Partitions", withoutObjects), Entry("as with Partitions", func(*hwv1alpha1.TopicSpec) {}))

	It("reverts drift, and reports what it cannot apply", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2, withoutObjects, withFactor(2), withRetention("1h")))
		f.settleTopics(ctx)
		f.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders",
			Name: "retention.ms", Value: ptr("5")})
		Eventually(config).WithArguments("retention.ms").Should(Equal("3600000"))
		f.settleTopics(ctx)
		f.cluster.Commit(&metadata.PartitionChangeRecord{
			TopicID: f.cluster.TopicID("orders"), PartitionID: 1, Replicas: []ident.NodeID{0, 1, 2},
			Directories: make([]ident.UUID, 3),
			ISR:         []ident.NodeID{0, 1, 2}, Leader: metadata.NoLeaderChange,
			LeaderRecoveryState: metadata.NoLeaderRecoveryChanged,
		})
		Eventually(func() []ident.NodeID { return f.replicasOf("orders", 1) }).Should(HaveLen(2))
		Expect(events(ctx, hwv1alpha1.EventDriftReverted)).
			To(ConsistOf(ContainSubstring(`retention.ms from "5"`), ContainSubstring("contradicts the spec: 1;")))

		edit(ctx, t, withFactor(4))
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonRefused)).
			To(ContainSubstring("exceeds the 3 available brokers"))
		restartSilently(ctx)
		edit(ctx, t, func(s *hwv1alpha1.TopicSpec) {
			s.ReplicationFactor, s.Retention = ptr(int32(1)), nil
			s.Config = map[string]hwv1alpha1.ConfigValue{"retention.ms": "soon"}
		})
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonInvalidSpec)
		f.settleTopics(ctx)
		Expect([]any{config("retention.ms"), len(f.replicasOf("orders", 0))}).To(Equal([]any{"3600000", 2}))
	})

	It("switches both ways without a request, and keeps pins and the configs that it manages", core,
		func(ctx SpecContext) {
			f.cluster.MakeTopic(cluster.NewTopic{Name: "orders", Partitions: 3, ReplicationFactor: 3})
			t := createTopic(ctx, f.newTopic("orders", 3, func(s *hwv1alpha1.TopicSpec) {
				s.Config = map[string]hwv1alpha1.ConfigValue{"segment.bytes": "1048576", "segment.ms": "60000"}
			}))
			change(ctx, f.getPartition(ctx, "orders-2"),
				func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{0, 1, 2} })
			f.settleTopics(ctx)
			requests, pods := f.topicRequests(), f.pods(ctx)
			eventuallyApplied(ctx, t)
			ready := t.Status.Conditions[1]
			Expect(ready.Type).To(Equal(hwv1alpha1.TopicReady))
			switchTo := func(value hwv1alpha1.PartitionObjects, want ...int32) {
				GinkgoHelper()
				setDefault(ctx, value)
				Eventually(indexes).WithArguments(ctx, t).Should(Equal(want))
				f.settleTopics(ctx)
				eventuallyApplied(ctx, t)
				Expect(t.Status.PartitionObjects).To(Equal(value))
				Expect(t.Status.Conditions[1].LastTransitionTime).To(Equal(ready.LastTransitionTime))
				Expect(f.topicRequests()).To(Equal(requests))
			}
			switchTo(hwv1alpha1.PartitionObjectsNone, 2)
			edit(ctx, t, func(s *hwv1alpha1.TopicSpec) { s.Config["max.message.bytes"] = "2000" })
			eventuallyApplied(ctx, t)
			edit(ctx, t, func(s *hwv1alpha1.TopicSpec) { delete(s.Config, "segment.ms") })
			eventuallyApplied(ctx, t)
			Expect([]string{config("max.message.bytes"), config("segment.ms")}).To(Equal([]string{"2000", ""}))

			requests = f.topicRequests()
			switchTo(hwv1alpha1.PartitionObjectsAll, 0, 1, 2)
			Expect(f.getPartition(ctx, "orders-0").Status.ManagedConfigKeys).
				To(Equal([]string{"*"}))
			switchTo(hwv1alpha1.PartitionObjectsNone, 2)
			change(ctx, f.getPartition(ctx, "orders-2"),
				func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = ptr(int32(3)), nil })
			Eventually(indexes).WithArguments(ctx, t).Should(BeEmpty())
			for name, pod := range f.pods(ctx) {
				Expect([]any{pod.UID, pod.DeletionTimestamp}).
					To(Equal([]any{pods[name].UID, pods[name].DeletionTimestamp}))
			}

			By("losing its ReplicaSet, and with it the default")
			deleteAndWait(ctx, f.getSet(ctx))
			eventuallyRejected(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)
			eventuallyTopic(ctx, t, hwv1alpha1.TopicInSync, unknown, hwv1alpha1.ReasonNotAccepted)
			Expect(childrenOf(ctx, t)).To(BeEmpty())
		})

	It("is watched and pinned by Partitions that come before it and outlive it", core, func(ctx SpecContext) {
		for _, p := range []*hwv1alpha1.Partition{f.view("watch", 1), f.view("pin", 0, 2, 1), f.view("beyond", 7)} {
			Expect(api.Create(ctx, p)).To(Succeed())
			f.eventuallyPartition(ctx, p.Name, hwv1alpha1.PartitionAccepted, no, hwv1alpha1.ReasonTopicNotFound)
		}
		Expect(f.topicRequests()).To(BeEmpty())
		t := createTopic(ctx, f.newTopic("orders", 3, withoutObjects, withFactor(2), withRetention("30d")))
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, yes, hwv1alpha1.ReasonMoving)
		f.cluster.Join("orders", 0, 2)
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, no, hwv1alpha1.ReasonNotReassigning)
		Expect(f.replicasOf("orders", 0)).To(Equal([]ident.NodeID{2, 1}))
		f.eventuallyPartition(ctx, "watch", hwv1alpha1.PartitionReady, yes, hwv1alpha1.ReasonLeaderElected)
		Expect(f.getPartition(ctx, "watch")).
			To(And(HaveField("Finalizers", BeEmpty()), HaveField("Status.Origin", hwv1alpha1.OriginAdopted)))
		Expect(f.getPartition(ctx, "beyond").Status.Conditions).
			To(ContainElement(HaveField("Message", ContainSubstring("has no index 7"))))

		By("changing the replication factor of all but the pinned partition")
		edit(ctx, t, withFactor(1))
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonConflictingConfig)).
			To(HavePrefix("Partition pin: spec.assignment has 2 brokers"))
		f.settleTopics(ctx)
		Expect([][]ident.NodeID{f.replicasOf("orders", 0), f.replicasOf("orders", 1)}).
			To(HaveExactElements(Equal([]ident.NodeID{2, 1}), HaveLen(1)))
		change(ctx, f.getPartition(ctx, "pin"), func(p *hwv1alpha1.Partition) { p.Spec.Assignment = []int32{1} })

		By("taking the place of the Topic's own Partitions")
		edit(ctx, t, func(s *hwv1alpha1.TopicSpec) { s.PartitionObjects = hwv1alpha1.PartitionObjectsAll })
		eventuallyApplied(ctx, t)
		Expect(indexes(ctx, t)).To(Equal([]int32{2}))
		Expect(api.Create(ctx, f.view("late", 2))).To(Succeed())
		f.eventuallyPartition(ctx, "late", hwv1alpha1.PartitionAccepted, yes, hwv1alpha1.ReasonAccepted)
		Expect(indexes(ctx, t)).To(BeEmpty())

		By("deleting the Topic")
		f.settleTopics(ctx)
		requests := f.topicRequests()
		deleteAndWait(ctx, t)
		f.eventuallyPartition(ctx, "watch", hwv1alpha1.PartitionAccepted, no, hwv1alpha1.ReasonTopicNotFound)
		Expect(f.getPartition(ctx, "watch").Status.Leader).To(BeNil())
		f.settle(ctx)
		Expect(f.topicRequests()).To(Equal(requests))
		Expect(config("retention.ms")).To(Equal("2592000000"))
	})

	It("stays within its grant for a tenant, which can watch but not pin", func(ctx SpecContext) {
		shop := f.newTenant(ctx, "shop")
		f.grant(ctx, shop.entry(func(t *hwv1alpha1.Tenant) {
			t.Topics.MaxReplicationFactor = ptr(int32(2))
		}))
		t := createTopic(ctx, shop.topic("shop.orders", 2, withoutObjects, withFactor(2)))
		for _, p := range []*hwv1alpha1.Partition{shop.view("watch", 0), shop.view("pin", 1, 2, 1)} {
			p.Spec.ReplicaSetRef.Namespace, p.Spec.Topic = f.namespace, t.Name
			Expect(api.Create(ctx, p)).To(Succeed())
		}
		admins := f.view("admins", 0)
		admins.Spec.Topic = t.Name
		Expect(api.Create(ctx, admins)).To(Succeed())
		shop.eventuallyPartition(ctx, "watch", hwv1alpha1.PartitionReady, yes, hwv1alpha1.ReasonLeaderElected)
		shop.eventuallyPartition(ctx, "pin", hwv1alpha1.PartitionAccepted, no, hwv1alpha1.ReasonOutsideGrant)
		f.eventuallyPartition(ctx, "admins", hwv1alpha1.PartitionAccepted, no, hwv1alpha1.ReasonTopicNotFound)
		edit(ctx, t, func(s *hwv1alpha1.TopicSpec) { withRetention("1h")(s); withFactor(3)(s) })
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonOutsideGrant)
		Expect(f.topicRequests()).To(HaveLen(1))
		edit(ctx, t, withFactor(2))
		eventuallyApplied(ctx, t)
		Expect(f.topicRequests()).To(HaveExactElements(HavePrefix("create"),
			HavePrefix("alter shop.orders: set map[retention.ms:3600000]")))
	})
})
