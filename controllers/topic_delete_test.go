package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var _ = Describe("Deleting", Label("topic"), func() {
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
	collect := func(ctx SpecContext, finalizer string) {
		change(ctx, t, func(t *hwv1alpha1.Topic) { controllerutil.RemoveFinalizer(t, finalizer) })
	}
	eventuallyFinalizers := func(ctx SpecContext, finalizers ...string) {
		GinkgoHelper()
		Eventually(func() []string { return f.topics(ctx, api)[0].Finalizers }).Should(Equal(finalizers))
	}

	It("a Topic with Delete deletes its Partitions and the Kafka topic", core, func(ctx SpecContext) {
		Expect(t.Status.DeletionPolicy).To(Equal(hwv1alpha1.DeletionDelete))
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
		Expect(childrenOf(ctx, t)).To(BeEmpty())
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
			p.Spec.DeletionPolicy, p.Finalizers = ptr(hwv1alpha1.DeletionDelete), []string{"replication.highwater.dev/topic"}
		})
		Expect(api.DeleteAllOf(ctx, &hwv1alpha1.Partition{}, client.InNamespace(f.namespace))).To(Succeed())
		Eventually(func() []hwv1alpha1.Partition { return childrenOf(ctx, t) }).Should(BeEmpty())
		release()
		Eventually(func() []hwv1alpha1.Partition { return childrenOf(ctx, t) }).Should(And(HaveLen(3), HaveEach(HaveField("Status.TopicID", t.Status.TopicID))))
		Expect(f.topicRequests()).To(HaveLen(1))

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
