package controllers_test

import (
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

type spec = hwv1alpha1.ReplicaSetSpec

func newImage(s *spec) { s.Image = "example.com/new:1" }

// brokersOnly makes a change that does not affect dedicated voters.
func brokersOnly(s *spec) { s.Defaults = &hwv1alpha1.Defaults{Flush: ptr(hwv1alpha1.FlushAlways)} }

func (f *fixture) budget(ctx SpecContext) *policyv1.PodDisruptionBudget {
	GinkgoHelper()
	budget := &policyv1.PodDisruptionBudget{}
	Expect(api.Get(ctx, client.ObjectKey{Namespace: f.namespace, Name: "logs-nodes"}, budget)).To(Succeed())
	return budget
}

var _ = Describe("A rolling update", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })

	It("replaces one pod at a time, the quorum leader last", core, func(ctx SpecContext) {
		f.start(ctx, nil)
		first := f.pods(ctx)["logs-1001"]
		f.edit(ctx, newImage)
		f.awaitNewPod(ctx, 1001)
		Expect(f.getSet(ctx).Status.Disruptions).To(ConsistOf(And(HaveField("PodUID", string(first.UID)), HaveField("Reason", hwv1alpha1.DisruptionUpdate))))
		Expect(minAvailable(ctx, f)()).To(Equal(6))
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonPodsOutdated, "nodes 0, 1, 2, 1000, 1002 run an older revision of the spec; waiting for pod logs-1001")
		Expect(f.getSet(ctx).Status.Progress).To(Equal("Updating 0/6"))

		Expect(f.finishRoll(ctx)).To(Equal([]int32{1001, 1002, 0, 1, 2, 1000}))
		Expect(f.pods(ctx)).To(HaveEach(HaveField("Spec.Containers", ConsistOf(HaveField("Image", "example.com/new:1")))))
		Expect(f.getSet(ctx).Status).To(And(HaveField("Rollout", BeNil()), HaveField("Disruptions", BeEmpty())))
		for reason, n := range map[string]int{hwv1alpha1.EventRollStarted: 1, hwv1alpha1.EventNodeStopping: 6, hwv1alpha1.EventRollCompleted: 1} {
			Expect(f.events(ctx, kindSet, "logs", reason)).To(HaveLen(n), reason)
		}
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
	})

	It("waits for the ISR across an operator restart, and restores the preferred leader", func(ctx SpecContext) {
		f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, brokersOnly)
		f.awaitNewPod(ctx, 0)
		f.settle(ctx)
		stopped, _ := f.cluster.Image().Broker(0)
		f.cluster.Commit(&metadata.BrokerRegistrationChangeRecord{BrokerEpoch: stopped.Epoch, InControlledShutdown: metadata.ControlledShutdown})
		f.cluster.ISR("orders", 0, 1, 1, 2)
		f.settle(ctx)
		f.startPod(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonPodsOutdated, "waiting for broker 0 to rejoin the ISR of partition orders-0")
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionFalse, hwv1alpha1.ReasonNodeShuttingDown)
		Expect(f.getPartition(ctx, "orders").Status.Replicas).To(HaveEach(HaveField("Exits", BeEmpty())), "a planned restart is not flapping")
		f.restartOperator(ctx)
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-0"))

		f.cluster.Join("orders", 0, 0)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1, 2}))
		Expect(f.calls("elect")).To(Equal([]string{"elect preferred orders-0"}))
	})

	It("names the partition that blocks it", func(ctx SpecContext) {
		f.start(ctx, nil)
		f.topic("a", []int32{0, 1, 2})
		f.topic("b", []int32{0, 1, 2})
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 0, 1)
		f.cluster.ISR("b", 0, metadata.NoLeaderChange, 0, 2)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, brokersOnly)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollBlocked, "cannot restart node 0 yet: partition a-0 would have 1 in-sync replicas and needs 2")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
	})

	It("does not act on metadata that lags behind the quorum leader", func(ctx SpecContext) {
		f.start(ctx, nil)
		f.topic("a", []int32{0, 1, 2})
		catchUp := f.cluster.Lag()
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 0, 1)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, brokersOnly)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollBlocked, "no current metadata")
		catchUp()
		Eventually(replaced).Should(ConsistOf("logs-2"))
	})

	It("waits for an eviction that the API server has granted", func(ctx SpecContext) {
		f.start(ctx, nil)
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
		setDisrupted := func(pods map[string]metav1.Time) {
			budget := f.budget(ctx)
			changed := budget.DeepCopy()
			changed.Status.DisruptedPods = pods
			Expect(api.Status().Patch(ctx, changed, client.MergeFrom(budget))).To(Succeed())
		}
		setDisrupted(map[string]metav1.Time{"logs-2": metav1.Now()})
		replaced := f.replacedSince(ctx)
		f.edit(ctx, brokersOnly)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonPodsOutdated, "restarting nodes 0")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		setDisrupted(nil)
		Eventually(replaced).Should(ConsistOf("logs-0"))
	})

	It("stops at a bad image, and a revert repairs that pod alone", func(ctx SpecContext) {
		f.start(ctx, nil)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, newImage)
		bad := f.awaitNewPod(ctx, 1001)
		f.podStatus(ctx, bad, corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable},
		}})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonPodsOutdated, "waiting for pod logs-1001 to become ready (Unschedulable)")
		f.podStatus(ctx, bad, corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{
			Name: specs.ContainerName, RestartCount: 3, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}},
		}}})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollStalled, "pod logs-1001 does not start with the current spec (CrashLoopBackOff)")
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-1001"))
		f.edit(ctx, func(s *spec) { s.Image = "" })
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1001}))
	})

	It("replaces pods that never started, without a quorum", func(ctx SpecContext) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Pods = &hwv1alpha1.PodsSpec{NodeSelector: map[string]hwv1alpha1.LabelText{"pool": "typo"}}
		})
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		f.edit(ctx, func(s *spec) { s.Pods = nil })
		Eventually(func() map[string]corev1.Pod { return f.pods(ctx) }).Should(And(HaveLen(6), HaveEach(HaveField("Spec.NodeSelector", BeEmpty()))))
	})

	It("repairs a new ReplicaSet that has stalled on its image", func(ctx SpecContext) {
		rs := f.set(func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Image = "registry.example/Typo" })
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		f.podStatus(ctx, f.pods(ctx)["logs-1000"], corev1.PodStatus{Phase: corev1.PodPending, ContainerStatuses: []corev1.ContainerStatus{{
			Name: specs.ContainerName, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "InvalidImageName"}},
		}}})
		stalled := f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
		Expect(stalled.Message).To(HavePrefix("PodStalled: pod logs-1000 does not start with the current spec (InvalidImageName)"))
		f.edit(ctx, func(s *spec) { s.Image = "" })
		Eventually(func() map[string]corev1.Pod { return f.pods(ctx) }).Should(HaveKeyWithValue("logs-1000", HaveField("Status.ContainerStatuses", BeEmpty())))
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionFalse, hwv1alpha1.ReasonNotStalled)
	})

	It("leaves running pods alone if their replacement would be rejected", func(ctx SpecContext) {
		f.start(ctx, nil)
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) {
			s.Resources = &hwv1alpha1.Resources{
				Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2")},
				Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("1")},
			}
		})
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonResourceRejected, "correct spec.resources.requests")
		Eventually(minAvailable(ctx, f)).Should(Equal(6), "an evicted pod could not be recreated")
		f.edit(ctx, func(s *spec) { s.Resources, s.Pods = nil, &hwv1alpha1.PodsSpec{PriorityClassName: "missing"} })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonResourceRejected, "correct spec.pods.priorityClassName")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
	})

	It("warns and proceeds where no loss can be tolerated", func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Replicas, rs.Spec.Quorum.Voters = 2, 1 })
		f.topic("a", []int32{0, 1})
		Eventually(minAvailable(ctx, f)).Should(Equal(2), "drains can finish")
		f.edit(ctx, newImage)
		Expect(f.finishRoll(ctx)).To(Equal([]int32{0, 1, 1000}))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventOutageExpected)).To(ConsistOf(
			ContainSubstring("node 0 is down, writes with acks=all to partition a-0 stop"), ContainSubstring("node 1 is down"), ContainSubstring("no other voter")))
	})

	It("follows each new restartedAt unless paused, and ignores its removal", func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Quorum.Mode = hwv1alpha1.QuorumCombined })
		replaced := f.replacedSince(ctx)
		f.edit(ctx, func(s *spec) { s.Paused, s.RestartedAt = true, ptr(metav1.Unix(1, 0)) })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonRollPaused, "the restart of nodes 0, 1, 2")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
		f.edit(ctx, func(s *spec) { s.Paused = false })
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1, 2, 0}))
		f.edit(ctx, func(s *spec) { s.RestartedAt = nil })
		Expect(f.finishRoll(ctx)).To(BeEmpty())
	})

	It("waits for minReadySeconds", func(ctx SpecContext) {
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.UpdateStrategy = &hwv1alpha1.UpdateStrategy{MinReadySeconds: ptr(int32(3600))}
		})
		replaced := f.replacedSince(ctx)
		f.edit(ctx, brokersOnly)
		fresh := *running.DeepCopy()
		fresh.Conditions[0].LastTransitionTime = metav1.Now()
		f.podStatus(ctx, f.awaitNewPod(ctx, 0), fresh)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonPodsOutdated, "waiting for pod logs-0 to be ready for 1h0m0s")
		f.settle(ctx)
		Expect(replaced()).To(ConsistOf("logs-0"))

		By("restarting the same node again for a newer spec")
		replaced = f.replacedSince(ctx)
		f.edit(ctx, newImage)
		Eventually(replaced).Should(ConsistOf("logs-0"))
	})
})

var _ = Describe("The disruption budget", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, nil)
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
	})

	It("follows the gate rather than readiness", core, func(ctx SpecContext) {
		f.cluster.MakeTopic(cluster.NewTopic{Name: "lax", Assignments: [][]int32{{0, 1, 2}}, Configs: map[string]string{"min.insync.replicas": "1"}})
		f.cluster.ISR("lax", 0, metadata.NoLeaderChange, 0, 1)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetPartitionsInSync, metav1.ConditionFalse, hwv1alpha1.ReasonUnderReplicated)
		Expect(minAvailable(ctx, f)()).To(Equal(5))
		f.cluster.ISR("lax", 0, metadata.NoLeaderChange, 0)
		Eventually(minAvailable(ctx, f)).Should(Equal(6))
	})

	It("protects unready pods while the quorum has no leader", func(ctx SpecContext) {
		Expect(f.budget(ctx).Spec.UnhealthyPodEvictionPolicy).To(HaveValue(Equal(policyv1.AlwaysAllow)))
		f.cluster.Lose(cluster.NoLeader, time.Now())
		Eventually(minAvailable(ctx, f)).Should(Equal(6))
		Expect(f.budget(ctx).Spec.UnhealthyPodEvictionPolicy).To(HaveValue(Equal(policyv1.IfHealthyBudget)))
	})

	It("selects its own pods and no pod with copied names", func(ctx SpecContext) {
		selector := labels.SelectorFromSet(f.budget(ctx).Spec.Selector.MatchLabels)
		for name, pod := range f.pods(ctx) {
			Expect(selector.Matches(labels.Set(pod.Labels))).To(BeTrue(), name)
		}
		Expect(selector.Matches(labels.Set(specs.AllNodesSelector(f.getSet(ctx))))).To(BeFalse())
	})

	It("stays closed after an eviction until the broker is back in its ISRs", func(ctx SpecContext) {
		f.cluster.MakeTopic(cluster.NewTopic{Name: "lax", Assignments: [][]int32{{0, 1, 2}}})
		pod := f.pods(ctx)["logs-0"]
		change(ctx, &pod, func(p *corev1.Pod) { p.Finalizers = []string{"example.com/terminating"} })
		f.removePod(ctx, "logs-0")
		Eventually(func() []hwv1alpha1.Disruption { return f.getSet(ctx).Status.Disruptions }).Should(ConsistOf(HaveField("Reason", hwv1alpha1.DisruptionPodDeleted)))
		f.cluster.ISR("lax", 0, 1, 1, 2)
		change(ctx, &pod, func(p *corev1.Pod) { p.Finalizers = nil })
		f.startPod(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonNodesRejoining, "rejoin the ISR of partition lax-0")
		Expect(minAvailable(ctx, f)()).To(Equal(6))
		f.cluster.Join("lax", 0, 0)
		Eventually(minAvailable(ctx, f)).Should(Equal(5))
		Expect(f.calls("elect")).To(Equal([]string{"elect preferred lax-0"}))
	})
})

var _ = Describe("Hibernation", func() {
	It("stops brokers before voters, keeps the PVCs and wakes all nodes at once", core, func(ctx SpecContext) {
		f := newFixture(ctx)
		rs := f.start(ctx, nil)
		Expect(api.Create(ctx, f.partition("orders", nil))).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		slow, claim := f.pods(ctx)["logs-1"], f.claim(ctx, 1)
		change(ctx, &slow, func(p *corev1.Pod) { p.Finalizers = []string{"example.com/terminating"} })
		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonHibernating, "stopping nodes 1, 1000, 1001, 1002")
		f.settle(ctx)
		Expect(f.pods(ctx)).To(HaveLen(4))
		change(ctx, &slow, func(p *corev1.Pod) { p.Finalizers = nil })
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonHibernated)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionUnknown, hwv1alpha1.ReasonMetadataUnavailable)
		Expect(f.pods(ctx)).To(BeEmpty())
		Expect(f.cluster.Connections()).To(BeZero())
		f.silent(ctx, func() {})

		f.edit(ctx, func(s *spec) { s.Hibernate = false })
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		f.ready(ctx)
		f.cluster.Follow(1000, 2)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionTrue, hwv1alpha1.ReasonAllServing)
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionReady, metav1.ConditionTrue, hwv1alpha1.ReasonLeaderElected)
		Expect(f.claim(ctx, 1).UID).To(Equal(claim.UID))
	})
})
