package main

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/sim"
)

// proof plays schedules until there are as many as were asked for, or one fails.
type proof struct {
	quorum, isr, groups, transactions, mirrors, tiers int
	shrinkRuns                                        int // bounds the work on making a failure smaller
	limit                                             time.Duration
	seed                                              uint64
	workers, twice                                    int
	failed                                            atomic.Pointer[string]
	started                                           time.Time
}

func (p *proof) run() int {
	fmt.Printf("sim: %d schedules of the quorum, %d of the ISR protocol, %d of consumer groups, %d of transactions, %d of mirrors and %d of tiered storage, %d at a time, SEED=%d\n",
		p.quorum, p.isr, p.groups, p.transactions, p.mirrors, p.tiers, p.workers, p.seed)
	p.started = time.Now()
	missed := slices.Contains([]bool{
		playSuite(p, "quorum", p.quorum, &quorumTally{}, p.playQuorum),
		playSuite(p, "ISR", p.isr, &isrTally{}, p.playISR),
		playSuite(p, "groups", p.groups, &groupTally{}, p.playGroups),
		playSuite(p, "transactions", p.transactions, &transactionTally{}, p.playTransactions),
		playSuite(p, "mirrors", p.mirrors, &mirrorTally{}, p.playMirror),
		playSuite(p, "tier", p.tiers, &tierTally{}, p.playTier),
	}, true)
	switch failure := p.failed.Load(); {
	case failure != nil:
		fmt.Print(*failure)
		fmt.Println("sim: 1 failure")
		return 1
	case missed:
		fmt.Println("sim: MISSED: fewer schedules than asked for; give it more time (-for)")
		return 1
	}
	fmt.Println("sim: 0 failures")
	return 0
}

// tally says what was counted.
type tally interface {
	line() string
	missing() []string
	fmt.Stringer
}

// playSuite skips a suite that has no schedules, or follows a failure.
func playSuite[T tally](p *proof, what string, count int, t T, one func(T, uint64)) (missed bool) {
	return count > 0 && p.failed.Load() == nil && p.playAll(what, count, func(seed uint64) { one(t, seed) }, t)
}

// playAll plays a number of schedules, says every few seconds how far it is, and whether it missed something.
func (p *proof) playAll(what string, count int, one func(seed uint64), t tally) (missed bool) {
	started := time.Now()
	var next, done atomic.Int64
	var wg sync.WaitGroup
	for range p.workers {
		wg.Go(func() {
			for p.failed.Load() == nil && (p.limit == 0 || time.Since(p.started) < p.limit) {
				i := next.Add(1) - 1
				if i >= int64(count) {
					return
				}
				one(p.seed + uint64(i))
				done.Add(1)
			}
		})
	}
	over := make(chan struct{})
	go func() { wg.Wait(); close(over) }()
	progress := time.NewTicker(5 * time.Second)
	defer progress.Stop()
	for {
		select {
		case <-progress.C:
			fmt.Printf("  %s %6d/%d in %4.0fs: %s\n", what, done.Load(), count, time.Since(started).Seconds(), t.line())
			continue
		case <-over:
		}
		break
	}
	took := time.Since(started)
	fmt.Printf("%s: %d schedules, seeds %d to %d, in %s (%.1f ms of a core each)\n%s\n", what, done.Load(), p.seed, p.seed+uint64(max(done.Load(), 1))-1,
		took.Round(100*time.Millisecond), float64(took.Milliseconds())*float64(min(p.workers, count))/float64(max(done.Load(), 1)), t)
	if names := t.missing(); done.Load() >= 1000 && len(names) > 0 {
		fmt.Printf("sim: MISSED: no schedule met %v\n", names)
		missed = true
	}
	return missed || done.Load() < int64(count)
}

func (p *proof) fail(text string) { p.failed.CompareAndSwap(nil, &text) }

func (p *proof) playQuorum(t *quorumTally, seed uint64) {
	opts := sim.QuorumOptions{Seed: seed}
	visited := opts
	visited.Visit = t.states.add
	r := sim.RunQuorum(visited)
	again, held := p.judge(schedule{
		name: fmt.Sprint(seed), seed: seed, report: r.Report, replay: sim.ReplayQuorum(opts),
		again: func() sim.Report { return sim.RunQuorum(opts).Report },
		shrink: func() (sim.Report, string) {
			small, shrunk := sim.ShrinkQuorum(opts, p.shrinkRuns)
			return shrunk.Report, sim.ReplayQuorum(small)
		},
	})
	if held {
		t.took(r.Steps, r.Counts, again)
	}
}

func (p *proof) playISR(t *isrTally, seed uint64) {
	opts := sim.ISROptions{Seed: seed}
	visited := opts
	visited.Visit = t.states.add
	r := sim.RunISR(visited)
	again, held := p.judge(schedule{
		name: fmt.Sprintf("%d (%s)", seed, r.Disk), seed: seed, report: r.Report, replay: sim.ReplayISR(opts),
		again: func() sim.Report { return sim.RunISR(opts).Report },
		shrink: func() (sim.Report, string) {
			small, shrunk := sim.ShrinkISR(opts, p.shrinkRuns)
			return shrunk.Report, sim.ReplayISR(small)
		},
	})
	if held {
		t.took(r.Steps, r.Counts, again)
	}
}

func (p *proof) playGroups(t *groupTally, seed uint64) {
	opts := sim.GroupOptions{Seed: seed}
	r := sim.RunGroups(opts)
	again, held := p.judge(schedule{
		name: fmt.Sprint(seed), seed: seed, report: r.Report, replay: sim.ReplayGroups(opts),
		again: func() sim.Report { return sim.RunGroups(opts).Report },
		shrink: func() (sim.Report, string) {
			small, shrunk := sim.ShrinkGroups(opts, p.shrinkRuns)
			return shrunk.Report, sim.ReplayGroups(small)
		},
	})
	if held {
		t.took(r.Steps, r.Counts, again)
	}
}

func (p *proof) playTransactions(t *transactionTally, seed uint64) {
	opts := sim.TransactionOptions{Seed: seed}
	r := sim.RunTransactions(opts)
	again, held := p.judge(schedule{
		name: fmt.Sprint(seed), seed: seed, report: r.Report, replay: sim.ReplayTransactions(opts),
		again: func() sim.Report { return sim.RunTransactions(opts).Report },
		shrink: func() (sim.Report, string) {
			small, shrunk := sim.ShrinkTransactions(opts, p.shrinkRuns)
			return shrunk.Report, sim.ReplayTransactions(small)
		},
	})
	if held {
		t.took(r.Steps, r.Counts, again)
	}
}

func (p *proof) playMirror(t *mirrorTally, seed uint64) {
	opts := sim.MirrorOptions{Seed: seed}
	r := sim.RunMirror(opts)
	again, held := p.judge(schedule{
		name: fmt.Sprint(seed), seed: seed, report: r.Report, replay: sim.ReplayMirror(opts),
		again: func() sim.Report { return sim.RunMirror(opts).Report },
		shrink: func() (sim.Report, string) {
			small, shrunk := sim.ShrinkMirror(opts, p.shrinkRuns)
			return shrunk.Report, sim.ReplayMirror(small)
		},
	})
	if held {
		t.took(r.Steps, r.Counts, again)
	}
}

func (p *proof) playTier(t *tierTally, seed uint64) {
	opts := sim.TierOptions{Seed: seed}
	r := sim.RunTier(opts)
	again, held := p.judge(schedule{
		name: fmt.Sprint(seed), seed: seed, report: r.Report, replay: sim.ReplayTier(opts),
		again: func() sim.Report { return sim.RunTier(opts).Report },
		shrink: func() (sim.Report, string) {
			small, shrunk := sim.ShrinkTier(opts, p.shrinkRuns)
			return shrunk.Report, sim.ReplayTier(small)
		},
	})
	if held {
		t.took(r.Steps, r.Counts, again)
	}
}

// schedule is one of any kind that was played.
type schedule struct {
	name   string
	seed   uint64
	report sim.Report
	replay string                      // the command
	again  func() sim.Report           // plays it a second time
	shrink func() (sim.Report, string) // makes it smaller, with the command that plays what is left
}

// judge says whether a schedule held, having been played a second time or not.
func (p *proof) judge(s schedule) (again, held bool) {
	r := s.report
	if r.Violation != "" {
		fmt.Printf("sim: schedule %d breaks %s; making it smaller\n", s.seed, sim.InvariantOf(r.Violation))
		shrunk, replay := s.shrink()
		p.fail(fmt.Sprintf("%s\nFAILED: seed %s: %s\nreplay:  %s\nshrunk to %d of %d events: %s\nreplay:  %s\n", shrunk.Trace, s.name, r.Violation,
			s.replay, len(shrunk.Played), len(r.Played), shrunk.Violation, replay))
		return false, false
	}
	if p.twice <= 0 || s.seed%uint64(p.twice) != 0 {
		return false, true
	}
	if second := s.again(); second.Hash != r.Hash || second.Steps != r.Steps {
		p.fail(fmt.Sprintf("FAILED: seed %d is not played the same twice: trace %016x in %d steps, then %016x in %d\nreplay:  %s\n",
			s.seed, r.Hash, r.Steps, second.Hash, second.Steps, s.replay))
		return true, false
	}
	return true, true
}
