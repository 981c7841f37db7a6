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
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

var _ = Describe("Transactions", func() {
	const limits = "transactions:\n  idExpiration: 48h0m0s\n  maxTimeout: 1h\n"
	var (
		f         *fixture
		supported = []metadata.SupportedFeature{{Name: metadata.FeatureTransaction, MaxSupportedVersion: 2}}
		nodes     = []int32{0, 1, 2, 1000, 1001, 1002}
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
			if id >= 1000 {
				f.cluster.SetSupportedFeatures(fmt.Sprintf("%s:%d", specs.Host(f.getSet(ctx), id), specs.PortController), features...)
				continue
			}
			f.cluster.Commit(&metadata.RegisterBrokerRecord{
				BrokerID: ident.NodeID(id), BrokerEpoch: 1000, Features: features, LogDirs: []ident.UUID{directoryOf(f.claim(ctx, id))},
			})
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
	// startWith starts a cluster at level 0, in which only the given nodes report features.
	startWith := func(ctx SpecContext, features []metadata.SupportedFeature, ids ...int32) {
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
		f.start(ctx, nil)
		runs(ctx, features, ids...)
		Expect(status(ctx)).To(beAt(0))
	}
	startUpgraded := func(ctx SpecContext) { startWith(ctx, supported, nodes...) }
	importFromKafka := func() {
		f.cluster.Commit(&metadata.TopicRecord{Name: coordinatortopic.Transactions, TopicID: ident.UUID{7}})
	}
	awaitEnabled := func(ctx SpecContext) {
		Eventually(ctx, status).Should(HaveField("Enabled", true))
		f.settle(ctx)
	}
	restarted := corev1.PodStatus{
		Phase: running.Phase, Conditions: running.Conditions, ContainerStatuses: []corev1.ContainerStatus{{Name: specs.ContainerName, Ready: true, RestartCount: 1}},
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

	DescribeTable("wait for a node of an earlier release, which must still be able to start", func(ctx SpecContext, id int32) {
		startUpgraded(ctx)
		runs(ctx, nil, id)
		f.edit(ctx, enable)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonSpecNotApplied, fmt.Sprintf("nodes %d run a release that does not support it; upgrade spec.image", id))
		Expect(f.calls("upgrade")).To(BeEmpty())
		Expect(nodeYAML(ctx)).NotTo(ContainSubstring("transactions"))

		runs(ctx, supported, id)
		f.podStatus(ctx, f.pods(ctx)[podName(id)], restarted)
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

	create := func(ctx SpecContext, change func(*spec)) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) { change(&rs.Spec) })
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(rs))
	}

	It("are limited from the start in a new cluster, until its level turns out to be 0", func(ctx SpecContext) {
		create(ctx, func(s *spec) { enable(s); s.Transactions.Version = nil })
		Expect(nodeYAML(ctx)).To(ContainSubstring(limits))
		f.ready(ctx)
		f.register(ctx, f.getSet(ctx))
		f.settle(ctx)
		Expect(status(ctx)).To(BeNil(), "the metadata has no feature levels yet")
		Expect(nodeYAML(ctx)).To(ContainSubstring(limits))

		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureMetadataVersion, FeatureLevel: int16(metadata.Pinned)})
		Eventually(ctx, nodeYAML).ShouldNot(ContainSubstring("transactions"))
	})

	It("are not limited while the level is unknown, if the nodes have started without limits", func(ctx SpecContext) {
		create(ctx, func(*spec) {})
		f.edit(ctx, enable)
		f.settle(ctx)
		Expect(nodeYAML(ctx)).NotTo(ContainSubstring("transactions"))
	})

	DescribeTable("explain the crash of a new cluster only if it rejects its configuration", func(ctx SpecContext, exitCode int32, remedy string) {
		create(ctx, enable)
		f.podStatus(ctx, f.pods(ctx)["logs-1000"], corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{
			Name: specs.ContainerName, RestartCount: 3, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: exitCode}},
		}}})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonPodStalled, remedy)
		f.edit(ctx, func(s *spec) { s.Transactions = nil })
		Eventually(ctx, nodeYAML).ShouldNot(ContainSubstring("transactions"))
	},
		Entry("an earlier release", int32(2), "set spec.image to a release with transactions, or remove spec.transactions"),
		Entry("another failure", int32(1), "correct or revert the spec"))

	It("return to the level in the spec after a client has lowered it", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.edit(ctx, enable)
		Eventually(ctx, status).Should(beAt(2))
		setLevel(0)
		Eventually(f.calls).WithArguments("upgrade").Should(HaveLen(2))
		Eventually(ctx, status).Should(beAt(2))
	})

	DescribeTable("stall a rollback at the first voter, before any broker stops", func(ctx SpecContext, enableInCluster func()) {
		startUpgraded(ctx)
		enableInCluster()
		awaitEnabled(ctx)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, newImage)
		f.awaitNewPod(ctx, 1001)
		runs(ctx, nil, 1001)
		f.startPod(ctx, 1001)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-1001 runs a release that does not support the cluster's transactions")
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-1001"))

		f.edit(ctx, func(s *spec) { s.Image = "" })
		f.awaitNewPod(ctx, 1001)
		runs(ctx, supported, 1001)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1001}))
	}, Entry("at level 2", func() { setLevel(2) }), Entry("at level 0 with Kafka's state topic", importFromKafka))

	It("do not suffice for a rollback once ACLs have host ranges", func(ctx SpecContext) {
		startUpgraded(ctx)
		f.cluster.Commit(&metadata.FeatureLevelRecord{Name: metadata.FeatureACL, FeatureLevel: 1})
		Eventually(ctx, f.getSet).Should(HaveField("Status.ACLHostRanges", true))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventACLHostRangesChanged)).To(HaveLen(1))
		f.edit(ctx, newImage)
		f.awaitNewPod(ctx, 1001)
		f.startPod(ctx, 1001)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-1001 runs a release that ignores ACLs for CIDR ranges")
	})

	Context("and queues", func() {
		latest := append([]metadata.SupportedFeature{{Name: share.Feature, MaxSupportedVersion: 1}}, supported...)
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
			runs(ctx, latest, 1000, 1001, 1002, 0, 1)
			f.ready(ctx)
			f.settle(ctx)
			Expect(queues(ctx)).To(Equal(hwv1alpha1.QueuesStatus{Pending: true}))
			f.restartOperator(ctx)

			runs(ctx, latest, 2)
			Eventually(ctx, queues).Should(Equal(hwv1alpha1.QueuesStatus{Enabled: true}))
			Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventSpecNotApplied)).To(BeEmpty())
		})

		It("need an opt-in after an upgrade, and stall a rollback until they are disabled", func(ctx SpecContext) {
			startWith(ctx, latest, nodes...)
			f.settle(ctx)
			Expect(queues(ctx)).To(BeZero())
			f.edit(ctx, set(true))
			Eventually(ctx, queues).Should(HaveField("Enabled", true))

			f.edit(ctx, newImage)
			f.awaitNewPod(ctx, 1001)
			runs(ctx, supported, 1001)
			f.startPod(ctx, 1001)
			f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "set spec.queues.enabled to false")
			f.edit(ctx, set(false))
			f.awaitNewPod(ctx, 1002)
			Eventually(ctx, queues).Should(BeZero())
			Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventQueuesChanged)).
				To(ConsistOf(HavePrefix("queues are enabled"), HavePrefix("queues are disabled")))
		})
	})

	It("block a rolling update until the updated voter reports its release", func(ctx SpecContext) {
		startWith(ctx, supported, 0, 1, 2)
		setLevel(2)
		awaitEnabled(ctx)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, newImage)
		f.startPod(ctx, 1001)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollBlocked, "pod logs-1001 has not reported whether its release supports")
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-1001"))

		runs(ctx, supported, 1001)
		f.podStatus(ctx, f.pods(ctx)["logs-1001"], restarted)
		f.startPod(ctx, 1002)
		f.awaitNewPod(ctx, 0) // Voter 1002 does not respond either, but has the image of 1001.
	})

	It("from Kafka do not stall a cluster whose brokers have never supported them", func(ctx SpecContext) {
		startWith(ctx, nil, 1000, 1001, 1002)
		importFromKafka()
		awaitEnabled(ctx)
		f.edit(ctx, newImage)
		Expect(f.finishRoll(ctx)).To(HaveLen(len(nodes)))
	})
})
