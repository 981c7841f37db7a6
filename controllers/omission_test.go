package controllers_test

import (
	"maps"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
)

var _ = Describe("An omission", Label("omission"), func() {
	const yes = metav1.ConditionTrue
	type config = map[string]hwv1alpha1.ConfigValue
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newTopicFixture(ctx) })

	DescribeTable("in a Topic is held until a value confirms it", core, func(ctx SpecContext, objects hwv1alpha1.PartitionObjects) {
		f.start(ctx, nil)
		t := createTopic(ctx, f.newTopic("orders", 2, func(s *hwv1alpha1.TopicSpec) {
			s.PartitionObjects, s.Config = objects, config{"retention.ms": "-1", "segment.ms": "1000"}
		}))
		change(ctx, t, func(t *hwv1alpha1.Topic) { t.Spec.Config, t.Spec.Partitions = nil, 3 })
		Expect(eventuallyTopic(ctx, t, hwv1alpha1.ConditionStalled, yes, hwv1alpha1.ReasonActionRequired)).
			To(HavePrefix("OmissionHeld: spec.retention.time was unlimited and stays in force; restore it, or write 7d"))
		eventuallyTopic(ctx, t, hwv1alpha1.TopicReady, yes, hwv1alpha1.ReasonLeaderElected)
		Expect(t.Status.Config).To(Equal(map[string]string{"retention.ms": "-1"}))
		Expect(t.Status.Partitions).To(BeEquivalentTo(3))
		Expect(f.events(ctx, hwv1alpha1.KindTopic, "orders", hwv1alpha1.EventSpecNotApplied)).To(ConsistOf(HavePrefix("OmissionHeld")))

		settled := f.settleTopics(ctx)
		f.cluster.StartOperator(func() { f.settleTopics(ctx) })
		Expect(f.settleTopics(ctx)).To(Equal(settled), "a restart writes nothing")

		By("moving the setting to the ReplicaSet")
		f.edit(ctx, func(s *spec) { s.Config = &config{"log.retention.ms": "-1"} })
		eventuallyApplied(ctx, t)
		Eventually(f.topicConfig).WithArguments("orders", "retention.ms").Should(BeEmpty())
	}, Entry("with Partitions", hwv1alpha1.PartitionObjectsAll), Entry("without", hwv1alpha1.PartitionObjectsNone))

	It("in a ReplicaSet is held through a replacement, a restart of the operator and an adoption", core, func(ctx SpecContext) {
		former := f.start(ctx, withFields(`networkPolicy: {}, authorization: {}, defaults: {flush: Always}, config: {log.retention.hours: 720},
			listeners: [{name: scram, port: 9092, tls: false, authentication: [ScramSHA512], networkPolicyPeers: [{podSelector: {}}]}]`))
		shortest := f.set(nil)
		policy := func() networkingv1.NetworkPolicySpec {
			var stored networkingv1.NetworkPolicy
			Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &stored)).To(Succeed())
			return stored.Spec
		}
		command, rules := f.pods(ctx)["logs-0"].Spec.Containers[0].Command, policy()
		expectHeld := func() {
			GinkgoHelper()
			Expect(f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, yes, hwv1alpha1.ReasonActionRequired).Message).
				To(HavePrefix("OmissionHeld: spec.defaults.flush was Always and stays in force; restore it, or write "))
			f.settle(ctx)
			Expect(f.getSet(ctx).Status.Guarded.Held).To(Equal([]string{
				"spec.defaults.flush", "spec.config[log.retention.ms]", "spec.authorization", "spec.networkPolicy", "spec.listeners",
			}))
			Expect(f.pods(ctx)["logs-0"].Spec.Containers[0].Command).To(Equal(command))
			Expect(policy()).To(Equal(rules))
			retention, _ := f.cluster.BrokerConfigs().Get("log.retention.ms")
			Expect(retention).To(Equal("2592000000"))
		}
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { *s = shortest.Spec })
		expectHeld()
		f.restartOperatorSilently(ctx)
		Expect(replaced()).To(BeEmpty())

		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		Expect(api.Delete(ctx, &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "logs-nodes"}})).To(Succeed())
		Expect(api.Create(ctx, shortest)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
		f.ready(ctx)
		f.cluster.Follow(1000, 2)
		expectHeld()

		f.edit(ctx, func(s *spec) { s.NetworkPolicy = &hwv1alpha1.NetworkPolicySpec{Enabled: new(false)} })
		Eventually(api.Get).WithArguments(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &networkingv1.NetworkPolicy{}).
			Should(MatchError(apierrors.IsNotFound, "IsNotFound"))
	})

	It("in a ReplicaSet returns to its default after an adoption, as after an update", func(ctx SpecContext) {
		former := f.start(ctx, withFields(`config: {log.retention.ms: 5000}`))
		committed := func() map[string]string { return maps.Collect(f.cluster.BrokerConfigs().All()) }
		Eventually(committed).Should(HaveKey("log.retention.ms"))
		f.settle(ctx)

		f.deleteSet(ctx)
		f.collectGarbage(ctx)
		Expect(api.Create(ctx, f.set(nil))).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(former)))
		f.ready(ctx)
		f.cluster.Follow(1000, 2)
		Eventually(committed).ShouldNot(HaveKey("log.retention.ms"))
	})

	It("suspends compaction if it is a default cleanup.policy, until a value is chosen", func(ctx SpecContext) {
		const policy, lag = "log.cleanup.policy", "log.cleaner.min.compaction.lag.ms"
		f.start(ctx, withFields(`config: {log.cleanup.policy: compact}`))
		committed := func() map[string]string { return maps.Collect(f.cluster.BrokerConfigs().All()) }
		Eventually(committed).Should(HaveKeyWithValue(policy, "compact"))

		f.edit(ctx, func(s *spec) { s.Config = nil })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonOmissionHeld, "compaction is suspended")
		Eventually(committed).Should(And(HaveKeyWithValue(policy, "compact"), HaveKeyWithValue(lag, "6999999999999999999")))

		f.edit(ctx, func(s *spec) { s.Config = &config{policy: "compact"} })
		Eventually(committed).Should(And(HaveKeyWithValue(policy, "compact"), Not(HaveKey(lag))))
	})
})
