package quorum

import (
	"context"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// firstVoter is a member throughout.
const firstVoter int32 = 1000

type votersFixture struct {
	*fw.Cluster
	load       *load
	wantEvents map[string]int // by reason
	lost       []identity     // voters whose volume was lost
}

var _ = Describe("The metadata quorum", Ordered, Label("voters", "slow"), fw.NeedsLocal, func() {
	f := &votersFixture{Cluster: fw.NewCluster(fw.Setup{Manifests: fw.Samples}), wantEvents: map[string]int{}}

	BeforeAll(func(ctx SpecContext) { f.load = fw.Must(startLoad(fw.Background(), fw.Must(f.Local.Seeds(ctx)))) })

	It("shrinks from 3 voters to 1, removing its leader", func(ctx SpecContext) {
		for f.ReplicaSet(ctx).Status.Quorum.LeaderID <= firstVoter {
			fw.Must(f.Local.KillProcess(fw.PodName(firstVoter)))
			Eventually(ctx, f.ReplicaSet).Should(HaveField("Status.Quorum.LeaderID", BeNumerically(">", firstVoter)))
		}
		f.setVoters(ctx, 1)
		f.expectVoters(ctx, 1)
	})

	It("grows from 1 voter to 3", func(ctx SpecContext) {
		f.setVoters(ctx, 3)
		f.expectVoters(ctx, 3)
	})

	It("grows from 3 voters to 5 while the operator is killed 4 times", func(ctx SpecContext) {
		f.setVoters(ctx, 5)
		for range 4 {
			const lifetime = 700 * time.Millisecond
			fw.Delay(ctx, lifetime)
			Eventually(ctx, f.Local.KillProcess).WithArguments(fw.Operator).WithPolling(lifetime).Should(HaveLen(1))
		}
		f.expectVoters(ctx, 5)
	})

	It("shrinks from 5 voters to 3", func(ctx SpecContext) {
		f.setVoters(ctx, 3)
		f.expectVoters(ctx, 3)
	})

	It("replaces a voter that lost its volume", f.loseVolume)

	It("has kept every acknowledged metadata change", func(ctx SpecContext) {
		Expect(f.load.stop(ctx)).To(Succeed())
		fw.Logf("%d changes acknowledged; the slowest took %v", f.load.acked(), f.load.longest().Round(time.Millisecond))
	})

	It("has emitted one event per change", func(ctx SpecContext) {
		Eventually(ctx, func(g Gomega) {
			for reason, want := range f.wantEvents {
				g.Expect(f.Events(ctx, reason)).To(HaveLen(want), reason)
			}
		}).Within(fw.Seconds(30)).Should(Succeed())
	})
})

func (f *votersFixture) setVoters(ctx context.Context, voters int) {
	rs := f.ReplicaSet(ctx)
	if added := voters - len(rs.Status.Quorum.Voters); added > 0 {
		f.wantEvents[hwv1alpha1.EventVoterAdded] += added
	} else {
		f.wantEvents[hwv1alpha1.EventVoterRemoved] -= added
		f.wantEvents[hwv1alpha1.EventNodeRetired] -= added
	}
	patch := client.MergeFrom(rs.DeepCopy())
	rs.Spec.Quorum.Voters = int32(voters)
	Expect(f.Client.Patch(ctx, rs, patch)).To(Succeed())
}

// expectVoters waits for the status and the pods to settle, then checks the metadata log.
func (f *votersFixture) expectVoters(ctx context.Context, voters int32) {
	var ids []int32
	var pods []OmegaMatcher
	for i := range voters {
		ids, pods = append(ids, firstVoter+i), append(pods, HaveField("Name", fw.PodName(firstVoter+i)))
	}
	Eventually(ctx, func(g Gomega) {
		rs := f.ReplicaSet(ctx)
		g.Expect(rs).To(fw.HaveFalse(hwv1alpha1.ReplicaSetProgressing))
		g.Expect(rs.Status.Quorum.Voters).To(Equal(ids))
		g.Expect(rs.Status.Quorum.Observers).To(BeEmpty())
		g.Expect(f.ListPods(ctx, client.MatchingLabels{specs.LabelRole: "voter"})).To(ConsistOf(pods))
		f.Healthy(g, ctx)
	}).Within(fw.Seconds(240)).Should(Succeed())
	f.expectSafeHistory(ctx)
	Expect(f.load.check(ctx)).To(Succeed())
}

func (f *votersFixture) loseVolume(ctx context.Context) {
	victim := fw.Without([]int32{1002, 1001}, f.ReplicaSet(ctx).Status.Quorum.LeaderID)[0]
	claim := fw.Must(f.Claim(ctx, victim))
	directoryID := claim.Annotations[specs.AnnotationDirectoryID]

	By("wiping the volume and killing the voter")
	dir := fw.Must(f.Local.Pods.ClaimDir(ctx, fw.PodName(victim)))
	for _, entry := range fw.Must(os.ReadDir(dir)) {
		Expect(os.RemoveAll(filepath.Join(dir, entry.Name()))).To(Succeed())
	}
	fw.Must(f.Local.KillProcess(fw.PodName(victim)))
	Eventually(ctx, func(g Gomega) {
		rs := f.ReplicaSet(ctx)
		g.Expect(rs).To(fw.HaveFalse(hwv1alpha1.ReplicaSetReady).WithReason(hwv1alpha1.ReasonVolumeLost))
		g.Expect(meta.FindStatusCondition(rs.Status.Conditions, hwv1alpha1.ReplicaSetReady).Message).To(MatchRegexp(`(?i)delete \w+ %s\b`, claim.Name))
	}).Within(fw.Seconds(90)).Should(Succeed())

	By("deleting the PVC, as the condition instructs")
	Expect(f.Client.Delete(ctx, claim)).To(Succeed())
	Eventually(ctx, f.Claim).WithArguments(victim).Within(fw.Seconds(120)).Should(And(
		HaveField("Spec.VolumeName", Not(BeEmpty())),
		HaveField("Annotations", HaveKeyWithValue(specs.AnnotationDirectoryID, Not(Equal(directoryID))))))
	f.lost = append(f.lost, identity{ident.NodeID(victim), fw.Must(ident.ParseUUID(directoryID))})
	for _, reason := range []string{hwv1alpha1.EventVoterRemoved, hwv1alpha1.EventVoterAdded, hwv1alpha1.EventVoterReplaced, hwv1alpha1.EventNodeRetired} {
		f.wantEvents[reason]++
	}
	f.expectVoters(ctx, 3)
}
