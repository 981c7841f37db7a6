package operations

import (
	"context"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// directories returns the directory ID of every node's PVC.
func (f *fixture) directories(ctx context.Context) map[int32]string {
	directories := map[int32]string{}
	for _, node := range specs.Nodes(omission.InForce(f.ReplicaSet(ctx))) {
		directories[node.ID] = fw.Must(f.Claim(ctx, node.ID)).Annotations[specs.AnnotationDirectoryID]
	}
	return directories
}

func (f *fixture) deleteClaim(ctx context.Context, id int32) {
	claim := fw.Must(f.Claim(ctx, id))
	By("deleting PVC " + claim.Name)
	Expect(f.Client.Delete(ctx, claim)).To(Succeed())
}

// awaitNewVolume waits until the node has joined the cluster with another directory ID.
func (f *fixture) awaitNewVolume(ctx context.Context, id int32, lost string) {
	GinkgoHelper()
	Eventually(ctx, f.NodeStatus).WithArguments(id).Within(f.timeout()).Should(And(
		HaveField("DirectoryID", Not(BeElementOf("", lost))), HaveField("Formatted", true)))
}

// replaceVolume relies on the preferred leaders being restored: the records are then verified on the new volume.
func (f *fixture) replaceVolume(ctx context.Context) {
	victim, before := f.random.Int32N(3), f.directories(ctx)
	h, report := f.perform(ctx, operation{name: "volume replacement", changes: 10}, func() {
		f.deleteClaim(ctx, victim)
		f.awaitNewVolume(ctx, victim, before[victim])
	})
	Expect(h.stopped()).To(Equal([]int32{victim}))
	expectPreferredLeaders(report)
	Expect(report.Partitions).To(ContainElement(HaveField("Leader", BeEquivalentTo(victim))))
	rs := f.ReplicaSet(ctx)
	Expect(rs.Status.Quorum.Voters).To(Equal(voterIDs(rs)))
}

func (f *fixture) hibernate(ctx context.Context) {
	before := f.directories(ctx)
	f.perform(ctx, operation{name: "hibernate and wake", changes: changesPerRestart * len(before), outage: true}, func() {
		f.patch(ctx, `{"hibernate":true}`)
		Eventually(ctx, f.ReplicaSet).Within(f.timeout()).Should(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonHibernated))
		Expect(f.ListPods(ctx, client.InNamespace(f.Namespace), client.HasLabels{specs.LabelNodeID})).To(BeEmpty())
		f.patch(ctx, `{"hibernate":false}`)
	})
	Expect(f.directories(ctx)).To(Equal(before))
}

var recoveryAdvice = regexp.MustCompile(regexp.QuoteMeta(hwv1alpha1.AnnotationRecoverQuorum) + `=([\w-]+)`)

// recoverQuorum loses no record even in Combined mode, because the remaining broker was in every ISR.
func (f *fixture) recoverQuorum(ctx context.Context) {
	voters, before, pods := voterIDs(f.ReplicaSet(ctx)), f.directories(ctx), f.NodePods(ctx)
	lost := fw.Without(voters, voters[f.random.IntN(len(voters))])
	f.perform(ctx, operation{name: "quorum recovery", changes: 20, outage: f.mode == hwv1alpha1.QuorumCombined}, func() {
		f.patch(ctx, `{"paused":true}`) // Otherwise the operator would start to replace the first volume.
		f.awaitSettled(ctx)
		for _, id := range lost {
			f.deleteClaim(ctx, id)
		}
		for _, id := range lost {
			f.destroyPod(ctx, pods[id])
		}
		f.patch(ctx, `{"paused":false}`)

		var advice []string
		Eventually(ctx, func(g Gomega) {
			rs := f.ReplicaSet(ctx)
			g.Expect(rs).To(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonVolumeLost))
			message := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetReady).Message
			advice = recoveryAdvice.FindStringSubmatch(message)
			g.Expect(advice).NotTo(BeNil(), message)
		}).Should(Succeed())
		Expect(advice[1]).To(BeElementOf(before[lost[0]], before[lost[1]]))
		By("annotating the ReplicaSet, as the condition instructs")
		fw.Must(f.Kubectl(ctx, "-n", f.Namespace, "annotate", "hwrs", fw.ReplicaSetName, advice[0]))
		f.awaitRecoveryStarted(ctx, advice[1])
		for _, id := range lost {
			f.awaitNewVolume(ctx, id, before[id])
		}
	})
	Expect(f.ReplicaSet(ctx).Status.Quorum.Voters).To(Equal(voters))
}

// awaitRecoveryStarted gives the second consent if the condition requests it. An operator that restarted without a
// quorum has no metadata, so it cannot tell whether a Combined voter held the only copy of a partition.
func (f *fixture) awaitRecoveryStarted(ctx context.Context, directory string) {
	consent := hwv1alpha1.AnnotationAcceptDataLoss + "=" + directory
	Eventually(ctx, func(g Gomega) {
		rs := f.ReplicaSet(ctx)
		ready := meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetReady)
		if f.mode == hwv1alpha1.QuorumCombined && strings.Contains(ready.Message, consent) {
			logf("annotating the ReplicaSet with %s", consent)
			fw.Must(f.Kubectl(ctx, "-n", f.Namespace, "annotate", "--overwrite", "hwrs", fw.ReplicaSetName, consent))
		}
		g.Expect(rs.Status.Nodes).NotTo(ContainElement(HaveField("DirectoryID", directory)), ready.Message)
	}).Should(Succeed())
}

// destroyPod removes a pod without a controlled shutdown.
func (f *fixture) destroyPod(ctx context.Context, pod *corev1.Pod) {
	fw.Must(f.Local.KillProcess(pod.Name))
	f.DeletePod(ctx, pod)
}
