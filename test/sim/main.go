package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/test/sim/simulator"
)

func main() {
	p := &proof{}
	schedules, replays := make([]int, len(simulations)), make([]uint64, len(simulations))
	for i, s := range simulations {
		flag.IntVar(&schedules[i], s.name, s.schedules, "schedules of "+s.about)
		flag.Uint64Var(&replays[i], s.replayFlag, 0, "print the trace of this seed's schedule of "+s.about)
	}
	flag.IntVar(&p.shrinkRuns, "shrink", 2_000, "runs to spend on making a failing schedule smaller")
	flag.DurationVar(&p.limit, "for", 0, "stop after this time, and fail if schedules remain; 0: no limit")
	flag.Uint64Var(&p.seed, "seed", 0, "the seed of the first schedule; 0: a fresh one, which is printed")
	flag.IntVar(&p.workers, "workers", runtime.GOMAXPROCS(0), "schedules at a time")
	flag.IntVar(&p.twice, "twice", 50, "play each so-manyth schedule a second time and compare")
	mutants := flag.Bool("mutants", false, "show that every mutant is caught within its number of schedules")
	disk := flag.String("disk", "", "the disk mode of isr schedules; by default, it follows from the seed")
	skip := flag.String("skip", "", "with any -replay flag: what is left out of the schedule")
	mutant := flag.String("mutant", "", "with any -replay flag: the rule that is broken; with -mutants: only these, separated by commas")
	flag.Parse()
	// Schedules leave much garbage and keep little.
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(2 << 30)
	left, err := simulator.ParseSkip(*skip)
	if err != nil {
		fmt.Fprintln(os.Stderr, "sim: -skip:", err)
		os.Exit(2)
	}
	for i, seed := range replays {
		if seed != 0 {
			os.Exit(replay(simulations[i], schedule{seed: seed, skip: left, disk: simulator.DiskMode(*disk), mutant: *mutant}))
		}
	}
	p.disk = simulator.DiskMode(*disk)
	if p.seed == 0 {
		p.seed = rand.Uint64N(1 << 48)
	}
	if *mutants {
		os.Exit(p.hunt(strings.FieldsFunc(*mutant, func(r rune) bool { return r == ',' })))
	}
	os.Exit(p.run(schedules))
}

// replay prints the trace of one schedule, and returns the exit code.
func replay(s simulation, sch schedule) int {
	if sch.mutant != "" {
		i := slices.IndexFunc(s.overlays, func(o overlay) bool { return o.name == sch.mutant })
		if i < 0 {
			fmt.Fprintf(os.Stderr, "sim: -mutant: %q is not a mutant of %s; make sim MUTANTS=1 lists them\n", sch.mutant, s.about)
			return 2
		}
		sch.mutant = ""
		return mutant{overlay: s.overlays[i], of: s}.replay(sch)
	}
	sch.verbose = true
	r := s.run(sch)
	fmt.Print(r.Trace)
	fmt.Printf("seed %d: traits %v, %d steps, trace %016x, %s\n", sch.seed, r.Traits, r.Steps, r.Hash, r.counts)
	if r.Violation != "" {
		fmt.Println("FAILED:", r.Violation)
		return 1
	}
	fmt.Println("every invariant held, and everything healed")
	return 0
}
