package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/test/sim/simulator"
)

// simulation is one kind of schedule. Its row in simulations gives it flags, runs, replays and mutants.
type simulation struct {
	name       string // also the flag that sets the number of schedules
	replayFlag string
	about      string
	schedules  int // in a full run
	overlays   []overlay

	run func(schedule) result
	// shrink returns the events that a failing schedule does not need.
	shrink func(s schedule, runs int) simulator.Skip
}

// schedule selects one run. A simulation ignores the fields that it does not support.
type schedule struct {
	seed    uint64
	skip    simulator.Skip
	disk    simulator.DiskMode
	mutant  string // only for the replay command: the mutated program runs the schedule
	verbose bool
	visit   func(state uint64)
}

type result struct {
	simulator.Report
	counts counts
}

var simulations = []simulation{
	{
		name: "quorum", replayFlag: "replay", about: "the metadata quorum",
		schedules: 20_000, overlays: quorumMutants,
		run: func(s schedule) result {
			r := simulator.RunQuorum(simulator.QuorumOptions{Seed: s.seed, Skip: s.skip, Verbose: s.verbose, Visit: s.visit})
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkQuorum(simulator.QuorumOptions{Seed: s.seed}, runs)
			return small.Skip
		},
	},
	{
		name: "isr", replayFlag: "replay-isr", about: "partitions, nodes, controllers and quorum together",
		schedules: 10_000, overlays: slices.Concat(isrMutants, controllerMutants),
		run: func(s schedule) result {
			r := simulator.RunISR(simulator.ISROptions{
				Seed: s.seed, Skip: s.skip, Disk: s.disk, Verbose: s.verbose, Visit: s.visit,
			})
			r.Traits = append(r.Traits, "disk="+string(r.Disk))
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkISR(simulator.ISROptions{Seed: s.seed, Disk: s.disk}, runs)
			return small.Skip
		},
	},
	{
		name: "groups", replayFlag: "replay-groups", about: "consumer groups",
		schedules: 2_000, overlays: groupMutants,
		run: func(s schedule) result {
			r := simulator.RunGroups(simulator.GroupOptions{Seed: s.seed, Skip: s.skip, Verbose: s.verbose})
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkGroups(simulator.GroupOptions{Seed: s.seed}, runs)
			return small.Skip
		},
	},
	{
		name: "transactions", replayFlag: "replay-transactions", about: "transactions",
		schedules: 2_000, overlays: transactionMutants,
		run: func(s schedule) result {
			r := simulator.RunTransactions(simulator.TransactionOptions{Seed: s.seed, Skip: s.skip, Verbose: s.verbose})
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkTransactions(simulator.TransactionOptions{Seed: s.seed}, runs)
			return small.Skip
		},
	},
	{
		name: "queues", replayFlag: "replay-queues", about: "a share group",
		schedules: 2_000, overlays: queueMutants,
		run: func(s schedule) result {
			r := simulator.RunQueues(simulator.QueueOptions{Seed: s.seed, Skip: s.skip, Verbose: s.verbose})
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkQueues(simulator.QueueOptions{Seed: s.seed}, runs)
			return small.Skip
		},
	},
	{
		name: "mirrors", replayFlag: "replay-mirror", about: "a mirror between 2 clusters",
		schedules: 2_000, overlays: mirrorMutants,
		run: func(s schedule) result {
			r := simulator.RunMirror(simulator.MirrorOptions{Seed: s.seed, Skip: s.skip, Verbose: s.verbose})
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkMirror(simulator.MirrorOptions{Seed: s.seed}, runs)
			return small.Skip
		},
	},
	{
		name: "tier", replayFlag: "replay-tier", about: "a partition with tiered storage or a backup",
		schedules: 2_000, overlays: tierMutants,
		run: func(s schedule) result {
			r := simulator.RunTier(simulator.TierOptions{Seed: s.seed, Skip: s.skip, Verbose: s.verbose})
			return result{Report: r.Report, counts: countsOf(r.Counts)}
		},
		shrink: func(s schedule, runs int) simulator.Skip {
			small, _ := simulator.ShrinkTier(simulator.TierOptions{Seed: s.seed}, runs)
			return small.Skip
		},
	},
}

// replayArgs returns the arguments with which this program prints the schedule's trace.
func (s simulation) replayArgs(sch schedule) []string {
	args := []string{fmt.Sprintf("-%s=%d", s.replayFlag, sch.seed)}
	for _, flag := range [][2]string{{"-disk=", string(sch.disk)}, {"-mutant=", sch.mutant}, {"-skip=", sch.skip.String()}} {
		if flag[1] != "" {
			args = append(args, flag[0]+flag[1])
		}
	}
	return args
}

func (s simulation) replayCommand(sch schedule) string {
	return "go run ./test/sim " + strings.Join(s.replayArgs(sch), " ")
}
