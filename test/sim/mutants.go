package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/test/sim/simulator"
)

// mutant is an overlay with the simulation that must catch it.
type mutant struct {
	overlay
	of simulation
}

// mutants returns those of every simulation.
func mutants() (list []mutant) {
	for _, s := range simulations {
		for _, o := range s.overlays {
			list = append(list, mutant{overlay: o, of: s})
		}
	}
	return list
}

// hunt plays schedules against the named mutants, or all, until each is caught. It returns the exit code.
func (p *proof) hunt(only []string) int {
	list := slices.DeleteFunc(mutants(), func(m mutant) bool { return len(only) > 0 && !slices.Contains(only, m.name) })
	fmt.Printf("sim: %d mutants, SEED=%d\n", len(list), p.seed)
	started := time.Now()
	program, remove, err := buildMutants(list...)
	if err != nil {
		fmt.Println("sim:", err)
		return 1
	}
	defer remove()
	caught := 0
	for _, m := range list {
		seed, violation, err := p.catch(program, m)
		switch {
		case err != nil:
			fmt.Printf("  NOT PLAYED %-18s %v\n", m.name, err)
		case violation == "":
			fmt.Printf("  SURVIVED %-20s %s: not caught within %d schedules\n", m.name, m.mistake, m.within)
		default:
			caught++
			fmt.Printf("  caught   %-20s by %-27s schedule %5d of at most %5d: %s\n           %s\n",
				m.name, simulator.InvariantOf(violation), seed-p.seed+1, m.within, m.mistake,
				m.of.replayCommand(schedule{seed: seed, disk: m.disk, mutant: m.name}))
		}
	}
	fmt.Printf("sim: %d of %d mutants caught in %s\n", caught, len(list), time.Since(started).Round(time.Second))
	if caught < len(list) || len(list) == 0 {
		return 1
	}
	return 0
}
