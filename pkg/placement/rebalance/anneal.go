package rebalance

import (
	"math/bits"
	"math/rand/v2"
	"slices"
)

const (
	// maxSteps bounds one anneal. A step takes time proportional to the square of the brokers, so maxStepEffort bounds
	// their product too.
	maxSteps, maxStepEffort = 1 << 17, 1 << 24
	// missWeight is the energy of a survivor that is 1 outside the tolerance. Moving 1 replica or leader between 2 brokers
	// that have equally many adds 1.
	missWeight = 5
)

// anneal changes the open partitions if the cluster has a failover that narrowly misses the tolerance. The remedy is usually a
// chain of changes of which only the last gains anything. Simulated annealing with a fixed seed finds such chains. It keeps
// the best assignments that it has seen, which can leave a broker with 1 more replica or leader than an even split.
func (m *model) anneal(open []*partition) {
	if m.scopes = []*scope{m.clusterScope()}; m.failoverCost() == 0 || m.scopes[0].exceeds(4) {
		return
	}
	for _, p := range open {
		p.locked = false
	}
	random := rand.New(rand.NewPCG(0, 0))
	goal, energy := m.unevenness(), m.energy()
	best, lowest := assignmentsOf(open), energy
	for step := range min(maxSteps, maxStepEffort/(m.eligible*m.eligible), 256*len(open)*m.eligible) {
		p, to := open[random.IntN(len(open))], random.IntN(m.eligible)
		change := m.involve(p, to, random.IntN(len(p.replicas)))
		if change == nil {
			continue
		}
		restore := m.save(p)
		m.edit(p, change)
		// A step that adds n to the energy is kept with a probability of 2^(-n*cold). The search is reheated periodically.
		next, cold := m.energy(), 1+(4+step/(2*len(open)*m.eligible))%8
		if next > energy+bits.TrailingZeros64(random.Uint64())/cold {
			restore()
			continue
		}
		if energy = next; energy < lowest {
			best, lowest = assignmentsOf(open), energy
		}
		if energy <= goal && m.failoverCost() == 0 {
			break
		}
	}
	for i, p := range open {
		m.edit(p, func() { p.replicas = best[i] })
	}
}

// annealLeaders returns reorders that improve failover and keep the leader counts as even.
func (m *model) annealLeaders() []Move {
	var open []*partition
	for i := range m.partitions {
		if p := &m.partitions[i]; m.reorderable(p) {
			open, p.kept = append(open, p), slices.Clone(p.replicas)
		}
	}
	before := m.standing(band{})
	m.anneal(open)
	if after, moves := m.standing(band{}), m.changes(); after.unevenness <= before.unevenness && after.failover < before.failover && len(moves) <= maxReorders {
		return moves
	}
	return nil
}

// involve returns an edit that makes a broker the preferred leader if it has a replica, and otherwise gives it the
// replica at a position. It returns nil if that is not allowed.
func (m *model) involve(p *partition, broker, position int) func() {
	switch from := p.replicas[position]; {
	case slices.Index(p.replicas, broker) > 0 && p.replicas[0] < m.eligible:
		return func() { p.prefer(broker) }
	case m.canShift(p, from, broker) && m.hasRoom(shift{p, from, broker}):
		return func() { p.replicas[position] = broker }
	}
	return nil
}

// energy chooses all floors again, because a new preferred leader changes the base of every failure.
func (m *model) energy() int {
	for i := range m.scopes[0].failures {
		m.scopes[0].failures[i].chooseFloor()
	}
	return m.failoverCost()/clusterWeight*missWeight + m.unevenness()
}

// unevenness is half the sum of the squares of the replica and leader counts.
func (m *model) unevenness() (sum int) {
	for b := range m.eligible {
		sum += m.replicas.total[b]*m.replicas.total[b] + m.leaders.total[b]*m.leaders.total[b]
	}
	return sum / 2
}

func assignmentsOf(partitions []*partition) (all [][]int) {
	for _, p := range partitions {
		all = append(all, slices.Clone(p.replicas))
	}
	return all
}
