// Command reassign moves partitions by their objects on a local cluster: an idle one whose removed replica goes on
// fetching while its leader has not heard of the move (KAFKA-1097), and one that is written and read meanwhile; and
// kills nodes, voters and the operator in the middle of it. What is committed is watched beside the cluster: a replica
// that left must never be in sync again; its directory must go; the object must tell the order of events.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/workload"
)

func main() {
	p := &proof{known: map[string]bool{}, Proof: &devcluster.Proof{Name: "e2e-reassign", Samples: "test/reassign/cluster", Options: devcluster.Options{MaxBackoff: time.Second}}}
	flag.IntVar(&p.kills, "kills", 20, "how many moves somebody is killed in; the seeds are SEED, SEED+1, ...")
	flag.Uint64Var(&p.seed, "seed", 0, "of the random choices; 0 draws one")
	flag.BoolVar(&p.onlyKills, "only-kills", false, "leave the other parts out")
	p.Run = func(ctx context.Context, _ *devcluster.Proof) error { return p.run(ctx) }
	p.Main()
}

// The partitions: one that nobody writes after its first records, and one that is written and read all the time.
const (
	idle = "idle"
	busy = "busy"
)

// idleRecords are what the idle partition holds.
const idleRecords = 20

type proof struct {
	*devcluster.Proof
	kills     int
	seed      uint64
	onlyKills bool

	remote *localkube.Remote
	random *rand.Rand
	watch  *watch
	known  map[string]bool // events that were looked at, by name

	moves, cancels, killed   int
	left                     int // replicas that the moves removed
	lateProposals, lateFetch int
	raced                    int // late fetches that a leader answered which had not heard of the move
}

func (p *proof) run(ctx context.Context) (err error) {
	if p.seed == 0 {
		p.seed = uint64(time.Now().UnixNano())
	}
	p.random = rand.New(rand.NewPCG(p.seed, 0))
	p.remote = localkube.Connect(p.Dir)
	p.Say("SEED=%d", p.seed)
	if p.watch, err = startWatch(ctx, p.voterAddresses); err != nil {
		return err
	}
	defer p.watch.stop()
	for _, name := range []string{idle, busy} {
		if err := p.create(ctx, name, 0, 1); err != nil {
			return err
		}
	}
	seeds, err := p.Bootstrap(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return err
	}
	if err := p.fillIdle(ctx, seeds); err != nil {
		return err
	}
	producer, err := workload.Start(seeds, busy, 5*time.Millisecond)
	if err != nil {
		return err
	}
	consumer, err := workload.StartConsumer(seeds, busy)
	if err != nil {
		return errors.Join(err, producer.Stop(ctx))
	}
	if !p.onlyKills {
		if err := p.parts(ctx); err != nil {
			return err
		}
	}
	for i := range p.kills {
		seed := p.seed + uint64(i)
		if err := p.killRound(ctx, i+1, seed); err != nil {
			return fmt.Errorf("round %d of %d: %w\n  again: make e2e-reassign SEED=%d KILLS=%d REASSIGN_ARGS=-only-kills", i+1, p.kills, err, p.seed, i+1)
		}
	}
	if err := p.WaitHealthy(ctx, 120*time.Second); err != nil {
		return err
	}
	p.Say("reading everything back")
	stopping, cancel := context.WithTimeout(ctx, 60*time.Second)
	defer cancel()
	if err := producer.Stop(stopping); err != nil {
		return err
	}
	report, err := producer.Verify(stopping, seeds)
	if err != nil {
		return err
	}
	stuck := p.Eventually(ctx, 30*time.Second, func(context.Context) error {
		if at := consumer.Next(); at < int64(len(report.Records)) {
			return fmt.Errorf("the consumer that reads along stands at offset %d of %d", at, len(report.Records))
		}
		return nil
	})
	read, err := consumer.Stop(report.Records)
	if err = errors.Join(err, stuck, report.Err(), report.Failed); err != nil {
		return err
	}
	if records, err := workload.ReadAll(stopping, seeds, idle); err != nil || len(records) != idleRecords {
		return errors.Join(err, fmt.Errorf("the idle partition holds %d records of %d", len(records), idleRecords))
	}
	seen, err := p.watch.look()
	fmt.Printf("\n  SEED=%d: %d moves and %d cancelled ones, %d replicas removed in %d committed changes of partitions, %d ISRs looked at\n"+
		"  %d kills; %d late proposals refused; %d late fetches, of which leaders that had not heard yet answered %d; %s, a consumer read %d along\n",
		p.seed, p.moves, p.cancels, seen.removed, seen.changes, seen.isrs, p.killed, p.lateProposals, p.lateFetch, p.raced, report, read)
	switch {
	case err != nil:
		return err
	case p.killed < 2*p.kills:
		return fmt.Errorf("%d were killed, want %d", p.killed, 2*p.kills)
	case report.Acked < 1000 || read < 1000:
		return fmt.Errorf("%d records were acknowledged and %d read: too few to show anything", report.Acked, read)
	case !p.onlyKills && (p.lateProposals < 9 || p.lateFetch < 100 || p.raced < 5 || p.moves < 10 || p.cancels < 1):
		return errors.New("too few moves, cancels, late proposals, late fetches or of those that were answered to show anything")
	case seen.removed < p.left:
		return fmt.Errorf("%d replicas were seen to be removed, and %d left by the moves", seen.removed, p.left)
	}
	return nil
}

// parts are the moves in which nobody is killed.
func (p *proof) parts(ctx context.Context) error {
	for _, replicas := range [][]int32{{0, 2}, {3, 2}, {3, 1, 0}, {2}, {0, 1}} {
		p.Say("the idle partition goes to %v while its leader and who leaves hear of metadata late", replicas)
		if err := p.moveIdle(ctx, replicas, nil); err != nil {
			return fmt.Errorf("%s to %v: %w", idle, replicas, err)
		}
	}
	for _, replicas := range [][]int32{{2, 3}, {3, 2, 1}, {0}, {0, 1}} {
		p.Say("the busy partition goes to %v under its clients", replicas)
		if err := p.move(ctx, busy, replicas, nil); err != nil {
			return fmt.Errorf("%s to %v: %w", busy, replicas, err)
		}
	}
	p.Say("a move of the busy partition is taken back half-way")
	if err := p.cancel(ctx); err != nil {
		return fmt.Errorf("cancel: %w", err)
	}
	for _, factor := range []int32{3, 2} {
		p.Say("the replication factor of %s becomes %d", devcluster.SamplePartition, factor)
		if err := p.refactor(ctx, factor); err != nil {
			return fmt.Errorf("replication factor %d: %w", factor, err)
		}
	}
	return nil
}
