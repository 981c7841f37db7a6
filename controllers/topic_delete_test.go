package controllers_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var _ = Describe("Deleting", Label("topic"), func() {
	const finalizer = "replication.highwater.dev/topic"
	var (
		f *fixture
		t *hwv1alpha1.Topic
	)
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		f.start(ctx, nil)
		t = createTopic(ctx, f.newTopic("orders", 3, deletes))
	})
	// collect plays the garbage collector's last step.
	collect := func(ctx SpecContext, name string) {
		change(ctx, t, func(t *hwv1alpha1.Topic) { controllerutil.RemoveFinalizer(t, name) })
	}
	eventuallyFinalizers := func(ctx SpecContext, finalizers ...string) {
		GinkgoHelper()
		Eventually(func() []string { return f.topics(ctx, api)[0].Finalizers }).Should(Equal(finalizers))
	}
	children := func(ctx SpecContext) []hwv1alpha1.Partition { return childrenOf(ctx, t) }
	deletePartitions := func(ctx SpecContext, namespace string) {
		GinkgoHelper()
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Partition{}, client.InNamespace(namespace))).To(Succeed())
	}
	// orphan deletes t with --cascade=orphan, and plays the garbage collector.
	orphan := func(ctx SpecContext) {
		GinkgoHelper()
		Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
		for _, p := range children(ctx) {
			change(ctx, &p, func(p *hwv1alpha1.Partition) { p.OwnerReferences = nil })
		}
		collect(ctx, metav1.FinalizerOrphanDependents)
	}
	edit := func(ctx SpecContext, edit func(*hwv1alpha1.TopicSpec)) {
		GinkgoHelper()
		change(ctx, t, func(t *hwv1alpha1.Topic) { edit(&t.Spec) })
	}
	retains := func(s *hwv1alpha1.TopicSpec) { s.DeletionPolicy = nil }
	withObjects := func(*hwv1alpha1.TopicSpec) {}
	keptForLackOfEvidence := func(ctx SpecContext) {
		GinkgoHelper()
		eventuallyDeleted(ctx, t)
		Expect(f.topicRequests()).To(HaveExactElements(HavePrefix("create")))
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventTopicKept)).To(ConsistOf(
			And(ContainSubstring("--cascade=orphan cannot be ruled out"), HaveSuffix("use kafka-topics --delete"))))
	}

	DescribeTable("an orphaning Topic and then its orphans keeps the records",
		func(ctx SpecContext, objects func(*hwv1alpha1.TopicSpec)) {
			edit(ctx, objects)
			f.settleTopics(ctx)
			release := f.holdTopic("orders")
			orphan(ctx)
			deletePartitions(ctx, f.namespace)
			for _, name := range []string{"orders-0", "orders-1", "orders-2"} {
				eventuallyDeleted(ctx, f.partition(name, nil))
			}
			release()
			keptForLackOfEvidence(ctx)
		}, Entry("with All", withObjects), Entry("with None", withoutObjects))

	It("an orphaning Topic keeps the records despite a Partition from a stale cache", func(ctx SpecContext) {
		late := children(ctx)[0]
		Expect(t.Status.WitnessUID).To(BeEquivalentTo(late.UID))
		release := f.holdTopic("orders")
		orphan(ctx)
		deletePartitions(ctx, f.namespace)
		late.Name, late.ResourceVersion = "late", ""
		Expect(api.Create(ctx, &late)).To(Succeed())
		for _, name := range []string{"orders-0", "orders-1", "orders-2"} {
			eventuallyDeleted(ctx, f.partition(name, nil))
		}
		release()
		keptForLackOfEvidence(ctx)
	})

	It("an orphaning Topic keeps the records although the garbage collector misses its Partitions", func(ctx SpecContext) {
		release := f.holdTopic("orders")
		Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
		collect(ctx, metav1.FinalizerOrphanDependents)
		release()
		eventuallyDeleted(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeTrue())
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventTopicKept)).To(ConsistOf(
			ContainSubstring("the Topic was deleted with --cascade=orphan")))
	})

	It("an orphaning Topic and its views right after a change to Delete keeps the records", func(ctx SpecContext) {
		edit(ctx, retains)
		for index, name := range []string{"first", "second", "third"} {
			Expect(api.Create(ctx, f.view(name, int32(index)))).To(Succeed())
		}
		Eventually(children).WithArguments(ctx).Should(BeEmpty())
		release := f.holdTopic("orders")
		edit(ctx, deletes)
		deletePartitions(ctx, f.namespace)
		orphan(ctx)
		release()
		keptForLackOfEvidence(ctx)
	})

	DescribeTable("a Topic in the foreground deletes the records after the garbage collector",
		func(ctx SpecContext, objects func(*hwv1alpha1.TopicSpec)) {
			edit(ctx, objects)
			f.settleTopics(ctx)
			release := f.holdTopic("orders")
			Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
			deletePartitions(ctx, f.namespace)
			Consistently(children, 3*time.Second).WithArguments(ctx).Should(HaveLen(1), "beyond the grace period")
			release()
			Eventually(children).WithArguments(ctx).Should(BeEmpty(), "the garbage collector waits for this")
			Expect(f.hasKafkaTopic("orders")).To(BeFalse())
			Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Reason", hwv1alpha1.EventTopicKept)))
			collect(ctx, metav1.FinalizerDeleteDependents)
			eventuallyDeleted(ctx, t)
		}, Entry("with All", withObjects), Entry("with None", withoutObjects))

	It("a Topic right after a change to Delete deletes the records, also in several batches", func(ctx SpecContext) {
		edit(ctx, func(s *hwv1alpha1.TopicSpec) { s.DeletionPolicy, s.Partitions = nil, 130 })
		eventuallyApplied(ctx, t)
		Expect(children(ctx)).To(HaveEach(HaveField("Finalizers", BeEmpty())))
		release := f.holdTopic("orders")
		edit(ctx, deletes)
		Expect(api.Delete(ctx, t)).To(Succeed())
		release()
		eventuallyDeleted(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
		Eventually(children).WithArguments(ctx).Should(BeEmpty())
	})

	It("a Topic's finalizer by hand releases its Partitions and keeps the records", func(ctx SpecContext) {
		f.holdTopic("orders")
		Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
		deletePartitions(ctx, f.namespace)
		collect(ctx, finalizer)
		Eventually(children).WithArguments(ctx).Should(BeEmpty())
		Expect(f.hasKafkaTopic("orders")).To(BeTrue())
		collect(ctx, metav1.FinalizerDeleteDependents)
	})

	Context("as a tenant", func() {
		var shop tenantFixture
		BeforeEach(func(ctx SpecContext) {
			shop = f.newTenant(ctx, "shop")
			f.grant(ctx, shop.entry())
			t = createTopic(ctx, shop.topic("shop.orders", 1, deletes))
			Expect(children(ctx)).To(ConsistOf(HaveField("Finalizers", ConsistOf(finalizer))))
		})
		finalizers := func(ctx SpecContext) []string { return shop.getPartition(ctx, "shop.orders-0").Finalizers }

		It("the namespace deletes the records, even if the Partitions go first", func(ctx SpecContext) {
			Expect(api.Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: t.Namespace}})).To(Succeed())
			deletePartitions(ctx, t.Namespace)
			Consistently(children, 3*time.Second).WithArguments(ctx).Should(HaveLen(1), "beyond the grace period")
			deleteAndWait(ctx, t)
			Expect(f.hasKafkaTopic("shop.orders")).To(BeFalse())
			Eventually(children).WithArguments(ctx).Should(BeEmpty())
		})

		It("the grant leaves no finalizer", func(ctx SpecContext) {
			f.grant(ctx)
			Eventually(finalizers).WithArguments(ctx).Should(BeEmpty())
		})

		It("a Topic with --cascade=orphan leaves no finalizer", func(ctx SpecContext) {
			orphan(ctx)
			Eventually(finalizers).WithArguments(ctx).Should(BeEmpty())
			Expect(f.hasKafkaTopic("shop.orders")).To(BeTrue())
		})
	})

	It("a Topic with Delete deletes its Partitions and the Kafka topic", core, func(ctx SpecContext) {
		Expect(t.Status.DeletionPolicy).To(Equal(hwv1alpha1.DeletionDelete))
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
		Eventually(children).WithArguments(ctx).Should(BeEmpty())
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventTopicDeleted)).NotTo(BeEmpty())
	})

	It("a Topic in the foreground does not bring its Partitions back", func(ctx SpecContext) {
		f.settleTopics(ctx)
		Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationForeground))).To(Succeed())
		eventuallyFinalizers(ctx, metav1.FinalizerDeleteDependents)
		f.settleTopics(ctx)
		Expect(childrenOf(ctx, t)).To(BeEmpty())
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
		collect(ctx, metav1.FinalizerDeleteDependents)
	})

	It("a Topic keeps the records if the policy is unset, even after the deletion started", func(ctx SpecContext) {
		release := f.holdTopic("orders")
		Expect(api.Delete(ctx, t)).To(Succeed())
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.DeletionPolicy = nil })
		release()
		eventuallyDeleted(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeTrue())
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventTopicKept)).To(ConsistOf("topic orders is kept: deletionPolicy is Retain"))
		Expect(createTopic(ctx, f.newTopic("orders", 3)).Status.Origin).To(Equal(hwv1alpha1.OriginAdopted))
	})

	DescribeTable("a Topic with --cascade=orphan leaves working Partitions and the records", func(ctx SpecContext, collectorFirst bool) {
		release := f.holdTopic("orders")
		Expect(api.Delete(ctx, t, client.PropagationPolicy(metav1.DeletePropagationOrphan))).To(Succeed())
		if !collectorFirst {
			release()
			eventuallyFinalizers(ctx, metav1.FinalizerOrphanDependents)
		}
		Expect(childrenOf(ctx, t)).To(HaveLen(3))
		for _, p := range childrenOf(ctx, t) {
			change(ctx, &p, func(p *hwv1alpha1.Partition) { p.OwnerReferences = nil })
		}
		collect(ctx, metav1.FinalizerOrphanDependents)
		release()
		eventuallyDeleted(ctx, t)

		change(ctx, f.getPartition(ctx, "orders-0"), func(p *hwv1alpha1.Partition) { p.Spec.MinInSyncReplicas = ptr(int32(2)) })
		for _, name := range []string{"orders-0", "orders-2"} {
			f.eventuallyPartition(ctx, name, hwv1alpha1.PartitionAccepted, metav1.ConditionTrue, hwv1alpha1.ReasonAccepted)
		}
		Expect(f.topicRequests()).To(HaveExactElements(HavePrefix("create"), HavePrefix("alter orders: set map[min.insync.replicas:2]")))
	}, Entry("before the garbage collector", false), Entry("after the garbage collector", true))

	It("all Partitions of a Topic keeps the records, whatever their policy, and they come back", func(ctx SpecContext) {
		release := f.holdTopic("orders")
		change(ctx, f.getPartition(ctx, "orders-0"), func(p *hwv1alpha1.Partition) {
			p.Spec.DeletionPolicy, p.Finalizers = ptr(hwv1alpha1.DeletionDelete), []string{finalizer}
		})
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Partition{}, client.InNamespace(f.namespace))).To(Succeed())
		Eventually(func() []hwv1alpha1.Partition { return childrenOf(ctx, t) }).Should(BeEmpty())
		release()
		Eventually(func() []hwv1alpha1.Partition { return childrenOf(ctx, t) }).Should(And(HaveLen(3), HaveEach(HaveField("Status.TopicID", t.Status.TopicID))))
		Expect(f.topicRequests()).To(HaveLen(1))

		Eventually(func() string { return f.topics(ctx, api)[0].Status.WitnessUID }).
			Should(BeEquivalentTo(f.getPartition(ctx, "orders-0").UID))
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse(), "the Topic's own policy still applies")
	})

	DescribeTable("a Topic keeps the records that a standalone Partition names", func(ctx SpecContext, labels map[string]string) {
		Expect(api.Create(ctx, f.partition("copy", func(p *hwv1alpha1.Partition) { p.Labels, p.Spec.Topic = labels, "orders" }))).To(Succeed())
		f.eventuallyPartition(ctx, "copy", hwv1alpha1.PartitionAccepted, metav1.ConditionFalse, hwv1alpha1.ReasonAlreadyClaimed)
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeTrue())
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventTopicKept)).To(ContainElement(ContainSubstring("standalone Partitions name it: copy")))
	}, Entry("without labels", nil), Entry("with the label of another Topic", map[string]string{hwv1alpha1.TopicLabel: "payments"}))

	It("a Topic after its ReplicaSet ends, and keeps the records", func(ctx SpecContext) {
		deleteAndWait(ctx, f.getSet(ctx))
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonReplicaSetNotFound)
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeTrue())
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventTopicKept)).To(ConsistOf(ContainSubstring("its ReplicaSet is deleted")))
	})
})
