package replication

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/highwatertest"
	"github.com/highwater-io/highwater/pkg/metadata"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	// idle is a topic that receives idleRecords at the start and nothing afterwards.
	idle        = "idle"
	idleRecords = 20
	// busy is a topic with a continuous producer and consumer.
	busy = "busy"
)

// The nodes in testdata/reassign/replicaset.yaml.
var brokers, voters = []int32{0, 1, 2, 3}, []int32{1000, 1001, 1002}

type reassignFixture struct {
	*fw.Cluster
	watch         *watch
	checkedEvents map[string]bool // by name
	count         coverage
}

// coverage counts what the specs exercised, so that they cannot pass vacuously.
type coverage struct {
	completed, cancelled, removedReplicas, kills int
	lateProposals, lateFetches                   int
	racedFetches                                 int // late fetches served by a leader with stale metadata
}

var _ = Describe("Reassignment", Ordered, Label("reassign", "slow"), fw.NeedsLocal, func() {
	f := &reassignFixture{
		Cluster:       fw.NewCluster(fw.Setup{Manifests: "test/e2e/replication/testdata/reassign", MaxRestartBackoff: time.Second}),
		checkedEvents: map[string]bool{},
	}
	var producer *workload.Producer
	var consumer *workload.Consumer

	BeforeAll(fw.Limit(2*time.Minute), func(ctx SpecContext) {
		f.watch = fw.Must(startWatch(fw.Background(), f.Local.Viewer(ctx).Observer()))
		DeferCleanup(f.watch.Stop)
		f.createTopics(ctx)
		producer = f.Local.StartProducer(busy, 5*time.Millisecond)
		consumer = fw.Must(workload.StartConsumer(fw.Must(f.Local.Seeds(ctx)), busy))
		DeferCleanup(consumer.Close)
	})

	if !fw.Flags.OnlyKills {
		for _, target := range [][]int32{{0, 2}, {3, 2}, {3, 1, 0}, {2}, {0, 1}} {
			It(fmt.Sprintf("moves an idle partition to %v and fences the removed replicas", target), func(ctx SpecContext) {
				f.reassignIdle(ctx, target, func() {})
			})
		}
		for _, target := range [][]int32{{2, 3}, {3, 2, 1}, {0}, {0, 1}} {
			It(fmt.Sprintf("moves a busy partition to %v", target), func(ctx SpecContext) {
				f.expectCompleted(ctx, f.assign(ctx, busy, target), target)
			})
		}
		It("is cancelled by restoring the assignment", f.cancel)
		for _, factor := range []int32{3, 2} {
			It(fmt.Sprintf("changes the replication factor to %d", factor), func(ctx SpecContext) {
				before := f.EditPartition(ctx, fw.Topic, func(s *hwv1alpha1.PartitionSpec) { s.ReplicationFactor = &factor })
				f.awaitCommitted(ctx, fw.Topic, func(p metadata.Partition) bool { return !p.Reassigning() && len(p.Replicas) == int(factor) })
				f.expectCompleted(ctx, before, f.replicas(fw.Topic))
			})
		}
	}

	for round := range fw.Flags.Kills {
		It(fmt.Sprintf("completes despite random kills, round %d", round+1), func(ctx SpecContext) {
			fw.Logf("replay: make e2e LABEL=reassign SEED=%d KILLS=%d E2E_ARGS=-only-kills", fw.Flags.Seed, round+1)
			f.killRound(ctx, rand.New(rand.NewPCG(fw.Flags.Seed+uint64(round), 1)))
		})
	}

	It("has lost no acknowledged or consumed record", fw.Limit(3*time.Minute), func(ctx SpecContext) {
		Eventually(ctx, f.Healthy).Within(fw.Seconds(120)).Should(Succeed())
		Expect(producer.Stop(ctx)).To(Succeed())
		report := f.Local.VerifyProducer(ctx, producer)
		Expect(report.Acked).To(BeNumerically(">=", 1000))
		Eventually(ctx, consumer.Next).Within(fw.Seconds(30)).Should(BeNumerically(">=", len(report.Records)))
		Expect(consumer.Stop(report.Records)).To(BeNumerically(">=", 1000))
		Expect(workload.ReadAll(ctx, fw.Must(f.Local.Seeds(ctx)), idle)).To(HaveLen(idleRecords))
	})

	It("has committed only safe changes and exercised the races", func() {
		observed := fw.Must(f.watch.look())
		fw.Logf("%+v; observed %+v", f.count, observed)
		Expect(observed.removed).To(BeNumerically(">=", f.count.removedReplicas))
		Expect(f.count.kills).To(BeNumerically(">=", 2*fw.Flags.Kills))
		if !fw.Flags.OnlyKills {
			Expect(f.count.completed).To(BeNumerically(">=", 10))
			Expect(f.count.cancelled).To(BeNumerically(">=", 1))
			Expect(f.count.lateProposals).To(BeNumerically(">=", 9))
			Expect(f.count.lateFetches).To(BeNumerically(">=", 100))
			Expect(f.count.racedFetches).To(BeNumerically(">=", 5))
		}
	})
})

func (f *reassignFixture) createTopics(ctx context.Context) {
	for _, name := range []string{idle, busy} {
		p := highwatertest.NewPartition(f.ReplicaSet(ctx), name, 2)
		p.Spec.ReplicationFactor, p.Spec.Assignment = nil, []int32{0, 1}
		Expect(f.Local.CreatePartition(ctx, p)).To(Succeed())
		Expect(p.Status.ISR).To(HaveLen(2))
	}
	kafka := fw.Must(workload.NewClient(fw.Must(f.Local.Seeds(ctx))))
	defer kafka.Close()
	for i := range idleRecords {
		Expect(kafka.ProduceSync(ctx, &kgo.Record{Topic: idle, Value: fmt.Append(nil, i)}).FirstErr()).To(Succeed())
	}
}
