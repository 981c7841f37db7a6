package quorum

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

type snapshotFixture struct {
	*fw.Cluster
	random          *rand.Rand
	churn           *churn
	voters, brokers []int32
	installs, kills int
}

var _ = Describe("A metadata snapshot", Ordered, Label("snapshot", "slow"), fw.NeedsLocal, func() {
	source := rand.NewPCG(fw.Flags.Seed, 0)
	f := &snapshotFixture{Cluster: fw.NewCluster(fw.Setup{Manifests: "test/e2e/quorum/testdata/snapshot"}), random: rand.New(source)}

	BeforeAll(func(ctx SpecContext) {
		f.voters = f.ReplicaSet(ctx).Status.Quorum.Voters
		f.brokers = fw.Without(slices.Sorted(maps.Keys(f.NodePods(ctx))), f.voters...)
		f.churn = newChurn(f.Local.Seeds, f.random)
		DeferCleanup(f.churn.close)
		Expect(f.churn.connect(ctx)).To(Succeed())
		Expect(f.churn.fill(ctx)).To(Succeed())
	})

	if !fw.Flags.OnlyKills {
		It("is installed by a voter at 3 MB/s without an election", func(ctx SpecContext) {
			in := f.fallBehind(ctx, voter)
			in.tap.Slow(3_000_000)
			in.start(ctx)
			in.verify(ctx, outcome{undisturbed: true})
		})

		It("is installed by a broker at 500 kB/s while metadata keeps changing", fw.Limit(10*time.Minute), func(ctx SpecContext) {
			in := f.fallBehind(ctx, broker)
			in.tap.Slow(500_000)
			in.start(ctx)
			for !in.transfer().Last.Whole() {
				Expect(f.NodeStatus(ctx, in.id).State).NotTo(Equal(hwv1alpha1.NodeUnfenced))
				Expect(f.churn.step(ctx)).To(Succeed())
				fw.Delay(ctx, 200*time.Millisecond)
			}
			in.verify(ctx, outcome{undisturbed: true, reportsProgress: true, superseded: true})
		})

		for _, r := range roles {
			It(fmt.Sprintf("is installed by a %s although the leader is killed mid-transfer", r), func(ctx SpecContext) {
				in := f.fallBehind(ctx, r)
				gate := in.tap.Await(1+in.randomPosition(), true)
				in.start(ctx)
				in.awaitGate(ctx, gate)
				fw.Must(f.Local.KillProcess(gate.Server))
				in.tap.Open()
				in.verify(ctx, outcome{reportsFailure: true})
			})
		}

		for _, r := range roles {
			It(fmt.Sprintf("is installed by a %s after 3 corrupt downloads", r), func(ctx SpecContext) {
				in := f.fallBehind(ctx, r)
				in.tap.Flip(in.randomPosition(), in.randomPosition(), in.randomPosition())
				in.start(ctx)
				in.verify(ctx, outcome{reportsFailure: true, corruptBytes: 3})
			})
		}
	}

	for round := range fw.Flags.Kills {
		It(fmt.Sprintf("is installed by a node that is killed at a random byte, round %d", round+1), func(ctx SpecContext) {
			seed := fw.Flags.Seed + uint64(round)
			fw.Logf("replay: make e2e LABEL=snapshot SEED=%d KILLS=1 E2E_ARGS=-only-kills", seed)
			source.Seed(seed, 0)
			f.killDuringInstall(ctx, roles[seed%2])
		})
	}

	if !fw.Flags.OnlyKills {
		// This install comes last: the new operator fetches a snapshot, which the leader then retains for a minute.
		It("is reported once although the operator is killed", func(ctx SpecContext) {
			in := f.fallBehind(ctx, voter)
			in.tap.Slow(1_000_000)
			in.start(ctx)
			Eventually(ctx, in.conditions.all).Within(fw.Seconds(20)).Should(ContainElement(HaveField("Status", metav1.ConditionTrue)))
			fw.Must(f.Local.KillProcess(fw.Operator))
			in.verify(ctx, outcome{undisturbed: true})
		})
	}

	It("leaves all nodes with identical metadata", func(ctx SpecContext) {
		f.expectIdenticalState(ctx)
		Eventually(ctx, f.Healthy).Within(fw.Seconds(120)).Should(Succeed())
	})

	It("has one start and one completion event per install", func(ctx SpecContext) {
		Expect(f.Events(ctx, hwv1alpha1.EventSnapshotInstallStarted)).To(HaveLen(f.installs))
		Expect(f.Events(ctx, hwv1alpha1.EventSnapshotInstalled)).To(HaveLen(f.installs))
		Expect(f.kills).To(BeNumerically(">=", fw.Flags.Kills))
	})
})
