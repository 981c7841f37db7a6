package main

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/sim"
)

// mutant is a broken rule of any simulation.
type mutant struct {
	name, mistake string
	within        int
	play          func(seed uint64) (violation string)
	replay        func(seed uint64) string
	overlay       *overlay // with it, play runs without the mutant
	schedules     string   // the flag that selects the overlay's kind of schedule
}

// mutants are all of them, the quorum's first.
func mutants() (list []mutant) {
	for _, m := range sim.QuorumMutants {
		opts := func(seed uint64) sim.QuorumOptions { return sim.QuorumOptions{Seed: seed, Mutant: m.Name} }
		list = append(list, mutant{
			string(m.Name), m.Mistake, m.Within, func(seed uint64) string { return sim.RunQuorum(opts(seed)).Violation },
			func(seed uint64) string { return sim.ReplayQuorum(opts(seed)) }, nil, "",
		})
	}
	for _, m := range sim.ISRMutants {
		opts := func(seed uint64) sim.ISROptions { return sim.ISROptions{Seed: seed, Mutant: m.Name, Disk: m.Disk} }
		list = append(list, mutant{
			m.Name, m.Mistake, m.Within, func(seed uint64) string { return sim.RunISR(opts(seed)).Violation },
			func(seed uint64) string { return sim.ReplayISR(opts(seed)) }, nil, "",
		})
	}
	for _, m := range isrMutants {
		replay := func(seed uint64) string { return sim.ReplayISR(sim.ISROptions{Seed: seed, Mutant: m.name}) }
		play := func(seed uint64) string { return sim.RunISR(sim.ISROptions{Seed: seed}).Violation }
		list = append(list, mutant{m.name, m.mistake, m.within, play, replay, &m, "-isr"})
	}
	for _, m := range groupMutants {
		replay := func(seed uint64) string { return sim.ReplayGroups(sim.GroupOptions{Seed: seed}) + " -mutant=" + m.name }
		play := func(seed uint64) string { return sim.RunGroups(sim.GroupOptions{Seed: seed}).Violation }
		list = append(list, mutant{m.name, m.mistake, m.within, play, replay, &m, "-groups"})
	}
	for _, m := range transactionMutants {
		replay := func(seed uint64) string {
			return sim.ReplayTransactions(sim.TransactionOptions{Seed: seed}) + " -mutant=" + m.name
		}
		play := func(seed uint64) string { return sim.RunTransactions(sim.TransactionOptions{Seed: seed}).Violation }
		list = append(list, mutant{m.name, m.mistake, m.within, play, replay, &m, "-transactions"})
	}
	for _, m := range mirrorMutants {
		replay := func(seed uint64) string {
			return sim.ReplayMirror(sim.MirrorOptions{Seed: seed}) + " -mutant=" + m.name
		}
		play := func(seed uint64) string { return sim.RunMirror(sim.MirrorOptions{Seed: seed}).Violation }
		list = append(list, mutant{m.name, m.mistake, m.within, play, replay, &m, "-mirrors"})
	}
	for _, m := range tierMutants {
		replay := func(seed uint64) string {
			return sim.ReplayTier(sim.TierOptions{Seed: seed}) + " -mutant=" + m.name
		}
		play := func(seed uint64) string { return sim.RunTier(sim.TierOptions{Seed: seed}).Violation }
		list = append(list, mutant{m.name, m.mistake, m.within, play, replay, &m, "-tier"})
	}
	return list
}

// hunt plays schedules against each mutant until one catches it, and fails when one survives.
func (p *proof) hunt(only []string) int {
	fmt.Printf("sim: %d mutants of the quorum, %d of partitions and controllers, %d of consumer groups, %d of transactions, %d of mirrors and %d of tiered storage, SEED=%d\n",
		len(sim.QuorumMutants), len(sim.ISRMutants)+len(isrMutants), len(groupMutants), len(transactionMutants), len(mirrorMutants), len(tierMutants), p.seed)
	started := time.Now()
	survivors, tried := 0, 0
	for _, m := range mutants() {
		if len(only) > 0 && !slices.Contains(only, m.name) {
			continue
		}
		tried++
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
		fmt.Printf("  caught   %-20s by %-27s schedule %5d of at most %5d: %s\n           %s\n", m.name, sim.InvariantOf(violation), n, m.within, m.mistake, m.replay(seed))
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
	if seed, violation, n, err = p.catchOverlay(m.overlay, m.schedules); violation != "" {
		if unmutated := m.play(seed); unmutated != "" {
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
				if found := m.play(p.seed + uint64(i) - 1); found != "" {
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
