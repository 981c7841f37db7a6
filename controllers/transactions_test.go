package controllers_test

import (
	"errors"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

var _ = Describe("Transactions", func() {
	const limits = "transactions:\n  idExpiration: 48h0m0s\n  maxTimeout: 1h\n"
	var (
		f         *fixture
		supported = []metadata.SupportedFeature{{Name: metadata.FeatureTransaction, MaxSupportedVersion: 2}}
		voters    = []int32{1000, 1001, 1002}
	)
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })
	enable := func(s *spec) {
		s.Transactions = &hwv1alpha1.TransactionsSpec{Version: new(int32(2)), MaxTimeout: new(hwv1alpha1.Duration("1h")), IDExpiration: new(hwv1alpha1.Duration("2d"))}
	}
	setLevel := func(level int16) {
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureTransaction, FeatureLevel: level})
	}
	// runs sets what a node supports. The operator queries a voter again only for another container or spec.
	runs := func(ctx SpecContext, features []metadata.SupportedFeature, ids ...int32) {
		for _, id := range ids {
			port := specs.PortController
			if id < 1000 {
				port = specs.PortInternal
				f.cluster.Commit(&metadata.RegisterBrokerRecord{
					BrokerID: ident.NodeID(id), BrokerEpoch: 1000, Features: features, LogDirs: []ident.UUID{directoryOf(f.claim(ctx, id))},
				})
			}
			f.cluster.SetSupportedFeatures(fmt.Sprintf("%s:%d", specs.Host(f.getSet(ctx), id), port), features...)
		}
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
	// startUpgraded starts a cluster at level 0 whose nodes all support level 2.
	startUpgraded := func(ctx SpecContext) {
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
		f.start(ctx, nil)
		runs(ctx, supported, append([]int32{0, 1, 2}, voters...)...)
		Expect(status(ctx)).To(beAt(0))
	}

	It("are enabled without a restart, and stay so when the field is removed or the cluster hibernates", func(ctx SpecContext) {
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

	DescribeTable("wait for a node of an earlier release, which must still be able to start", func(ctx SpecContext, id int32) {
		startUpgraded(ctx)
		runs(ctx, nil, id)
		f.edit(ctx, enable)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, fmt.Sprintf("nodes %d run a release that does not support it; upgrade spec.image", id))
		Expect(f.calls("upgrade")).To(BeEmpty())
		Expect(nodeYAML(ctx)).NotTo(ContainSubstring("transactions"))

		runs(ctx, supported, id)
		f.podStatus(ctx, f.pods(ctx)[podName(id)], corev1.PodStatus{
			Phase: running.Phase, Conditions: running.Conditions, ContainerStatuses: []corev1.ContainerStatus{{Name: specs.ContainerName, Ready: true, RestartCount: 1}},
		})
		Eventually(ctx, status).Should(beAt(2))
	}, Entry("a broker", int32(1)), Entry("a voter", int32(1002)))

	It("wait for a fenced broker, and report a failed request", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.cluster.Fence(2, true)
		f.edit(ctx, enable)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "waiting for nodes 2 to run")
		f.cluster.Refuse(errors.New("broker 7 does not support this feature"))
		f.cluster.Fence(2, false)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "0 is still in force: broker 7 does not support this feature")
		f.cluster.Refuse(nil)
		Eventually(ctx, status).Should(beAt(2))
	})

	It("wait for a rolling update, whose image may be older", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, func(s *spec) { enable(s); newImage(s) })
		f.awaitNewPod(ctx, 1001)
		f.settle(ctx)
		Expect(f.calls("upgrade")).To(BeEmpty())
	})

	It("report limits that have no effect", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, func(s *spec) { enable(s); s.Transactions.Version = nil })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, "set spec.transactions.version to 2, or remove them")
		Expect(nodeYAML(ctx)).NotTo(ContainSubstring("transactions"))
	})

	It("are limited from the start in a new cluster", func(ctx SpecContext) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) { enable(&rs.Spec) })
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(rs))
		Expect(nodeYAML(ctx)).To(ContainSubstring(limits))
	})

	It("return to the level in the spec after a client has lowered it", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, enable)
		Eventually(ctx, status).Should(beAt(2))
		setLevel(0)
		Eventually(f.calls).WithArguments("upgrade").Should(HaveLen(2))
		Eventually(ctx, status).Should(beAt(2))
	})

	It("stall a rollback at the first voter, before any broker stops", func(ctx SpecContext) {
		startUpgraded(ctx)
		setLevel(2)
		Eventually(ctx, status).Should(beAt(2))
		f.settle(ctx)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, newImage)
		f.awaitNewPod(ctx, 1001)
		runs(ctx, nil, 1001)
		f.startPod(ctx, 1001)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-1001 runs a release that does not support the cluster's transaction.version 2")
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-1001"))

		f.edit(ctx, func(s *spec) { s.Image = "" })
		f.awaitNewPod(ctx, 1001)
		runs(ctx, supported, 1001)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1001}))
	})

	It("stall a rollback at a broker that cannot register", func(ctx SpecContext) {
		startUpgraded(ctx)
		setLevel(2)
		f.edit(ctx, brokersOnly)
		pod := f.awaitNewPod(ctx, 0)
		runs(ctx, nil, 0)
		f.podStatus(ctx, pod, corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{
			Name: specs.ContainerName, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
		}}})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-0 runs a release that does not support")
	})
})
