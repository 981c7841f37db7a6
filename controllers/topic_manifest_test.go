package controllers_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

var _ = Describe("A Topic's manifest", Label("topic"), func() {
	type config = map[string]hwv1alpha1.ConfigValue
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		f.start(ctx, nil)
	})
	edit := func(ctx context.Context, t *hwv1alpha1.Topic, edit func(*hwv1alpha1.TopicSpec)) {
		GinkgoHelper()
		change(ctx, t, func(t *hwv1alpha1.Topic) { edit(&t.Spec) })
	}
	eventuallyStalled := func(ctx context.Context, t *hwv1alpha1.Topic) string {
		GinkgoHelper()
		return eventuallyTopic(ctx, t, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
	}
	compacts := func(s *hwv1alpha1.TopicSpec) { s.Config = config{"cleanup.policy": "compact"} }
	withoutFactor := func(s *hwv1alpha1.TopicSpec) { s.ReplicationFactor = nil }

	It("neither compacts nor expires after a revert of compact, until it chooses", core, func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 1, compacts))
		edit(ctx, t, func(s *hwv1alpha1.TopicSpec) { s.Config = nil })
		Expect(eventuallyStalled(ctx, t)).To(ContainSubstring("spec.config[cleanup.policy] was compact"))
		Expect(t.Status.Config).To(Equal(map[string]string{
			"cleanup.policy": "compact", "min.compaction.lag.ms": "6999999999999999999", "max.compaction.lag.ms": "8000000000000000000",
		}))

		edit(ctx, t, compacts)
		eventuallyApplied(ctx, t)
		Expect(t.Status.Config).To(Equal(map[string]string{"cleanup.policy": "compact"}))
	})

	It("ends a short retention when it is applied again without it", core, func(ctx SpecContext) {
		deleteAndWait(ctx, createTopic(ctx, f.newTopic("orders", 1, func(s *hwv1alpha1.TopicSpec) {
			s.Retention = &hwv1alpha1.Retention{Time: new(hwv1alpha1.Duration("5s"))}
		})))
		Expect(createTopic(ctx, f.newTopic("orders", 1)).Status).To(And(
			HaveField("Origin", hwv1alpha1.OriginAdopted), HaveField("Config", BeEmpty())))
	})

	It("stalls with Delete after a reinstallation, and deletes once that is confirmed", func(ctx SpecContext) {
		deleteAndWait(ctx, createTopic(ctx, f.newTopic("orders", 1)))
		t := f.newTopic("orders", 1, deletes, withoutObjects)
		Expect(api.Create(ctx, t)).To(Succeed())
		id := f.cluster.TopicID("orders").String()
		Expect(eventuallyStalled(ctx, t)).To(HaveSuffix(hwv1alpha1.ConfirmDeleteAnnotation + "=" + id))
		Expect(t.Status.DeletionPolicy).To(Equal(hwv1alpha1.DeletionRetain))

		change(ctx, t, func(t *hwv1alpha1.Topic) {
			metav1.SetMetaDataAnnotation(&t.ObjectMeta, hwv1alpha1.ConfirmDeleteAnnotation, id)
		})
		Eventually(func() hwv1alpha1.DeletionPolicy { return f.topics(ctx, api)[0].Status.DeletionPolicy }).Should(Equal(hwv1alpha1.DeletionDelete))
		eventuallyApplied(ctx, t)
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
	})

	It("gets the default replication factor, which adds replicas but removes none", func(ctx SpecContext) {
		setDefault := func(n int32) {
			f.edit(ctx, func(s *spec) { s.Defaults = &hwv1alpha1.Defaults{ReplicationFactor: &n} })
		}
		t := createTopic(ctx, f.newTopic("orders", 2, withoutFactor))
		Expect(t.Status.ReplicationFactor).To(BeEquivalentTo(3))
		setDefault(2)
		Expect(eventuallyStalled(ctx, t)).To(HavePrefix("OmissionHeld: spec.replicationFactor was 3"))
		Expect(f.topicRequests()).NotTo(ContainElement(HavePrefix("reassign")))

		edit(ctx, t, withFactor(1))
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReassigning, metav1.ConditionFalse, hwv1alpha1.ReasonNotReassigning)
		edit(ctx, t, withoutFactor)
		Eventually(childrenOf).WithArguments(ctx, t).Should(HaveEach(HaveField("Status.Assignment", HaveLen(2))))
	})

	It("takes back its Partitions after a restore of all objects", core, func(ctx SpecContext) {
		t := createTopic(ctx, f.newTopic("orders", 2))
		backup := childrenOf(ctx, t)
		backup[1].Spec.ReplicationFactor, backup[1].Spec.Assignment = nil, backup[1].Status.Assignment
		deleteAndWait(ctx, t)
		for _, p := range backup {
			eventuallyDeleted(ctx, p.DeepCopy())
		}
		for _, p := range backup {
			restored := &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, Labels: p.Labels}, Spec: p.Spec}
			Expect(api.Create(ctx, restored)).To(Succeed())
			f.eventuallyPartition(ctx, p.Name, hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		}

		t = createTopic(ctx, f.newTopic("orders", 2))
		Expect(childrenOf(ctx, t)).To(HaveExactElements(
			And(HaveField("Name", "orders-0"), HaveField("Finalizers", BeEmpty())),
			And(HaveField("Name", "orders-1"), HaveField("Spec.Assignment", backup[1].Spec.Assignment))))
		Expect(f.topicRequests()).To(HaveExactElements(HavePrefix("create")))
	})
})
