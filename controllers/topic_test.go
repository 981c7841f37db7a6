package controllers_test

import (
	"context"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
)

var _ = Describe("A Topic", Label("topic"), func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		f.start(ctx, nil)
	})
	topicEvents := func(ctx context.Context, name, reason string) []string {
		return f.events(ctx, hwv1alpha1.KindTopic, name, reason)
	}
	config := func(key string) func() string {
		return func() string { value, _ := f.cluster.Config("orders", key); return value }
	}

	It("is created and grown in one request each, and then stays silent", core, func(ctx SpecContext) {
		t := f.newTopic("orders", 12, func(s *hwv1alpha1.TopicSpec) { s.MinInSyncReplicas = ptr(int32(2)) })
		t.Labels = map[string]string{"app.kubernetes.io/instance": "shop", "kustomize.toolkit.fluxcd.io/name": "shop"}
		t.Annotations = map[string]string{"argocd.argoproj.io/tracking-id": "shop:replication.highwater.dev/Topic:default/orders"}
		createTopic(ctx, t)
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Partitions = 16 })
		eventuallyApplied(ctx, t)

		settled := f.settleTopics(ctx)
		Expect(f.topicRequests()).To(Equal([]string{
			"create orders: 12 partitions, factor 3, assignments [], configs map[min.insync.replicas:2]",
			"grow orders: 16 partitions, assignments []",
		}))
		eventuallyApplied(ctx, t)
		Expect(t.Status).To(And(HaveField("Partitions", int32(16)), HaveField("ReadyPartitions", int32(16)), HaveField("InSyncPartitions", int32(16)),
			HaveField("Origin", hwv1alpha1.OriginCreated), HaveField("Selector", hwv1alpha1.TopicLabel+"=orders")))
		children := childrenOf(ctx, t)
		Expect(children).To(HaveLen(16))
		for i, p := range children {
			Expect(p.Name).To(Equal(fmt.Sprint("orders-", i)))
			Expect(p.Labels).To(Equal(map[string]string{hwv1alpha1.TopicLabel: "orders"}))
			Expect(p.Annotations).To(BeEmpty())
			Expect(p.Status.Origin).To(Equal(hwv1alpha1.OriginCreated))
		}
		Expect(topicEvents(ctx, "orders", hwv1alpha1.EventTopicCreated)).To(ConsistOf("created topic orders (partitions: 12)"))
		Expect(topicEvents(ctx, "orders", hwv1alpha1.EventPartitionsAdded)).To(ConsistOf(ContainSubstring("from 12 to 16")))
		Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Type", "Warning")))

		f.cluster.StartOperator(func() { f.settleTopics(ctx) })
		Expect(f.settleTopics(ctx)).To(Equal(settled), "a restart writes nothing")
	})

	It("creates and deletes more Partitions than one reconciliation writes", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 130, deletes))
		Expect(t.Status.ReadyPartitions).To(BeEquivalentTo(130))
		deleteAndWait(ctx, t)
		Eventually(childrenOf).WithArguments(ctx, t).Should(BeEmpty())
		Expect(f.topicRequests()).To(HaveExactElements(HavePrefix("create orders: 130 partitions"), HavePrefix("delete")))
	})

	It("recognizes the topic that it created when the result could not be recorded", func(ctx SpecContext) {
		t := f.newTopic("orders", 3)
		key := client.ObjectKeyFromObject(t)
		f.cluster.OnCreated(func() { // The status write that follows conflicts with this one.
			defer GinkgoRecover()
			change(ctx, &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}},
				func(t *hwv1alpha1.Topic) { t.Labels = map[string]string{"edited": "true"} })
		})
		Expect(createTopic(ctx, t).Status.Origin).To(Equal(hwv1alpha1.OriginCreated))
		Expect(f.topicRequests()).To(ConsistOf(HavePrefix("create orders: 3 partitions")))
	})

	It("summarizes the conditions of its Partitions", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 4, func(s *hwv1alpha1.TopicSpec) { s.MinInSyncReplicas = ptr(int32(2)) }))
		f.cluster.ISR("orders", 1, 0, 0, 1)
		f.cluster.ISR("orders", 3, 0, 0)
		f.settleTopics(ctx)
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicInSync, metav1.ConditionFalse, hwv1alpha1.ReasonUnderReplicated)).
			To(Equal("2 of 4 partitions with replicas out of sync: 1, 3"))
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicMinISRSatisfied, metav1.ConditionFalse, hwv1alpha1.ReasonNotEnoughInSync)).To(HaveSuffix("acks=all: 3"))
		Expect(t.Status).To(And(HaveField("ReadyPartitions", int32(4)), HaveField("InSyncPartitions", int32(2)), HaveField("UnderMinISRPartitions", int32(1))))
		f.cluster.ISR("orders", 3, -1, 0)
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader)).To(Equal("1 of 4 partitions without a leader: 3"))
	})

	It("changes its settings without a conflict between its Partitions", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 4, func(s *hwv1alpha1.TopicSpec) {
			s.MinInSyncReplicas, s.Config = ptr(int32(3)), map[string]hwv1alpha1.ConfigValue{"segment.bytes": "1048576"}
		}))
		change(ctx, t, func(t *hwv1alpha1.Topic) {
			t.Spec.ReplicationFactor, t.Spec.MinInSyncReplicas, t.Spec.Config = ptr(int32(2)), ptr(int32(2)), nil
			t.Spec.Retention = &hwv1alpha1.Retention{Time: ptr(hwv1alpha1.Duration("1h"))}
		})
		eventuallyApplied(ctx, t)
		Expect([]string{config("retention.ms")(), config("min.insync.replicas")(), config("segment.bytes")()}).To(Equal([]string{"3600000", "2", ""}))
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, metav1.ConditionFalse, hwv1alpha1.ReasonNotReassigning)
		Expect(childrenOf(ctx, t)).To(HaveEach(HaveField("Status.Assignment", HaveLen(2))))
		Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Reason", hwv1alpha1.EventSpecNotApplied)))
	})

	It("keeps its previous settings while the spec is invalid", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2))
		change(ctx, t, func(t *hwv1alpha1.Topic) {
			t.Spec.Partitions, t.Spec.Config = 3, map[string]hwv1alpha1.ConfigValue{"retention.ms": "soon"}
		})
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonInvalidSpec)).To(ContainSubstring("spec.config[retention.ms]"))
		f.settleTopics(ctx)
		Expect(f.topicRequests()).To(HaveLen(1))
		Expect(childrenOf(ctx, t)).To(And(HaveLen(2), HaveEach(HaveField("Generation", int64(1)))))
		Expect(topicEvents(ctx, "orders", hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(HavePrefix("InvalidSpec: ")))
	})

	It("can return to its partition count only after the cluster rejected a higher one", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2))
		shrink := func(to int) error {
			return api.Patch(ctx, t, client.RawPatch(client.Merge.Type(), fmt.Appendf(nil, `{"spec":{"partitions":%d}}`, to)))
		}
		Expect(shrink(1)).To(MatchError(ContainSubstring("Kafka cannot remove a partition")))
		f.cluster.Refuse(&cluster.RefusedError{Code: kerr.PolicyViolation, Message: "too many replicas per broker"})
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Partitions = 2000 })
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonRefused)).To(ContainSubstring("too many replicas per broker"))
		Expect(shrink(1)).NotTo(Succeed())
		Expect(shrink(2)).To(Succeed())
		eventuallyApplied(ctx, t)
	})

	It("can lower a partition count that an invalid spec or a conflict kept from being applied", func(ctx SpecContext) {
		Expect(api.Create(ctx, f.partition("audit", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "audit", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		for reason, t := range map[string]*hwv1alpha1.Topic{
			hwv1alpha1.ReasonAlreadyClaimed: f.newTopic("audit", 12),
			hwv1alpha1.ReasonInvalidSpec: f.newTopic("orders", 12, func(s *hwv1alpha1.TopicSpec) {
				s.Config = map[string]hwv1alpha1.ConfigValue{"retention.ms": "soon"}
			}),
		} {
			Expect(api.Create(ctx, t)).To(Succeed())
			eventuallyRejected(ctx, t, reason)
			Expect(api.Patch(ctx, t, client.RawPatch(client.Merge.Type(), []byte(`{"spec":{"partitions":1}}`)))).To(Succeed(), reason)
		}
	})

	DescribeTable("reports a rejected Partition, and recovers by itself", func(ctx SpecContext, response metav1.StatusReason, condition, reason string) {
		allow := f.denyAs(ctx, response, "partitions", f.partition("orders-0", nil))
		t := f.newTopic("orders", 1)
		Expect(api.Create(ctx, t)).To(Succeed())
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonResourceRejected)).To(ContainSubstring(policyMessage))
		eventuallyTopic(ctx, t, condition, metav1.ConditionTrue, reason)
		allow()
		eventuallyApplied(ctx, t)
	},
		Entry(nil, metav1.StatusReasonForbidden, hwv1alpha1.ConditionReconciling, hwv1alpha1.ReasonInProgress),
		Entry(nil, metav1.StatusReasonInvalid, hwv1alpha1.ConditionStalled, hwv1alpha1.ReasonActionRequired),
	)

	It("reports a rejected deletion of a Partition", func(ctx SpecContext) {
		t := f.newTopic("orders", 1)
		createTopic(ctx, t)
		child := &childrenOf(ctx, t)[0]
		allow := f.deny(ctx, "partitions", f.partition("probe", nil))
		const denyDeletions = `[{"op":"replace","path":"/spec/matchConstraints/resourceRules/0/operations","value":["DELETE"]},
			{"op":"replace","path":"/spec/validations/0/expression","value":"false"}]`
		policy := &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}}
		Expect(api.Patch(ctx, policy, client.RawPatch(types.JSONPatchType, []byte(denyDeletions)))).To(Succeed())
		Eventually(func() error { return api.Delete(ctx, child, client.DryRunAll) }).Should(MatchError(ContainSubstring(policyMessage)))
		stalled := func() string {
			return eventuallyTopic(ctx, t, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		}

		duplicate := metav1.ObjectMeta{Namespace: f.namespace, Name: "orders-copy", OwnerReferences: child.OwnerReferences}
		Expect(api.Create(ctx, &hwv1alpha1.Partition{ObjectMeta: duplicate, Spec: child.Spec})).To(Succeed())
		Expect(stalled()).To(ContainSubstring("cannot delete Partition orders-copy"))
		Expect(api.Delete(ctx, t)).To(Succeed())
		Eventually(stalled).Should(ContainSubstring("cannot delete Partition orders-0"))
		allow()
		eventuallyDeleted(ctx, t)
	})

	It("follows a corrected replicaSetRef and name", func(ctx SpecContext) {
		t := f.newTopic("orders", 2, func(s *hwv1alpha1.TopicSpec) { s.ReplicaSetRef.Name, s.Topic = "lgos", "odrers" })
		Expect(api.Create(ctx, t)).To(Succeed())
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.ReplicaSetRef.Name, t.Spec.Topic = "logs", "" })
		eventuallyApplied(ctx, t)
		Expect(f.topicRequests()).To(ConsistOf(HavePrefix("create orders")))
	})

	It("rejects a higher replication factor for all partitions while a scale-down takes the broker away", func(ctx SpecContext) {
		f.topic("orders", []int32{0, 1}, []int32{0, 2})
		t := createTopic(ctx, f.newTopic("orders", 2, func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = ptr(int32(2)) }))
		f.edit(ctx, func(s *spec) { s.Replicas = 2 })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonScalingDown, "waiting for the reassignment")
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.ReplicationFactor = ptr(int32(3)) })
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonRefused)).To(ContainSubstring("exceeds the 2 available brokers"))
		eventuallyTopic(ctx, t, hwv1alpha1.ConditionStalled, metav1.ConditionFalse, hwv1alpha1.ReasonNotStalled)
		f.reassignUntil(ctx, "orders", hwv1alpha1.ReasonSettled)
		eventuallyTopic(ctx, t, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		Expect([]int{len(f.replicasOf("orders", 0)), len(f.replicasOf("orders", 1))}).To(Equal([]int{2, 2}))
	})

	It("never applies an edit of one of its Partitions, and reverts it", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2))
		release := f.holdTopic("orders")
		change(ctx, f.getPartition(ctx, "orders-0"), func(p *hwv1alpha1.Partition) {
			p.Labels, p.Spec.ReplicationFactor, p.Spec.Retention = nil, ptr(int32(1)), &hwv1alpha1.Retention{Time: ptr(hwv1alpha1.Duration("1s"))}
		})
		f.settle(ctx)
		release()
		Eventually(func() *hwv1alpha1.Partition { return f.getPartition(ctx, "orders-0") }).
			Should(And(HaveField("Spec", t.PartitionSpec(0)), HaveField("Labels", HaveKey(hwv1alpha1.TopicLabel))))
		f.settleTopics(ctx)
		Expect(f.topicRequests()).To(HaveLen(1))
	})

	It("leaves the assignment of a pinned Partition alone", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2, func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = ptr(int32(2)) }))
		change(ctx, f.getPartition(ctx, "orders-0"), func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{2, 1} })
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, metav1.ConditionTrue, hwv1alpha1.ReasonMoving)).To(Equal("1 of 2 partitions being reassigned: 0"))
		f.cluster.Join("orders", 0, 2)
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.MinInSyncReplicas = ptr(int32(2)) })
		eventuallyApplied(ctx, t)
		Expect(config("min.insync.replicas")()).To(Equal("2"))

		placed := ident.Int32s(f.replicasOf("orders", 1))
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.ReplicationFactor = ptr(int32(3)) })
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonConflictingConfig)).To(HavePrefix("Partition orders-0: spec.assignment has 2 brokers"))
		f.settleTopics(ctx)
		Expect(f.getPartition(ctx, "orders-0")).To(And(HaveField("Spec.Assignment", []int32{2, 1}), HaveField("Status.Assignment", []int32{2, 1})))
		Expect(append(placed, f.getPartition(ctx, "orders-1").Status.Adding...)).To(ConsistOf([]int32{0, 1, 2}))

		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.MinInSyncReplicas = ptr(int32(3)) })
		Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonResourceRejected)).To(ContainSubstring("brokers in assignment"))
		change(ctx, f.getPartition(ctx, "orders-0"), func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor, p.Spec.Assignment = ptr(int32(3)), nil })
		eventuallyApplied(ctx, t)
	})

	It("finds names for its Partitions when its own is long or the usual one is taken", func(ctx SpecContext) {
		Expect(api.Create(ctx, f.partition("a-1", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "a-1", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		a := createTopic(ctx, f.newTopic("a", 2))
		long := createTopic(ctx, f.newTopic(strings.Repeat("n", 253), 2, func(s *hwv1alpha1.TopicSpec) { s.Topic = "Long_Name" }))
		Expect(f.getPartition(ctx, "a-1")).To(And(HaveField("OwnerReferences", BeEmpty()), HaveField("Status.Topic", "a-1")))
		Expect(childrenOf(ctx, long)).To(HaveEach(HaveField("Status.Topic", "Long_Name")))

		deleteAndWait(ctx, f.getPartition(ctx, "a-1"))
		f.settleTopics(ctx)
		Expect(childrenOf(ctx, a)).To(HaveExactElements(HaveField("Name", "a-0"), HaveField("Name", MatchRegexp(`^a-[0-9a-f]{10}-1$`))))
	})

	It("is not recreated after another client deleted the Kafka topic", func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2))
		f.cluster.RemoveTopic(f.cluster.TopicID("orders"))
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonTopicDeletedElsewhere)
		f.settleTopics(ctx)
		Expect(f.topicRequests()).To(HaveLen(1))
	})

	Describe("that finds an existing Kafka topic", func() {
		BeforeEach(func(ctx SpecContext) {
			f.cluster.MakeTopic(cluster.NewTopic{Name: "orders", Partitions: 4, ReplicationFactor: 3})
		})

		It("adopts it, and does not delete it without a confirmation", core, func(ctx SpecContext) {
			t := f.newTopic("orders", 4, deletes)
			Expect(api.Create(ctx, t)).To(Succeed())
			eventuallyTopic(ctx, t, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
			Expect(t.Status).To(And(HaveField("Origin", hwv1alpha1.OriginAdopted), HaveField("DeletionPolicy", hwv1alpha1.DeletionRetain)))
			Expect(topicEvents(ctx, "orders", hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(ContainSubstring("Retain stays in force")))
			deleteAndWait(ctx, t)
			Expect(f.topicRequests()).To(BeEmpty())
			Expect(topicEvents(ctx, "orders", hwv1alpha1.EventTopicKept)).To(ConsistOf(ContainSubstring("its deletion was not confirmed")))
		})

		It("grows it in one request and reassigns it to the replication factor", func(ctx SpecContext) {
			t := createTopic(ctx, f.newTopic("orders", 6, func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = ptr(int32(2)) }))
			eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, metav1.ConditionFalse, hwv1alpha1.ReasonNotReassigning)
			Expect(childrenOf(ctx, t)).To(And(HaveLen(6), HaveEach(HaveField("Status.Assignment", HaveLen(2)))))
			var grown []string
			Expect(f.topicRequests()).To(ContainElement(HavePrefix("grow"), &grown))
			Expect(grown).To(Equal([]string{"grow orders: 6 partitions, assignments []"}))
		})

		It("changes nothing while it has more partitions than the spec", func(ctx SpecContext) {
			t := f.newTopic("orders", 3, func(s *hwv1alpha1.TopicSpec) { s.MinInSyncReplicas = ptr(int32(2)) })
			Expect(api.Create(ctx, t)).To(Succeed())
			Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonTooManyPartitions)).To(HaveSuffix("set spec.partitions to 4"))
			f.settleTopics(ctx)
			Expect(childrenOf(ctx, t)).To(BeEmpty())
			Expect(f.topicRequests()).To(BeEmpty())
			change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Partitions = 4 })
			eventuallyApplied(ctx, t)
		})
	})

	Describe("in a conflict", func() {
		standalone := func(name string, index int32) *hwv1alpha1.Partition {
			return f.partition(name, func(p *hwv1alpha1.Partition) {
				p.Spec.Topic, p.Spec.Index, p.Spec.DeletionPolicy = "orders", index, ptr(hwv1alpha1.DeletionDelete)
			})
		}

		It("leaves standalone Partitions alone, and takes over without moving data once they are deleted", func(ctx SpecContext) {
			for index := range int32(2) {
				name := fmt.Sprint("orders-", index)
				Expect(api.Create(ctx, standalone(name, index))).To(Succeed())
				f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
			}
			before, requests := f.settleTopics(ctx), f.topicRequests()
			t := f.newTopic("orders", 2)
			Expect(api.Create(ctx, t)).To(Succeed())
			Expect(eventuallyRejected(ctx, t, hwv1alpha1.ReasonAlreadyClaimed)).To(ContainSubstring("(orders-0, orders-1)"))
			after := f.settleTopics(ctx)
			for name, version := range before {
				Expect(after).To(HaveKeyWithValue(name, version))
			}

			Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Partition{}, client.InNamespace(f.namespace))).To(Succeed())
			eventuallyApplied(ctx, t)
			Expect(t.Status.Origin).To(Equal(hwv1alpha1.OriginAdopted))
			Expect(f.topicRequests()).To(Equal(requests))
		})

		It("keeps its topic against later Partitions and Topics", func(ctx SpecContext) {
			t := createTopic(ctx, f.newTopic("orders", 2, deletes))
			rival := f.newTopic("another", 5, deletes, func(s *hwv1alpha1.TopicSpec) { s.Topic = "orders" })
			Expect(api.Create(ctx, rival)).To(Succeed())
			Expect(eventuallyRejected(ctx, rival, hwv1alpha1.ReasonAlreadyClaimed)).To(HavePrefix("Topic orders already names"))
			for name, index := range map[string]int32{"a-first": 0, "a-next": 2} {
				Expect(api.Create(ctx, standalone(name, index))).To(Succeed())
				Expect(f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, hwv1alpha1.ReasonAlreadyClaimed).Message).
					To(HavePrefix("Topic orders manages"))
				deleteAndWait(ctx, f.getPartition(ctx, name))
			}
			deleteAndWait(ctx, rival)
			f.settleTopics(ctx)
			eventuallyApplied(ctx, t)
			Expect(f.topicRequests()).To(HaveLen(1))
		})

		It("hands its records to a Topic that replaces it", func(ctx SpecContext) {
			t := createTopic(ctx, f.newTopic("orders", 2, deletes))
			renamed := f.newTopic("renamed", 2, func(s *hwv1alpha1.TopicSpec) { s.Topic = "orders" })
			Expect(api.Create(ctx, renamed)).To(Succeed())
			deleteAndWait(ctx, t)
			eventuallyApplied(ctx, renamed)
			Expect(f.topicRequests()).To(HaveLen(1))
		})
	})
})
