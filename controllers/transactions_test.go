package controllers_test

import (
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
	"github.com/highwater-io/highwater/pkg/release"
)

var _ = Describe("Transactions", func() {
	const limits = "transactions:\n  idExpiration: 48h0m0s\n  maxTimeout: 1h\n"
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	enable := func(s *spec) {
		s.Transactions = &hwv1alpha1.TransactionsSpec{Version: new(int32(2)), MaxTimeout: new(hwv1alpha1.Duration("1h")), IDExpiration: new(hwv1alpha1.Duration("2d"))}
	}
	setLevel := func(level int16) {
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureTransaction, FeatureLevel: level})
	}
	status := func(ctx SpecContext) *hwv1alpha1.TransactionsStatus { return f.getSet(ctx).Status.Transactions }
	beAt := func(version int32) OmegaMatcher {
		return HaveValue(Equal(hwv1alpha1.TransactionsStatus{Enabled: version > 0, Version: version}))
	}
	nodeYAML := func(ctx SpecContext) string {
		var config corev1.ConfigMap
		Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, &config)).To(Succeed())
		return config.Data["node.yaml"]
	}
	startUpgraded := func(ctx SpecContext) {
		f.startRelease(ctx, release.Previous)
		Expect(status(ctx)).To(beAt(0))
	}

	It("are enabled without a restart, and stay so when the field is removed or the cluster hibernates", core, func(ctx SpecContext) {
		startUpgraded(ctx)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, enable)
		Eventually(ctx, status).Should(beAt(2))
		Eventually(ctx, nodeYAML).Should(ContainSubstring(limits))
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetProgressing, metav1.ConditionFalse, hwv1alpha1.ReasonSettled)
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventTransactionVersionChanged)).To(ConsistOf(HavePrefix("transaction.version changed from 0 to 2")))

		f.edit(ctx, func(s *spec) { s.Transactions = nil })
		Eventually(ctx, nodeYAML).ShouldNot(ContainSubstring("transactions"))
		Expect(replaced()).To(BeEmpty())
		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated)
		f.settle(ctx)
		Expect(status(ctx)).To(beAt(2))
		Expect(f.calls("upgrade")).To(Equal([]string{"upgrade transaction.version to 2"}))
	})

	It("wait for a fenced broker, and report a failed request", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.cluster.Fence(2, true)
		f.edit(ctx, enable)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "waiting for nodes 2 to run")
		f.cluster.Refuse(&cluster.RefusedError{Code: kerr.InvalidUpdateVersion, Message: "broker 7 does not support this feature"})
		f.cluster.Fence(2, false)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "is not in force yet: UpdateFeatures: INVALID_UPDATE_VERSION: broker 7 does not support this feature")
		f.cluster.Refuse(nil)
		Eventually(ctx, status).Should(beAt(2))
	})

	It("wait for a rolling update, whose image may be older", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, func(s *spec) { enable(s); newImage(s) })
		f.endProbe(ctx, f.getSet(ctx).Spec.Image, 0)
		f.awaitNewPod(ctx, 1001)
		f.settle(ctx)
		Expect(f.calls("upgrade")).To(BeEmpty())
	})

	It("report limits that have no effect", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, func(s *spec) { enable(s); s.Transactions.Version = nil })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "set spec.transactions.version to 2, or remove them")
	})

	create := func(ctx SpecContext, change func(*spec)) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) { change(&rs.Spec) })
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
	}

	It("return to the level in the spec after a client has lowered it", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, enable)
		Eventually(ctx, status).Should(beAt(2))
		setLevel(0)
		Eventually(f.calls).WithArguments("upgrade").Should(HaveLen(2))
		Eventually(ctx, status).Should(beAt(2))
	})

	It("report when ACLs get host ranges", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
		Eventually(ctx, f.getSet).Should(HaveField("Status.ACLHostRanges", true))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventACLHostRangesChanged)).To(HaveLen(1))
	})

	Context("and queues", func() {
		queues := func(ctx SpecContext) hwv1alpha1.QueuesStatus { return *f.getSet(ctx).Status.Queues }
		set := func(enabled bool) func(*spec) {
			return func(s *spec) { s.Queues = &hwv1alpha1.QueuesSpec{Enabled: enabled} }
		}

		It("of a new cluster wait for all nodes without a warning, and outlast the operator", func(ctx SpecContext) {
			create(ctx, func(*spec) {})
			f.cluster.Commit(&metadata.FeatureLevelRecord{
				Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned),
			})
			f.cluster.Follow(1000, 1)
			f.runs(ctx, release.Current, 1000, 1001, 1002, 0, 1)
			f.ready(ctx)
			f.settle(ctx)
			Expect(queues(ctx)).To(Equal(hwv1alpha1.QueuesStatus{Pending: true}))
			f.restartOperator(ctx)

			f.runs(ctx, release.Current, 2)
			Eventually(ctx, queues).Should(Equal(hwv1alpha1.QueuesStatus{Enabled: true}))
			Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventSpecNotApplied)).To(BeEmpty())
		})

		It("need an opt-in after an upgrade, and can be disabled during a rolling update", func(ctx SpecContext) {
			startUpgraded(ctx)
			f.settle(ctx)
			Expect(queues(ctx)).To(BeZero())
			f.edit(ctx, set(true))
			Eventually(ctx, queues).Should(HaveField("Enabled", true))

			f.edit(ctx, newImage)
			f.endProbe(ctx, f.getSet(ctx).Spec.Image, 0)
			f.awaitNewPod(ctx, 1001)
			f.edit(ctx, set(false))
			Eventually(ctx, queues).Should(BeZero())
			Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventQueuesChanged)).
				To(ConsistOf(HavePrefix("queues are enabled"), HavePrefix("queues are disabled")))
		})
	})
})
