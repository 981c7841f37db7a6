package simulator

import "testing"

func TestISRRunRepeatsItself(t *testing.T) {
	for seed := uint64(1); seed <= 10; seed++ {
		a, b := RunISR(ISROptions{Seed: seed, Visit: func(uint64) {}}), RunISR(ISROptions{Seed: seed, Verbose: true})
		if a.Hash != b.Hash || a.Steps != b.Steps {
			t.Fatalf("seed %d: hash %016x in %d steps, then %016x in %d", seed, a.Hash, a.Steps, b.Hash, b.Steps)
		}
	}
}

// TestISRMutantsAreCaught breaks some rules, those that are caught soon, in the shipping cores; `make sim-mutants` breaks
// all of them.
func TestISRMutantsAreCaught(t *testing.T) {
	for _, m := range ISRMutants {
		if m.Within > 200 {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			for seed := uint64(1); seed <= uint64(m.Within); seed++ {
				if r := RunISR(ISROptions{Seed: seed, Mutant: m.Name, Disk: m.Disk}); r.Violation != "" {
					t.Logf("caught by seed %d: %s", seed, r.Violation)
					return
				}
			}
			t.Errorf("not caught within %d schedules", m.Within)
		})
	}
}
