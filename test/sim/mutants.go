package main

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/test/sim/simulator"
)

// mutant is a broken rule of any simulation.
type mutant struct {
	name, mistake string
	within        int
	disk          simulator.DiskMode // the only mode in which it shows, if any
	overlay       *overlay           // nil if it is built in
	of            simulation
}

func builtInISRMutants() (list []mutant) {
	for _, m := range simulator.ISRMutants {
		list = append(list, mutant{name: m.Name, mistake: m.Mistake, within: m.Within, disk: m.Disk})
	}
	return list
}

func (s simulation) mutants() []mutant {
	list := slices.Clone(s.builtIn)
	for _, o := range s.overlays {
		list = append(list, mutant{name: o.name, mistake: o.mistake, within: o.within, disk: o.disk, overlay: &o})
	}
	for i := range list {
		list[i].of = s
	}
	return list
}

// mutants returns those of every simulation.
func mutants() (list []mutant) {
	for _, s := range simulations {
		list = append(list, s.mutants()...)
	}
	return list
}

func (m mutant) schedule(seed uint64) schedule {
	return schedule{seed: seed, mutant: m.name, disk: m.disk}
}

// hunt plays schedules against each mutant until one catches it, and fails when one survives.
func (p *proof) hunt(only []string) int {
	fmt.Printf("sim: %d mutants, SEED=%d\n", len(mutants()), p.seed)
	started := time.Now()
	list := slices.DeleteFunc(mutants(), func(m mutant) bool { return len(only) > 0 && !slices.Contains(only, m.name) })
	if slices.ContainsFunc(list, func(m mutant) bool { return m.overlay != nil }) {
		program, remove, err := buildOverlays(list...)
		if err != nil {
			fmt.Println("sim:", err)
			return 1
		}
		defer remove()
		p.mutated = program
	}
	survivors, tried := 0, len(list)
	for _, m := range list {
		seed, violation, n, err := p.find(m)
		if err != nil {
			survivors++
			fmt.Printf("  NOT PLAYED %-18s %v\n", m.name, err)
			continue
		}
		if violation == "" {
			survivors++
			fmt.Printf("  SURVIVED %-20s %s: not caught within %d schedules\n", m.name, m.mistake, m.within)
			continue
		}
		fmt.Printf("  caught   %-20s by %-27s schedule %5d of at most %5d: %s\n           %s\n",
			m.name, simulator.InvariantOf(violation), n, m.within, m.mistake, m.of.replayCommand(m.schedule(seed)))
	}
	fmt.Printf("sim: %d of %d mutants caught in %s\n", tried-survivors, tried, time.Since(started).Round(time.Second))
	if survivors > 0 || tried == 0 {
		return 1
	}
	return 0
}

// find is catch for any mutant.
func (p *proof) find(m mutant) (seed uint64, violation string, n int, err error) {
	if m.overlay == nil {
		seed, violation, n = p.catch(m)
		return seed, violation, n, nil
	}
	if seed, violation, n, err = p.catchOverlay(m.overlay, m.of.name); violation != "" {
		if unmutated := m.of.run(schedule{seed: seed, disk: m.disk}).Violation; unmutated != "" {
			err = fmt.Errorf("seed %d fails without the mutant too: %s", seed, unmutated)
		}
	}
	return seed, violation, n, err
}

// catch returns the first schedule that catches a mutant, and which it was, from 1 on.
func (p *proof) catch(m mutant) (seed uint64, violation string, n int) {
	var next atomic.Int64
	var mu sync.Mutex
	var wg sync.WaitGroup
	first := int64(m.within) + 1
	for range p.workers {
		wg.Go(func() {
			for {
				i := next.Add(1)
				mu.Lock()
				over := i >= first || i > int64(m.within)
				mu.Unlock()
				if over {
					return
				}
				if found := m.of.run(m.schedule(p.seed + uint64(i) - 1)).Violation; found != "" {
					mu.Lock()
					if i < first {
						first, violation = i, found
					}
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	return p.seed + uint64(first) - 1, violation, int(first)
}
