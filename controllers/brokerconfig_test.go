package controllers_test

import (
	"maps"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = Describe("Broker configs", func() {
	type (
		config = map[string]hwv1alpha1.ConfigValue
		stored = map[string]string
	)
	const retention = "log.retention.ms"
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	committed := func() stored { return maps.Collect(f.cluster.BrokerConfigs().All()) }
	byTool := func(broker, name string, value *string) {
		f.cluster.Commit(&metadata.ConfigRecord{ResourceType: metadata.ResourceBroker, ResourceName: broker, Name: name, Value: value})
	}
	startWith := func(ctx SpecContext, c config) { f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Config = &c }) }
	edit := func(ctx SpecContext, c config) {
		f.edit(ctx, func(s *spec) { s.Config = &c })
		f.settle(ctx)
	}
	settles := func(ctx SpecContext) {
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
	}
	status := func(ctx SpecContext) *hwv1alpha1.ConfigStatus { return f.getSet(ctx).Status.Config }
	nodeYAML := func(ctx SpecContext) string {
		var nodes corev1.ConfigMap
		Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &nodes)).To(Succeed())
		return nodes.Data["node.yaml"]
	}

	It("follow the spec without a restart, and leave those of tools alone", core, func(ctx SpecContext) {
		byTool("", "log.retention.bytes", new("5000000"))
		f.start(ctx, nil)
		Expect(status(ctx)).To(BeNil())
		replaced := f.replacedSince(ctx)
		edit(ctx, config{"log.retention.hours": "720", "offsets.retention.minutes": "60", "num.partitions": "6", "num.io.threads": "8"})
		settles(ctx)
		Expect(committed()).To(Equal(stored{"log.retention.bytes": "5000000", retention: "2592000000", "offsets.retention.minutes": "60"}))
		Expect(nodeYAML(ctx)).To(ContainSubstring("partitions: 6"))
		Expect(status(ctx)).To(HaveValue(Equal(hwv1alpha1.ConfigStatus{
			AppliedGeneration: 2, ManagedKeys: []string{retention, "offsets.retention.minutes"}, WithoutEffect: []string{"num.io.threads"},
		})))

		By("reverting drift, also after a restart of the operator")
		f.restartOperator(ctx)
		byTool("", retention, nil)
		byTool("0", "num.network.threads", new("4"))
		Eventually(committed).Should(HaveKeyWithValue(retention, "2592000000"))
		f.settle(ctx)
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventDriftReverted)).To(ConsistOf(ContainSubstring(`log.retention.ms from the default to "2592000000"`)))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventConfigWithoutEffect)).To(ConsistOf(HavePrefix("ignoring num.io.threads:"), HavePrefix("ignoring num.network.threads:")))

		By("reporting the override of one broker")
		byTool("1", retention, new("-1"))
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "brokers 1 have their own log.retention.ms")

		By("resetting only what the spec had, and a longer retention only after a confirmation")
		edit(ctx, nil)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonOmissionHeld, "spec.config[log.retention.ms] was 2592000000 and stays in force")
		Eventually(committed).Should(Equal(stored{"log.retention.bytes": "5000000", retention: "2592000000"}))
		edit(ctx, config{"log.retention.hours": "168"})
		Eventually(committed).Should(HaveKeyWithValue(retention, "604800000"))
		edit(ctx, nil)
		settles(ctx)
		Expect(committed()).To(Equal(stored{"log.retention.bytes": "5000000"}))
		Expect(status(ctx).ManagedKeys).To(BeEmpty())
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventConfigChanged)).To(HaveLen(4))
		Expect(replaced()).To(BeEmpty())
	})

	It("have the zones of clients only from the spec, without a restart", func(ctx SpecContext) {
		const zones = "highwater.client.zones"
		byTool("", zones, new("192.168.0.0/16=elsewhere"))
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Rack = &hwv1alpha1.RackSpec{TopologyKey: corev1.LabelTopologyZone}
		})
		Eventually(committed).ShouldNot(HaveKey(zones))
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { s.Rack.ClientZones = &[]hwv1alpha1.ClientZone{{CIDR: "10.0.0.0/8", Zone: "a"}} })
		Eventually(committed).Should(HaveKeyWithValue(zones, "10.0.0.0/8=a"))
		f.edit(ctx, func(s *spec) { s.Rack.ClientZones = nil })
		Eventually(committed).ShouldNot(HaveKey(zones))
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
	})

	It("change nothing while one of them is invalid", func(ctx SpecContext) {
		byTool("", "min.insync.replicas", new("1"))
		startWith(ctx, config{"log.retention.hours": "-1", "min.insync.replicas": "2", "replica.lag.time.max.ms": "10000"})
		replaced, before := f.replacedSince(ctx), nodeYAML(ctx)
		Expect(before).To(ContainSubstring("replicaLagTimeMax: 10s"))
		edit(ctx, config{"log.retention.hour": "-1", "message.max.bytes": "5"})
		Expect(f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired).Message).
			To(HavePrefix(`InvalidSpec: spec.config: unknown broker config "log.retention.hour"`))
		f.restartOperator(ctx)
		Expect(committed()).To(Equal(stored{retention: "-1", "min.insync.replicas": "2"}))
		Expect(nodeYAML(ctx)).To(Equal(before))
		Expect(status(ctx).ManagedKeys).To(ConsistOf(retention))
		Expect(replaced()).To(BeEmpty())

		f.edit(ctx, func(s *spec) {
			s.Config = &config{retention: "-1"}
			s.Defaults = &hwv1alpha1.Defaults{MinInSyncReplicas: new(int32(2)), ReplicaLagTimeMax: new(hwv1alpha1.Duration("10s"))}
		})
		settles(ctx)
		Expect(replaced()).To(BeEmpty())
	})

	It("keep a new cluster from starting while they are invalid", func(ctx SpecContext) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Config = &config{"log.retention.hours": "30d"} })
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonInvalidSpec, "log.retention.hours: must be a whole number")
		f.settle(ctx)
		Expect(f.pods(ctx)).To(BeEmpty())
		edit(ctx, config{"log.retention.hours": "720"})
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
	})

	It("stay managed through a rejection and a hibernation", func(ctx SpecContext) {
		startWith(ctx, config{retention: "1000"})
		f.cluster.Refuse(&cluster.RefusedError{Code: kerr.InvalidRequest, Message: "cannot be altered dynamically"})
		edit(ctx, config{"offsets.retention.minutes": "60"})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "upgrade spec.image")
		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated)
		f.settle(ctx)
		Expect(committed()).To(Equal(stored{retention: "1000"}))
		Expect(status(ctx).ManagedKeys).To(ConsistOf(retention, "offsets.retention.minutes"))
	})
})
