package main

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/test/sim/simulator"
)

// proof plays schedules until there are as many as were asked for, or one fails.
type proof struct {
	shrinkRuns     int // bounds the work on making a failure smaller
	limit          time.Duration
	seed           uint64
	disk           simulator.DiskMode
	workers, twice int
	failed         atomic.Pointer[string]
	started        time.Time
}

// run plays the given number of schedules of each simulation, and returns the exit code.
func (p *proof) run(schedules []int) int {
	fmt.Printf("sim: %d schedules at a time, SEED=%d\n", p.workers, p.seed)
	p.started = time.Now()
	missed := false
	for i, count := range schedules {
		if count > 0 && p.failed.Load() == nil {
			missed = p.playAll(simulations[i], count) || missed
		}
	}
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

// playAll plays count schedules and prints its progress. It reports whether it missed a schedule or a kind of event.
func (p *proof) playAll(s simulation, count int) (missed bool) {
	t := &tally{}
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
				p.play(s, p.seed+uint64(i), t)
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
			fmt.Printf("  %s %6d/%d in %4.0fs\n", s.name, done.Load(), count, time.Since(started).Seconds())
			continue
		case <-over:
		}
		break
	}
	took := time.Since(started)
	fmt.Printf("%s: %d schedules, seeds %d to %d, in %s (%.1f ms of a core each)\n%s\n", s.name, done.Load(), p.seed, p.seed+uint64(max(done.Load(), 1))-1,
		took.Round(100*time.Millisecond), float64(took.Milliseconds())*float64(min(p.workers, count))/float64(max(done.Load(), 1)), t)
	if names := t.counts.zeros(); done.Load() >= 1000 && len(names) > 0 {
		fmt.Printf("sim: MISSED: no schedule met %v\n", names)
		missed = true
	}
	return missed || done.Load() < int64(count)
}

func (p *proof) fail(text string) { p.failed.CompareAndSwap(nil, &text) }

// play runs one schedule. It shrinks a failure, and repeats some schedules to check that they are deterministic.
func (p *proof) play(s simulation, seed uint64, t *tally) {
	sch := schedule{seed: seed, disk: p.disk}
	r := s.run(schedule{seed: seed, disk: p.disk, visit: t.states.add})
	if r.Violation != "" {
		fmt.Printf("sim: schedule %d breaks %s; making it smaller\n", seed, simulator.InvariantOf(r.Violation))
		small := schedule{seed: seed, disk: p.disk, skip: s.shrink(sch, p.shrinkRuns), verbose: true}
		shrunk := s.run(small)
		p.fail(fmt.Sprintf("%s\nFAILED: seed %d: %s\nreplay:  %s\nshrunk to %d of %d events: %s\nreplay:  %s\n",
			shrunk.Trace, seed, r.Violation, s.replayCommand(sch),
			len(shrunk.Played), len(r.Played), shrunk.Violation, s.replayCommand(small)))
		return
	}
	twice := p.twice > 0 && seed%uint64(p.twice) == 0
	if twice {
		if second := s.run(sch); second.Hash != r.Hash || second.Steps != r.Steps {
			p.fail(fmt.Sprintf("FAILED: seed %d is not played the same twice: trace %016x in %d steps, then %016x in %d\nreplay:  %s\n",
				seed, r.Hash, r.Steps, second.Hash, second.Steps, s.replayCommand(sch)))
			return
		}
	}
	t.add(r, twice)
}
