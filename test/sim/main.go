package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/sim"
)

func main() {
	p := &proof{}
	flag.IntVar(&p.quorum, "quorum", 20_000, "schedules of the metadata quorum")
	flag.IntVar(&p.isr, "isr", 10_000, "schedules of partitions, nodes, controllers and quorum together")
	flag.IntVar(&p.groups, "groups", 2_000, "schedules of consumer groups on such a cluster")
	flag.IntVar(&p.transactions, "transactions", 2_000, "schedules of transactions on such a cluster")
	flag.IntVar(&p.mirrors, "mirrors", 2_000, "schedules of a mirror between 2 clusters")
	flag.IntVar(&p.tiers, "tier", 2_000, "schedules of a partition with tiered storage or a backup")
	flag.IntVar(&p.shrinkRuns, "shrink", 2_000, "runs to spend on making a failing schedule smaller")
	flag.DurationVar(&p.limit, "for", 0, "stop after this time, and fail if schedules remain; 0: no limit")
	flag.Uint64Var(&p.seed, "seed", 0, "the seed of the first schedule; 0: a fresh one, which is printed")
	flag.IntVar(&p.workers, "workers", runtime.GOMAXPROCS(0), "schedules at a time")
	flag.IntVar(&p.twice, "twice", 50, "play each so-manyth schedule a second time and compare")
	mutants := flag.Bool("mutants", false, "show that every mutant is caught within its number of schedules")
	replay := flag.Uint64("replay", 0, "play the quorum's schedule of this seed alone and print its trace")
	replayISR := flag.Uint64("replay-isr", 0, "the same of an ISR schedule")
	replayGroups := flag.Uint64("replay-groups", 0, "the same for a schedule of consumer groups")
	replayTransactions := flag.Uint64("replay-transactions", 0, "the same for a schedule of transactions")
	replayMirror := flag.Uint64("replay-mirror", 0, "the same for a schedule of a mirror")
	replayTier := flag.Uint64("replay-tier", 0, "the same for a schedule of tiered storage")
	disk := flag.String("disk", "", "with -replay-isr: the disk mode, where it does not follow from the seed")
	skip := flag.String("skip", "", "with any -replay flag: what is left out of the schedule")
	mutant := flag.String("mutant", "", "with any -replay flag: the rule that is broken; with -mutants: only these, separated by commas")
	flag.Parse()
	// Schedules leave much garbage and keep little.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(2 << 30)
	left, err := sim.ParseSkip(*skip)
	switch {
	case err != nil:
		fmt.Fprintln(os.Stderr, "sim: -skip:", err)
		os.Exit(2)
	case *replay != 0:
		os.Exit(play(sim.QuorumOptions{Seed: *replay, Skip: left, Mutant: raft.Mutant(*mutant), Verbose: true}))
	case *replayISR != 0 && findOverlay(isrMutants, *mutant) != nil:
		os.Exit(findOverlay(isrMutants, *mutant).replay(fmt.Sprint("-replay-isr=", *replayISR), "-disk="+*disk, "-skip="+*skip))
	case *replayISR != 0:
		os.Exit(playISR(sim.ISROptions{Seed: *replayISR, Skip: left, Disk: sim.DiskMode(*disk), Mutant: *mutant, Verbose: true}))
	case *replayGroups != 0 && findOverlay(groupMutants, *mutant) != nil:
		os.Exit(findOverlay(groupMutants, *mutant).replay(fmt.Sprint("-replay-groups=", *replayGroups), "-skip="+*skip))
	case *replayGroups != 0 && *mutant != "":
		fmt.Fprintf(os.Stderr, "sim: -mutant: %q is not a mutant of consumer groups; test/sim/groupmutants.go lists them\n", *mutant)
		os.Exit(2)
	case *replayGroups != 0:
		os.Exit(playGroups(sim.GroupOptions{Seed: *replayGroups, Skip: left, Verbose: true}))
	case *replayTransactions != 0 && findOverlay(transactionMutants, *mutant) != nil:
		os.Exit(findOverlay(transactionMutants, *mutant).replay(fmt.Sprint("-replay-transactions=", *replayTransactions), "-skip="+*skip))
	case *replayTransactions != 0 && *mutant != "":
		fmt.Fprintf(os.Stderr, "sim: -mutant: %q is not a mutant of transactions; test/sim/txnmutants.go lists them\n", *mutant)
		os.Exit(2)
	case *replayTransactions != 0:
		os.Exit(playTransactions(sim.TransactionOptions{Seed: *replayTransactions, Skip: left, Verbose: true}))
	case *replayMirror != 0 && findOverlay(mirrorMutants, *mutant) != nil:
		os.Exit(findOverlay(mirrorMutants, *mutant).replay(fmt.Sprint("-replay-mirror=", *replayMirror), "-skip="+*skip))
	case *replayMirror != 0 && *mutant != "":
		fmt.Fprintf(os.Stderr, "sim: -mutant: %q is not a mutant of mirrors; test/sim/mirrormutants.go lists them\n", *mutant)
		os.Exit(2)
	case *replayMirror != 0:
		os.Exit(playMirror(sim.MirrorOptions{Seed: *replayMirror, Skip: left, Verbose: true}))
	case *replayTier != 0 && findOverlay(tierMutants, *mutant) != nil:
		os.Exit(findOverlay(tierMutants, *mutant).replay(fmt.Sprint("-replay-tier=", *replayTier), "-skip="+*skip))
	case *replayTier != 0 && *mutant != "":
		fmt.Fprintf(os.Stderr, "sim: -mutant: %q is not a mutant of tiered storage; test/sim/tiermutants.go lists them\n", *mutant)
		os.Exit(2)
	case *replayTier != 0:
		os.Exit(playTier(sim.TierOptions{Seed: *replayTier, Skip: left, Verbose: true}))
	}
	if p.seed == 0 {
		p.seed = rand.Uint64N(1 << 48)
	}
	if *mutants {
		os.Exit(p.hunt(strings.FieldsFunc(*mutant, func(r rune) bool { return r == ',' })))
	}
	os.Exit(p.run())
}

// play plays one schedule and tells all of it.
func play(opts sim.QuorumOptions) int {
	r := sim.RunQuorum(opts)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d: traits %v, %d steps, trace %016x, %+v\n", opts.Seed, r.Traits, r.Steps, r.Hash, r.Counts)
	return verdict(r.Violation)
}

func playISR(opts sim.ISROptions) int {
	r := sim.RunISR(opts)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d (%s): %d steps, trace %016x, %+v\n", opts.Seed, r.Disk, r.Steps, r.Hash, r.Counts)
	return verdict(r.Violation)
}

func playGroups(opts sim.GroupOptions) int {
	r := sim.RunGroups(opts)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d: %d steps, trace %016x, %+v\n", opts.Seed, r.Steps, r.Hash, r.Counts)
	return verdict(r.Violation)
}

func playTransactions(opts sim.TransactionOptions) int {
	r := sim.RunTransactions(opts)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d: %d steps, trace %016x, %+v\n", opts.Seed, r.Steps, r.Hash, r.Counts)
	return verdict(r.Violation)
}

func playMirror(opts sim.MirrorOptions) int {
	r := sim.RunMirror(opts)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d: traits %v, %d steps, trace %016x, %+v\n", opts.Seed, r.Traits, r.Steps, r.Hash, r.Counts)
	return verdict(r.Violation)
}

func playTier(opts sim.TierOptions) int {
	r := sim.RunTier(opts)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d: traits %v, %d steps, trace %016x, %+v\n", opts.Seed, r.Traits, r.Steps, r.Hash, r.Counts)
	return verdict(r.Violation)
}

func verdict(violation string) int {
	if violation != "" {
		fmt.Println("FAILED:", violation)
		return 1
	}
	fmt.Println("every invariant held, and everything healed")
	return 0
}
