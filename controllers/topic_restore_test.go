package controllers_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

var _ = Describe("A Topic with a restore", Label("topic"), func() {
	const restored = hwv1alpha1.TopicRestored
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newTopicFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.TieredStorage = newBucket() })
	})
	restores := func(s *hwv1alpha1.TopicSpec) { s.Restore = &hwv1alpha1.TopicRestore{} }
	requested := func(name string) func() bool {
		return func() bool { _, found := f.cluster.TopicRestore(name); return found }
	}
	patchRestore := func(ctx SpecContext, t *hwv1alpha1.Topic, value string) error {
		return api.Patch(ctx, t, client.RawPatch(types.MergePatchType, []byte(`{"spec":{"restore":`+value+`}}`)))
	}

	It("gets its topic from the controller, grows afterwards, and keeps its source", func(ctx SpecContext) {
		t := f.newTopic("orders", 3, restores, deletes)
		Expect(api.Create(ctx, t)).To(Succeed())
		Eventually(requested("orders")).Should(BeTrue())
		Expect(patchRestore(ctx, t, `{"topic":"old"}`)).To(Succeed())
		Eventually(func() string { r, _ := f.cluster.TopicRestore("orders"); return r.Topic }).Should(Equal("old"))

		f.cluster.BeginTopicRestore("orders", marks.Origin{Partitions: 2, Source: marks.RestoreSource{AtMs: 60_000}})
		eventuallyTopic(ctx, t, restored, metav1.ConditionFalse, hwv1alpha1.ReasonRecovering)
		f.settleTopics(ctx)
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, metav1.ConditionUnknown, hwv1alpha1.ReasonPending)
		Expect(f.topicRequests()).NotTo(ContainElement(Or(HavePrefix("create"), HavePrefix("grow"))))
		for _, edit := range []string{`{"topic":null}`, `{"at":"2026-01-31T12:00:00Z"}`, `{"from":{"prefix":"other"}}`} {
			Expect(patchRestore(ctx, t, edit)).To(MatchError(ContainSubstring("immutable once the restore has begun")), edit)
		}

		f.cluster.FinishTopicRestore("orders")
		eventuallyTopic(ctx, t, restored, metav1.ConditionTrue, hwv1alpha1.ReasonRestoreComplete)
		eventuallyApplied(ctx, t)
		Eventually(requested("orders")).Should(BeFalse())
		for _, reason := range []string{hwv1alpha1.EventRestoreStarted, hwv1alpha1.EventRestoreCompleted} {
			Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", reason)).To(ConsistOf(ContainSubstring("1970-01-01T00:01:00Z")))
		}
		Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Type", "Warning")))
		settled := f.settleTopics(ctx)
		f.cluster.StartOperator(func() { f.settleTopics(ctx) })
		Expect(f.settleTopics(ctx)).To(Equal(settled), "a restart writes nothing")

		Expect(patchRestore(ctx, t, `{"groups":true}`)).To(MatchError(ContainSubstring("once the restore is complete")))
		Expect(patchRestore(ctx, t, "null")).To(Succeed())
		Expect(patchRestore(ctx, t, "{}")).To(MatchError(ContainSubstring("cannot be added")))
		deleteAndWait(ctx, t)
		Expect(f.hasKafkaTopic("orders")).To(BeFalse())
	})

	It("leaves no request behind", func(ctx SpecContext) {
		By("rejecting a topic that appears first")
		t := f.newTopic("orders", 1, restores)
		Expect(api.Create(ctx, t)).To(Succeed())
		Eventually(requested("orders")).Should(BeTrue())
		f.cluster.MakeTopic(cluster.NewTopic{Name: "orders", Partitions: 1, ReplicationFactor: 3})
		eventuallyRejected(ctx, t, hwv1alpha1.ReasonTopicExists)
		Expect(requested("orders")()).To(BeFalse())

		By("requesting the restore again once that topic is deleted, and the spec selects another")
		f.cluster.RemoveTopic(f.cluster.TopicID("orders"))
		f.settleTopics(ctx)
		Expect(requested("orders")()).To(BeFalse())
		Expect(patchRestore(ctx, t, `{"at":"2026-01-31T12:00:00Z"}`)).To(Succeed())
		Eventually(requested("orders")).Should(BeTrue())
		f.cluster.MakeTopic(cluster.NewTopic{Name: "orders", Partitions: 1, ReplicationFactor: 3})
		Eventually(requested("orders")).Should(BeFalse())

		By("deleting a Topic whose restore has not begun")
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Topic = "other" })
		Eventually(requested("other")).Should(BeTrue())
		deleteAndWait(ctx, t)
		Expect(requested("other")()).To(BeFalse())
	})
})
