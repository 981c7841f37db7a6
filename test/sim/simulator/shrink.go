package simulator

import (
	"fmt"
	"slices"
	"strings"
)

// InvariantOf is the name that a violation begins with.
func InvariantOf(violation string) string {
	name, _, _ := strings.Cut(violation, ":")
	return name
}

// Report is what a schedule came to.
type Report struct {
	Violation string // begins with the invariant's name; empty when all held and everything healed
	Hash      uint64
	Trace     string
	Steps     int
	// Played are the faults and requests that happened, Traits those of the schedule, both as Skip has them.
	Played, Traits []string
}

// shrink makes a failing schedule smaller: it leaves out faults, proposals and traits as long as the same invariant
// breaks, first many at a time, then ever fewer (delta debugging), in at most so many runs. It returns what is left out,
// with what of the plan does not come to happen then. A schedule that does not fail stays as it is otherwise.
func shrink(skip Skip, runs int, plan *schedule, play func(Skip) Report) Skip {
	least := play(skip)
	if want := InvariantOf(least.Violation); want != "" {
		skip, least = leaveOut(skip, least, func(smaller Skip) (Report, bool) {
			if runs--; runs < 0 {
				return Report{}, false
			}
			r := play(smaller)
			return r, InvariantOf(r.Violation) == want
		})
	}
	return skip.with(plan.unplayed(least.Played))
}

// leaveOut goes on from a schedule to smaller ones that still fail.
func leaveOut(skip Skip, least Report, fails func(Skip) (Report, bool)) (Skip, Report) {
	try := func(leave []string) {
		smaller := skip.with(leave)
		if r, still := fails(smaller); still {
			skip, least = smaller, r
		}
	}
	for _, trait := range least.Traits {
		try([]string{trait})
	}
	for before := len(least.Played) + 1; len(least.Played) < before; {
		before = len(least.Played)
		for size := (before + 1) / 2; size > 0; size /= 2 {
			// From the end: what happened last is less likely to have brought the rest about.
			for end := len(least.Played); end > 0; {
				part := least.Played[max(0, end-size):end]
				end -= len(part)
				try(part)
				end = min(end, len(least.Played))
			}
		}
	}
	return skip, least
}

// ShrinkQuorum makes a failing schedule of the quorum smaller, in at most so many runs. It returns what is left of the
// schedule and its report, with the text of the trace.
func ShrinkQuorum(opts QuorumOptions, runs int) (QuorumOptions, QuorumReport) {
	opts.Visit = nil
	opts.Skip = shrink(opts.Skip, runs, &newQuorumPlan(opts).schedule, func(skip Skip) Report {
		o := opts
		o.Skip = skip
		return RunQuorum(o).Report
	})
	opts.Verbose = true
	return opts, RunQuorum(opts)
}

// ShrinkISR is ShrinkQuorum of an ISR schedule.
func ShrinkISR(opts ISROptions, runs int) (ISROptions, ISRReport) {
	opts.Visit = nil
	opts.Skip = shrink(opts.Skip, runs, &newISRPlan(opts).schedule, func(skip Skip) Report {
		o := opts
		o.Skip = skip
		return RunISR(o).Report
	})
	opts.Verbose = true
	return opts, RunISR(opts)
}

// ShrinkGroups is ShrinkQuorum for a schedule of consumer groups.
func ShrinkGroups(opts GroupOptions, runs int) (GroupOptions, GroupReport) {
	opts.Skip = shrink(opts.Skip, runs, &newGroupSim(opts).plan.schedule, func(skip Skip) Report {
		return RunGroups(GroupOptions{Seed: opts.Seed, Skip: skip}).Report
	})
	opts.Verbose = true
	return opts, RunGroups(opts)
}

// ShrinkTransactions is ShrinkQuorum for a schedule of transactions.
func ShrinkTransactions(opts TransactionOptions, runs int) (TransactionOptions, TransactionReport) {
	opts.Skip = shrink(opts.Skip, runs, &newTxnSim(opts).plan.schedule, func(skip Skip) Report {
		return RunTransactions(TransactionOptions{Seed: opts.Seed, Skip: skip}).Report
	})
	opts.Verbose = true
	return opts, RunTransactions(opts)
}

// ShrinkQueues is ShrinkQuorum for a schedule of a share group.
func ShrinkQueues(opts QueueOptions, runs int) (QueueOptions, QueueReport) {
	opts.Skip = shrink(opts.Skip, runs, &newQueueSim(opts).plan.schedule, func(skip Skip) Report {
		return RunQueues(QueueOptions{Seed: opts.Seed, Skip: skip}).Report
	})
	opts.Verbose = true
	return opts, RunQueues(opts)
}

// ReplayTransactions is ReplayQuorum for a schedule of transactions.
func ReplayTransactions(o TransactionOptions) string {
	return replay("-replay-transactions", o.Seed, "-skip", o.Skip.String())
}

// ShrinkMirror is ShrinkQuorum for a schedule of a mirror.
func ShrinkMirror(o MirrorOptions, runs int) (MirrorOptions, MirrorReport) {
	o.Skip = shrink(o.Skip, runs, newMirrorSim(MirrorOptions{Seed: o.Seed}).plan, func(skip Skip) Report {
		return RunMirror(MirrorOptions{Seed: o.Seed, Skip: skip}).Report
	})
	o.Verbose = true
	return o, RunMirror(o)
}

// ReplayMirror is ReplayQuorum for a schedule of a mirror.
func ReplayMirror(o MirrorOptions) string {
	return replay("-replay-mirror", o.Seed, "-skip", o.Skip.String())
}

// ShrinkTier is ShrinkQuorum for a schedule of tiered storage.
func ShrinkTier(o TierOptions, runs int) (TierOptions, TierReport) {
	o.Skip = shrink(o.Skip, runs, newTierSim(TierOptions{Seed: o.Seed}).plan, func(skip Skip) Report {
		return RunTier(TierOptions{Seed: o.Seed, Skip: skip}).Report
	})
	o.Verbose = true
	return o, RunTier(o)
}

// ReplayTier is ReplayQuorum for a schedule of tiered storage.
func ReplayTier(o TierOptions) string {
	return replay("-replay-tier", o.Seed, "-skip", o.Skip.String())
}

// ReplayGroups is ReplayQuorum for a schedule of consumer groups.
func ReplayGroups(o GroupOptions) string {
	return replay("-replay-groups", o.Seed, "-skip", o.Skip.String())
}

// ReplayQuorum is the one command that plays a schedule again and prints its trace.
func ReplayQuorum(o QuorumOptions) string {
	return replay("-replay", o.Seed, "-skip", o.Skip.String())
}

// ReplayISR is ReplayQuorum of an ISR schedule.
func ReplayISR(o ISROptions) string {
	return replay("-replay-isr", o.Seed, "-disk", string(o.Disk), "-skip", o.Skip.String())
}

// replay is the command with those of the flags, each followed by its value, that have one.
func replay(flag string, seed uint64, flags ...string) string {
	command := fmt.Sprintf("go run ./test/sim %s=%d", flag, seed)
	for pair := range slices.Chunk(flags, 2) {
		if pair[1] != "" {
			command += fmt.Sprintf(" %s=%s", pair[0], pair[1])
		}
	}
	return command
}
