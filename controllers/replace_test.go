package controllers_test

import (
	"context"
	"errors"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (f *fixture) annotate(ctx context.Context, key, value string) {
	GinkgoHelper()
	change(ctx, f.getSet(ctx), func(rs *hwv1alpha1.ReplicaSet) { metav1.SetMetaDataAnnotation(&rs.ObjectMeta, key, value) })
}

// loseVolume removes a node's PVC and pod.
func (f *fixture) loseVolume(ctx context.Context, id int32) {
	GinkgoHelper()
	release := f.deleteClaim(ctx, id)
	Eventually(func() []string { return f.events(ctx, kindSet, "logs", hwv1alpha1.EventVolumeTerminating) }).
		Should(ContainElement(ContainSubstring("PVC data-" + podName(id) + " is being deleted")))
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: podName(id), Namespace: f.namespace}}
	Expect(client.IgnoreNotFound(api.Delete(ctx, pod, client.GracePeriodSeconds(0)))).To(Succeed()) // The operator can be faster.
	release()
}

func (f *fixture) eventuallyVolumeLost(ctx context.Context, text string) {
	GinkgoHelper()
	Eventually(func() string {
		return f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeLost).Message
	}).Should(ContainSubstring(text))
}

var _ = Describe("Deleting a PVC", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) {
		f = newFixture(ctx)
		f.start(ctx, nil)
	})

	It("gives the broker an empty volume once it can be stopped", core, func(ctx SpecContext) {
		f.topic("a", []int32{0, 1, 2})
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 0, 1)
		replaced, old := f.replacedSince(ctx), directoryOf(f.claim(ctx, 1))
		release := f.deleteClaim(ctx, 1)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeTerminating, "cannot be stopped yet: partition a-0 would have 1 in-sync replicas")
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())

		f.cluster.Join("a", 0, 2)
		Eventually(replaced).Should(ConsistOf("logs-1"))
		f.settle(ctx)
		Expect(f.pods(ctx)).NotTo(HaveKey("logs-1"))
		release()
		pod := f.awaitNewPod(ctx, 1)
		directory := directoryOf(f.claim(ctx, 1))
		Expect(directory).NotTo(Equal(old))
		Expect(pod.Annotations).To(HaveKeyWithValue(specs.AnnotationFormatPermit, directory.String()))
		Expect(f.finishRoll(ctx)).To(Equal([]int32{1}))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventVolumeReplaced)).To(HaveLen(1))
	})

	It("keeps the pod that has the only copy, also from evictions and hibernation", func(ctx SpecContext) {
		f.topic("a", []int32{1})
		replaced := f.replacedSince(ctx)
		f.deleteClaim(ctx, 1)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeTerminating, "only available in-sync copy of partition a-0")
		f.edit(ctx, func(s *spec) { s.Hibernate = true })
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeTerminating, "only available")
		Expect(minAvailable(ctx, f)()).To(Equal(6))
		Expect(f.budget(ctx).Spec.UnhealthyPodEvictionPolicy).To(HaveValue(Equal(policyv1.IfHealthyBudget)))
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())
	})

	It("cancels a reassignment that would put an only copy on that volume", func(ctx SpecContext) {
		f.topic("a", []int32{2})
		f.edit(ctx, func(s *spec) { s.Replicas = 2 })
		Eventually(f.replicasOf).WithArguments("a", int32(0)).Should(HaveLen(2))
		receiver := f.replicasOf("a", 0)[0]
		f.deleteClaim(ctx, int32(receiver))
		f.eventuallyGone(ctx, podName(int32(receiver)))
		Expect(f.replicasOf("a", 0)).To(And(ContainElement(ident.NodeID(2)), Not(ContainElement(receiver))))
	})

	It("makes a lower replication factor drop that volume's replica", func(ctx SpecContext) {
		orders := f.partition("orders", func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(2)) })
		Expect(api.Create(ctx, orders)).To(Succeed())
		f.eventuallyPartition(ctx, "orders", hwv1alpha1.PartitionInSync, metav1.ConditionTrue, hwv1alpha1.ReasonAllInSync)
		f.edit(ctx, func(s *spec) { s.Paused = true })
		f.deleteClaim(ctx, 0)
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonVolumeTerminating, "data-logs-0")
		change(ctx, orders, func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = ptr(int32(1)) })
		Eventually(f.replicasOf).WithArguments("orders", int32(0)).Should(Equal(nodes(1)))
	})

	It("replaces a lost only copy with explicit consent, after electing a stale replica", func(ctx SpecContext) {
		f.topic("a", []int32{1, 2})
		f.cluster.ISR("a", 0, metadata.NoLeaderChange, 1)
		lost := directoryOf(f.claim(ctx, 1)).String()
		f.loseVolume(ctx, 1)
		f.cluster.ISR("a", 0, ident.NoNode, 1)
		f.cluster.Fence(1, true)
		f.eventuallyVolumeLost(ctx, hwv1alpha1.AnnotationAcceptDataLoss+"="+lost)
		f.annotate(ctx, hwv1alpha1.AnnotationAcceptDataLoss, directoryOf(f.claim(ctx, 2)).String())
		f.settle(ctx)
		Expect(f.pods(ctx)).NotTo(HaveKey("logs-1"))

		f.annotate(ctx, hwv1alpha1.AnnotationAcceptDataLoss, "other, "+lost)
		f.awaitNewPod(ctx, 1)
		Expect(f.calls("elect")).To(Equal([]string{"elect unclean a-0"}))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventVolumeReplaced)).To(ConsistOf(ContainSubstring("records of partition a-0 are lost")))
	})

	It("of most voters starts a new quorum only with explicit consent", core, func(ctx SpecContext) {
		f.cluster.Lose(cluster.NoLeader, time.Now())
		lost := directoryOf(f.claim(ctx, 1001)).String()
		f.loseVolume(ctx, 1001)
		f.eventuallyVolumeLost(ctx, "wait for a quorum leader")
		f.loseVolume(ctx, 1002)
		f.eventuallyVolumeLost(ctx, hwv1alpha1.AnnotationRecoverQuorum+"="+lost)
		Expect(f.pods(ctx)).To(HaveLen(4))

		f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, lost)
		sources := func() []string {
			if pod, found := f.pods(ctx)["logs-1001"]; found {
				return pod.Spec.Containers[0].Command
			}
			return nil
		}
		Eventually(sources).Should(ContainElement(MatchRegexp(`^--recover-quorum-from=logs-0\S+,logs-1\S+,logs-2\S+,logs-1000\.\S+:9095$`)))
		f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, f.getSet(ctx).Status.Nodes[5].DirectoryID)
		f.eventuallyVolumeLost(ctx, "when voter 1001 has recovered the quorum")

		By("not waiting for a node whose PVC is deleted meanwhile")
		f.loseVolume(ctx, 1000)
		Eventually(sources).Should(ContainElement(MatchRegexp(`^--recover-quorum-from=logs-0\S+,logs-1\S+,logs-2[^,]+$`)))

		f.formatted(ctx, 1001)
		f.cluster.SetVoters(f.follower(ctx, 1001, 0))
		f.cluster.Follow(1001, 1<<20)
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(f.getSet(ctx))))
		Expect(f.pods(ctx)["logs-1002"].Spec.Containers[0].Command).NotTo(ContainElement(HavePrefix("--recover")))
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventQuorumRecoveryStarted)).To(HaveLen(1))
	})
})

// supersedeRecovery lets the old majority return while a voter recovers the quorum, and then lose its leader again.
func (f *fixture) supersedeRecovery(ctx context.Context, mode hwv1alpha1.QuorumMode, voter int32) {
	GinkgoHelper()
	restored := voter + 1
	f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Quorum.Mode = mode })
	f.topic("a", []int32{0, 1, 2})
	f.cluster.Lose(cluster.NoLeader, time.Now().Add(-time.Hour))
	lost := directoryOf(f.claim(ctx, voter)).String()
	f.loseVolume(ctx, voter)
	backup := f.backUpAndRemoveClaim(ctx, restored)
	f.removePod(ctx, podName(restored))
	f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, lost)
	f.awaitNewPod(ctx, voter)

	Expect(api.Create(ctx, backup)).To(Succeed())
	f.awaitNewPod(ctx, restored)
	f.cluster.Follow(ident.NodeID(restored), 1<<20)
	f.eventuallyVolumeLost(ctx, "has elected a leader again: delete its new PVC data-"+podName(voter))
	f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)

	By("not starting a second quorum from the recovered metadata, even during an election in the old one")
	f.cluster.Opened(ident.NodeID(voter), directoryOf(f.claim(ctx, voter)))
	f.cluster.Lose(cluster.NoLeader, time.Now())
	f.eventuallySet(ctx, hwv1alpha1.ReplicaSetQuorumAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonNoLeader)
	f.settle(ctx)
	Expect(f.pods(ctx)[podName(voter)].Annotations).To(HaveKey(specs.AnnotationFormatPermit))
	f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)
}

var _ = DescribeTable("A superseded quorum recovery starts over on a new volume", func(ctx SpecContext, mode hwv1alpha1.QuorumMode, voter int32) {
	f := newFixture(ctx)
	f.supersedeRecovery(ctx, mode, voter)
	f.eventuallyVolumeLost(ctx, "back up this PVC, delete it and pod "+podName(voter)+", and start another recovery")
	superseded := directoryOf(f.claim(ctx, voter)).String()
	f.loseVolume(ctx, voter+1)
	Eventually(func() []corev1.Container { return f.pods(ctx)[podName(voter)].Spec.Containers }).Should(ContainElement(HaveField("Command",
		ContainElement(And(HavePrefix("--recover-quorum-from="), Not(ContainSubstring(podName(voter+1)+".")))))))
	f.loseVolume(ctx, voter)
	f.eventuallyVolumeLost(ctx, hwv1alpha1.AnnotationRecoverQuorum+"="+superseded)
	f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, superseded)
	Expect(f.awaitNewPod(ctx, voter).Spec.Containers[0].Command).To(ContainElement(HavePrefix("--recover-quorum-from=")))
	f.formatted(ctx, voter)
}, Entry("in Combined mode", hwv1alpha1.QuorumCombined, int32(0)), Entry("in Dedicated mode", hwv1alpha1.QuorumDedicated, int32(1000)))

var _ = Describe("Recovering a Combined quorum", func() {
	It("needs separate consent to lose the recovering broker's only copies", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Quorum.Mode = hwv1alpha1.QuorumCombined })
		f.topic("a", []int32{0, 1, 2}, []int32{1})
		f.cluster.Lose(cluster.NoLeader, time.Now())
		lost := directoryOf(f.claim(ctx, 1)).String()
		f.loseVolume(ctx, 0)
		f.loseVolume(ctx, 1)
		f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, lost)
		f.eventuallyVolumeLost(ctx, "only in-sync copy of partition a-1:")
		Expect(f.pods(ctx)).To(HaveLen(1))
		f.annotate(ctx, hwv1alpha1.AnnotationAcceptDataLoss, lost)
		f.awaitNewPod(ctx, 1)
	})

	DescribeTable("stalls while the recovering voter has no source, and resumes with a restored PVC", func(ctx SpecContext, voters int32) {
		f := newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Quorum.Mode, rs.Spec.Quorum.Voters = hwv1alpha1.QuorumCombined, voters
		})
		f.topic("a", []int32{0, 1, 2})
		f.cluster.Lose(cluster.NoLeader, time.Now().Add(-time.Hour))
		lost := directoryOf(f.claim(ctx, 0)).String()
		f.loseVolume(ctx, 0)
		f.loseVolume(ctx, 1)
		f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, lost)
		Expect(f.awaitNewPod(ctx, 0).Annotations).To(HaveKey(specs.AnnotationFormatPermit))

		backup := f.backUpAndRemoveClaim(ctx, 2)
		f.removePod(ctx, "logs-2")
		voter := func() corev1.Pod { return f.pods(ctx)["logs-0"] }
		Eventually(voter).Should(HaveField("Annotations", And(Not(BeEmpty()), Not(HaveKey(specs.AnnotationFormatPermit)))))
		f.volumeLost(ctx, "logs-0")
		f.settle(ctx)
		Expect(f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReady, metav1.ConditionFalse, hwv1alpha1.ReasonVolumeLost).Message).To(Equal(
			"PVC data-logs-1 of node 1 is missing. Restore it; PVC data-logs-2 of node 2 is missing. Restore it; " +
				"voter 0 cannot recover the quorum because no other node has the cluster's metadata: restore all other PVCs that you can, together"))
		f.eventuallySet(ctx, hwv1alpha1.ConditionStalled, metav1.ConditionTrue, hwv1alpha1.ReasonActionRequired)

		Expect(api.Create(ctx, backup)).To(Succeed())
		Eventually(voter).Should(HaveField("Annotations", HaveKey(specs.AnnotationFormatPermit)))
		Expect(voter().Spec.Containers[0].Command).To(ContainElement(MatchRegexp(`^--recover-quorum-from=logs-2[^,]+$`)))
		Eventually(func() bool {
			return meta.IsStatusConditionTrue(f.getSet(ctx).Status.Conditions, hwv1alpha1.ConditionStalled)
		}).Should(BeFalse())
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventSpecNotApplied)).NotTo(ContainElement(ContainSubstring("delete claim")))
	}, Entry("with 3 voters", int32(3)), Entry("with 1 voter", int32(1)))

	It("lets the recovering voter rejoin if the old majority returns", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.supersedeRecovery(ctx, hwv1alpha1.QuorumCombined, 0)
		f.cluster.Follow(1, 1<<20)
		f.cluster.Fence(0, true)
		f.cluster.ISR("a", 0, 1, 1, 2)
		release := f.deleteClaim(ctx, 0)
		f.eventuallyGone(ctx, "logs-0")
		release()
		Expect(f.awaitNewPod(ctx, 0).Spec.Containers[0].Command).NotTo(ContainElement(HavePrefix("--recover")))
	})

	It("counts a replacement that has not joined as neither a voter nor a copy", func(ctx SpecContext) {
		f := newFixture(ctx)
		f.start(ctx, func(rs *hwv1alpha1.ReplicaSet) { rs.Spec.Quorum.Mode = hwv1alpha1.QuorumCombined })
		f.topic("a", []int32{1, 2})
		f.cluster.HoldVoters(errors.New("the quorum is busy"))
		release := f.deleteClaim(ctx, 1)
		f.eventuallyGone(ctx, "logs-1")
		release()
		f.awaitNewPod(ctx, 1)
		f.formatted(ctx, 1)

		By("not replacing the next volume while the leader has yet to notice that it lost its majority")
		lost := directoryOf(f.claim(ctx, 2)).String()
		f.loseVolume(ctx, 2)
		f.eventuallyVolumeLost(ctx, "PVC data-logs-2 of node 2 is missing. Restore it, or wait for a quorum leader")
		f.cluster.Lose(cluster.NoLeader, time.Now())
		f.eventuallyVolumeLost(ctx, hwv1alpha1.AnnotationRecoverQuorum+"="+lost)
		f.annotate(ctx, hwv1alpha1.AnnotationRecoverQuorum, lost)
		f.eventuallyVolumeLost(ctx, "only in-sync copy of partition a-0:")
		f.annotate(ctx, hwv1alpha1.AnnotationAcceptDataLoss, lost)
		Expect(f.awaitNewPod(ctx, 2).Spec.Containers[0].Command).To(ContainElement(HavePrefix("--recover-quorum-from=")))
	})
})

var _ = Describe("A pod that cannot terminate", func() {
	DescribeTable("is force-deleted only once its Kubernetes node is known to be down", func(ctx SpecContext, declareDown func(SpecContext, *corev1.Node)) {
		f := newFixture(ctx)
		f.start(ctx, nil)
		host := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}}
		Expect(api.Create(ctx, host)).To(Succeed())
		pod := f.pods(ctx)["logs-1"]
		Expect(api.SubResource("binding").Create(ctx, &pod, &corev1.Binding{Target: corev1.ObjectReference{Name: host.Name}})).To(Succeed())
		replaced := f.replacedSince(ctx)
		Expect(api.Delete(ctx, &pod, client.GracePeriodSeconds(1))).To(Succeed())
		f.eventuallyProgress(ctx, hwv1alpha1.ReasonNodeUnreachable, "pod logs-1 has not terminated on Kubernetes node "+host.Name)
		f.settle(ctx)
		Expect(replaced()).To(BeEmpty())

		declareDown(ctx, host)
		f.cluster.Fence(1, true) // triggers a reconciliation before the next poll
		f.awaitNewPod(ctx, 1)
		Expect(f.events(ctx, kindSet, "logs", hwv1alpha1.EventPodForceDeleted)).To(HaveLen(1))
	},
		Entry("by deletion", func(ctx SpecContext, host *corev1.Node) { Expect(api.Delete(ctx, host)).To(Succeed()) }),
		Entry("by the out-of-service taint", func(ctx SpecContext, host *corev1.Node) {
			change(ctx, host, func(n *corev1.Node) {
				n.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute}}
			})
		}))
})

var _ = DescribeTable("Editing a PVC's metadata stops no pod", func(ctx SpecContext, reason string, edit func(*corev1.PersistentVolumeClaim)) {
	f := newFixture(ctx)
	f.start(ctx, nil)
	replaced := f.replacedSince(ctx)
	change(ctx, f.claim(ctx, 1), edit)
	Eventually(func() []metav1.Condition { return f.getSet(ctx).Status.Conditions }).Should(ContainElement(HaveField("Reason", reason)))
	f.settle(ctx)
	Expect(replaced()).To(BeEmpty())
},
	Entry("without the label that the cache selects", hwv1alpha1.ReasonAllServing, func(c *corev1.PersistentVolumeClaim) { delete(c.Labels, "app.kubernetes.io/managed-by") }),
	Entry("without labels", hwv1alpha1.ReasonVolumeIdentityMismatch, func(c *corev1.PersistentVolumeClaim) { c.Labels = nil }),
	Entry("without a directory ID", hwv1alpha1.ReasonVolumeIdentityMismatch, func(c *corev1.PersistentVolumeClaim) { delete(c.Annotations, specs.AnnotationDirectoryID) }),
)
