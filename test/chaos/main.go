// Command chaos has real clients write and read while faults are put into a cluster of real processes, and checks what
// the clients saw: nothing that was acknowledged may be lost, doubled or out of order, nothing that was read may be
// taken back. Small histories must be linear besides, and the Partitions must show what is committed and nothing else.
// Consumer groups must skip no record and lose no acknowledged offset commit. Transactional pipelines must process each
// input exactly once. The cluster is backed up to a bucket, and the readers of its tiered topics depend on that bucket.
//
// The seed decides which faults come in which order, for how long and at whom; when each of them meets what, real time
// decides. chaos -check DIR checks the histories again that a run has left in a directory.
//
// With -soak it runs workloads that shorten their logs, for as long as requested, and also requires the use of resources
// to level off; see soak.go. With -relay, the topics replicate through a bucket that fails; see relay.go. chaos journeys
// runs package journeys instead.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/chaos/journeys"
	"github.com/highwater-io/highwater/test/devcluster"
	"github.com/highwater-io/highwater/test/internal/snapshottap"
)

// dataNodes is how many test/chaos/cluster has; their ids begin with 0.
const dataNodes = 5

func main() {
	if len(os.Args) > 1 && os.Args[1] == "journeys" {
		os.Args = os.Args[1:]
		journeys.Main()
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "-check" {
		if err := recheck(os.Args[2]); err != nil {
			fmt.Fprintf(os.Stderr, "\nchaos: MISSED: %v\n", err)
			os.Exit(1)
		}
		return
	}
	var c chaos
	flag.DurationVar(&c.duration, "duration", 5*time.Minute, "how long faults are injected; longer when a kind of fault did not come in that time")
	flag.Uint64Var(&c.seed, "seed", 0, "of the schedule of faults; 0 draws one")
	faults := flag.String("faults", "", "the kinds of faults, with commas; all when empty")
	flag.BoolVar(&c.unsafe, "unsafe", false, "have a single replica of each partition and set its disk back: the losses must be found")
	soaking := flag.Bool("soak", false, "run the soak test: retention, compaction, rolling updates and a check for leaks")
	relaying := flag.Bool("relay", false, "relay replication through SeaweedFS, which hangs, is slow, and loses and corrupts objects")
	mutants := flag.Bool("mutants", false, "with -soak: check that the status checker catches an operator with deliberate bugs")
	p := &devcluster.Proof{Name: "chaos", Samples: "test/chaos/cluster", Options: devcluster.Options{MaxBackoff: 2 * time.Second}}
	p.Ready = func(context.Context) (err error) {
		switch {
		case c.unsafe && *soaking:
			return errors.New("-unsafe and -soak are different tests: pass only one")
		case *relaying && (c.unsafe || *soaking):
			return errors.New("-relay, -unsafe and -soak are different tests: pass only one")
		case *mutants && !*soaking:
			return errors.New("-mutants tests the soak test's status checker: add -soak")
		case *mutants:
			p.Name, p.Samples, c.chosen = "soak-mutants", "test/chaos/soak", statusKinds
			p.Options.Bin, err = buildMutants(p.Options.Bin)
			return err
		case *soaking:
			p.Name, p.Samples, c.maxAhead = "soak", "test/chaos/soak", soakMaxAhead
			c.chosen, err = choose(slices.Concat(kinds, soakKinds), *faults)
			return err
		case *relaying:
			// A clock that is far ahead would let retention delete the queue's records.
			p.Name, p.NoSamples, c.maxAhead = "chaos-relay", true, soakMaxAhead
			c.chosen, err = choose(relayKinds(), *faults)
			return err
		case c.unsafe:
			p.Samples, c.chosen = "test/chaos/unsafe", []kind{{name: "old-disk", loss: true, play: (*player).onlyCopies}}
			return nil
		}
		c.chosen, err = choose(kinds, *faults)
		return err
	}
	p.Run = func(ctx context.Context, p *devcluster.Proof) error {
		c.Proof = p
		if *relaying {
			store, err := startStore(ctx, filepath.Join(filepath.Dir(c.Dir), "store"))
			if err != nil {
				return err
			}
			defer store.stop()
			c.relay = &relayRun{chaos: &c, store: store}
			if err := c.relay.createCluster(ctx); err != nil {
				return err
			}
		}
		err := c.prepare(ctx)
		switch {
		case err != nil:
		case *mutants:
			err = (&soak{chaos: &c}).catchMutants(ctx)
		case *soaking:
			err = (&soak{chaos: &c}).run(ctx)
		default:
			err = c.run(ctx)
		}
		return errors.Join(err, c.closeDisks(ctx))
	}
	p.Main()
}

type chaos struct {
	*devcluster.Proof
	duration time.Duration
	seed     uint64
	unsafe   bool
	chosen   []kind   // of faults
	notRun   []string // kinds that cannot be injected here, with the reason
	// maxAhead, unless it is 0, limits how far a fault sets a clock ahead.
	maxAhead time.Duration
	// mortal lists the pods whose processes faults may end. If it is nil, they may end any process.
	mortal []string

	remote              *localkube.Remote
	dataPods, voterPods []string
	clients             *clients
	audit               *audit
	background          *background
	pipelines           *pipelines // nil with -unsafe and -soak
	disks               *disks
	bucket              *bucket   // nil with -unsafe and -relay
	relay               *relayRun // nil without -relay
	// tap is set while a fault controls the download of a metadata snapshot.
	tap atomic.Pointer[snapshottap.Tap]

	mu       sync.Mutex
	injected map[string]int
}

// prepare finds the pods and their volumes, and drops the faults that cannot run here.
func (c *chaos) prepare(ctx context.Context) (err error) {
	if c.seed == 0 {
		c.seed = uint64(time.Now().UnixNano())
	}
	c.injected, c.remote = map[string]int{}, localkube.Connect(c.Dir)
	if err := c.pods(ctx); err != nil {
		return err
	}
	if c.bucket, err = c.openBucket(ctx); err != nil {
		return err
	}
	if err := c.openDisks(ctx); err != nil {
		return err
	}
	c.chosen = slices.DeleteFunc(c.chosen, func(k kind) bool {
		if k.needs == nil || k.needs(c) == nil {
			return false
		}
		c.notRun = append(c.notRun, fmt.Sprintf("%s (%v)", k.name, k.needs(c)))
		return true
	})
	c.Say("SEED=%d: %v of faults, %d kinds", c.seed, c.duration, len(c.chosen))
	return c.separateBrokers(ctx)
}

// separateBrokers delays all replication for odd seeds, so that followers pipeline their fetches.
func (c *chaos) separateBrokers(ctx context.Context) error {
	if c.seed%2 == 0 {
		return nil
	}
	const oneWay = 2 * time.Millisecond
	c.Say("replication has a round trip of %v", 2*oneWay)
	// A follower that has measured a short round trip keeps it until its connection fails.
	for _, action := range []string{"delay", "reset"} {
		request := localkube.FaultRequest{Action: action, From: "*", To: "*", Listener: "INTERNAL", Delay: oneWay}
		if err := c.remote.Fault(ctx, request); err != nil {
			return err
		}
	}
	return nil
}

func (c *chaos) run(ctx context.Context) error {
	if err := c.start(ctx); err != nil {
		return err
	}
	// In the meantime there is something on the disks.
	err := c.Wait(ctx, 5*time.Second)
	if err == nil && !c.unsafe {
		err = errors.Join(c.clients.awaitGroups(ctx), c.pipelines.catchUp(ctx))
	}
	if err == nil {
		err = c.keepAll(ctx)
	}
	stopChanges := c.background.start(ctx)
	until := time.Now().Add(c.duration)
	if err == nil && c.relay != nil {
		err = c.relay.failStoreAlone(ctx)
	}
	if err == nil {
		err = c.play(ctx, newSchedule(c.seed, c.chosen), time.Until(until))
	}
	stopChanges()
	if err == nil {
		err = c.recovers(ctx)
	}
	if err == nil && c.relay != nil {
		err = c.relay.settle(ctx)
	}
	if err == nil && !c.unsafe { // The final reads begin at offset 0, so they then span both tiers.
		err = c.settleTiers(ctx, append(partitionsOf(ordersTopic, ordersPartitions), topicPartition{smallTopic, 0}), 0)
	}
	if c.relay != nil {
		c.relay.stop()
		return errors.Join(err, c.finish(ctx), c.relay.judge(ctx))
	}
	return errors.Join(err, c.finish(ctx))
}

// pods finds who there is.
func (c *chaos) pods(ctx context.Context) error {
	rs, err := c.ReplicaSet(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return err
	}
	for _, n := range rs.Status.Nodes {
		if slices.Contains(rs.Status.Quorum.Voters, n.ID) {
			c.voterPods = append(c.voterPods, n.Pod)
		} else {
			c.dataPods = append(c.dataPods, n.Pod)
		}
	}
	if len(c.dataPods) != dataNodes || len(c.voterPods) != len(rs.Status.Quorum.Voters) {
		return fmt.Errorf("the ReplicaSet's status names data nodes %v and voters %v", c.dataPods, c.voterPods)
	}
	return nil
}

// start begins to follow, to write and to read.
func (c *chaos) start(ctx context.Context) error {
	seeds, err := c.Bootstrap(ctx, devcluster.SampleReplicaSet)
	if err != nil {
		return err
	}
	if c.audit, err = c.startAudit(ctx, true, ordersTopic, smallTopic); err != nil {
		return err
	}
	if c.clients, err = startClients(ctx, seeds, c.seed, !c.unsafe, newRecorder()); err != nil {
		return err
	}
	c.background = &background{chaos: c, random: rand.New(rand.NewPCG(c.seed, 3)), movable: partitionsOf(ordersTopic, ordersPartitions)}
	if c.unsafe {
		return nil
	}
	if c.pipelines, err = newPipelines(ctx, c); err != nil {
		return err
	}
	c.pipelines.start()
	if c.relay != nil {
		return c.relay.start(ctx)
	}
	return nil
}

// whole waits until every node serves and everything is in sync.
func (c *chaos) whole(ctx context.Context, when string) error {
	began, said := time.Now(), time.Now()
	err := c.Eventually(ctx, 120*time.Second, func(context.Context) error {
		err := c.audit.whole(dataNodes)
		if err != nil && time.Since(said) > 10*time.Second {
			said = time.Now()
			c.Say("      waiting: %v", err)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: not everything is in sync: %w", when, err)
	}
	if took := time.Since(began); took > time.Second {
		c.Say("      %s: in sync after %v", when, took.Round(100*time.Millisecond))
	}
	return nil
}

// steadyFor is longer than a node can be dead before the metadata say so, and than a killed one takes to register anew.
const steadyFor = sessionTimeout + 2*time.Second

// steady waits until everything has been whole for a while: who was killed a moment ago counts as in sync.
func (c *chaos) steady(ctx context.Context, when string) error {
	var since time.Time
	return c.Eventually(ctx, 180*time.Second, func(context.Context) error {
		if err := c.audit.whole(dataNodes); err != nil {
			since = time.Time{}
			return fmt.Errorf("%s: not everything is in sync: %w", when, err)
		}
		if since.IsZero() {
			since = time.Now()
		}
		if long := time.Since(since); long < steadyFor {
			return fmt.Errorf("%s: everything is in sync, but only since %v", when, long)
		}
		return nil
	})
}

// recovers waits until everything is well by itself.
func (c *chaos) recovers(ctx context.Context) error {
	c.Say("no more faults: everything must become well by itself")
	err := c.heal(ctx)
	if err == nil {
		err = c.whole(ctx, "in the end")
	}
	if err == nil {
		err = c.WaitHealthy(ctx, 180*time.Second)
	}
	if err == nil {
		err = c.Eventually(ctx, 60*time.Second, c.background.settled)
	}
	return err
}

// finish reads everything back and says what all of it shows.
func (c *chaos) finish(ctx context.Context) error {
	err := c.heal(ctx) // a step that failed may have left something
	if !c.unsafe {     // there the logs were set back under them
		err = errors.Join(err, c.clients.awaitTails(ctx), c.clients.awaitGroups(ctx), c.pipelines.settle(ctx))
		c.pipelines.stop()
	}
	c.Say("stop writing and read everything back")
	limited, cancel := context.WithTimeout(ctx, wait.Scaled(2*time.Minute))
	defer cancel()
	err = errors.Join(err, c.clients.stop(limited), c.clients.drainAll(limited))
	report, auditErr := c.finishAudit(ctx)
	dir := filepath.Dir(c.Dir)
	err = errors.Join(err, auditErr, c.clients.record.save(dir))
	complaints := c.clients.record.complaints()

	err = errors.Join(err, c.reportFaults())
	verdict, judged := judge(c.clients.record.histories())
	if c.unsafe {
		judged = verdict.mustBeBad()
	} else {
		fmt.Printf("  %s\n", c.pipelines)
		judged = errors.Join(complaints, judged, c.background.moved(), c.clients.record.pipelines.judge(), c.pipelines.exercised())
	}
	err = errors.Join(err, judged)
	if report != nil {
		fmt.Printf("  CR audit: %s\n", report)
		err = errors.Join(err, errors.Join(report.Errors...))
	}
	if err != nil {
		fmt.Printf("\n  the histories are checked again by: go run ./test/chaos -check %s\n", dir)
	}
	return err
}

// reportFaults prints what was done to the cluster. It fails if a fault was never injected or a node ended by itself.
func (c *chaos) reportFaults() (err error) {
	var counts []string
	for _, k := range c.chosen {
		if n := c.injected[k.name]; n > 0 {
			counts = append(counts, fmt.Sprintf("%s %d", k.name, n))
		}
	}
	fmt.Printf("\n  SEED=%d\n  faults injected: %s\n", c.seed, strings.Join(counts, ", "))
	for _, text := range c.notRun {
		fmt.Printf("  NOT RUN: %s\n", text)
	}
	fmt.Printf("  meanwhile: %s\n", c.background)
	for _, what := range c.audit.endedByThemselves() {
		err = errors.Join(err, errors.New(what))
	}
	if missing := c.missing(); len(missing) > 0 {
		err = errors.Join(err, fmt.Errorf("faults that were never injected: %s", strings.Join(missing, ", ")))
	}
	return err
}

// heal takes all rules away, wakes who sleeps and sets the clocks right: a fault that failed midway may have left them.
func (c *chaos) heal(ctx context.Context) error {
	err := c.remote.Fault(ctx, localkube.FaultRequest{Action: "heal", From: "*", To: "*", Listener: "*"})
	for _, pod := range slices.Concat(c.dataPods, c.voterPods) {
		_, _ = resume(c.Dir, pod) // none may run just now
		err = errors.Join(err, localkube.SetClock(c.Dir, pod, 0))
	}
	return err
}
