package rebalance

// maxCycles bounds the time of one rotateLeaders. Each cycle takes a pass over the partitions.
const maxCycles = 32

// handover makes a follower the preferred leader of a partition.
type handover struct {
	partition *partition
	to        int
}

// rotateLeaders passes preferred leaderships around cycles of brokers while that lowers the failover cost, and reports
// whether it did. It changes no leader count. For example, if every partition of broker 0 has its only follower on 1,
// those of 1 on 2 and those of 2 on 0, reversing half of the partitions spreads every failure.
func (m *model) rotateLeaders() (changed bool) {
	for range min(maxCycles, maxReorders/m.eligible) {
		cycle := m.leaderCycle()
		if cycle == nil {
			break
		}
		for _, h := range cycle {
			m.edit(h.partition, func() { h.partition.prefer(h.to) })
		}
		changed = true
	}
	return changed
}

// rotationMaySuffice reports whether the replica sets allow an even failover. No reordering helps a survivor that shares
// far fewer partitions with the failed broker than the busiest does, so it would only move leaders for nothing.
// Failures that no plan can change do not count.
func (m *model) rotationMaySuffice() bool {
	for _, s := range m.scopes {
		for failed := range s.failures {
			f := &s.failures[failed]
			if idlest, busiest := f.extremes(); f.reorderable && f.cost() > 0 && s.shared[failed][busiest]-s.shared[failed][idlest] > 2*f.tolerance {
				return false
			}
		}
	}
	return true
}

// leaderCycle returns handovers that leave every leader count unchanged and lower the failover cost, or nil. It finds a
// negative cycle among the cheapest handovers with the Bellman-Ford algorithm.
func (m *model) leaderCycle() []handover {
	edges := m.cheapestHandovers()
	distance, previous := make([]int, m.eligible), make([]int, m.eligible)
	last := -1
	for range m.eligible {
		last = -1
		for from := range edges {
			for to, edge := range edges[from] {
				if d := distance[from] + int(edge.cost[0]); edge.found && d < distance[to] {
					distance[to], previous[to], last = d, from, to
				}
			}
		}
		if last < 0 {
			return nil
		}
	}
	for range m.eligible { // The last broker may be downstream of the cycle.
		last = previous[last]
	}
	var cycle []handover
	for to := last; len(cycle) == 0 || to != last; to = previous[to] {
		cycle = append(cycle, edges[previous[to]][to].value)
	}
	return cycle
}

// cheapestHandovers returns the handover between each 2 brokers that is best for the failover cost, and then for its topic.
func (m *model) cheapestHandovers() [][]cheapest[handover] {
	edges := make([][]cheapest[handover], m.eligible)
	for from := range edges {
		edges[from] = make([]cheapest[handover], m.eligible)
		for _, p := range m.held[from] {
			if p.replicas[0] != from || !m.reorderable(p) {
				continue
			}
			for _, to := range p.replicas[1:] {
				if h := (handover{p, to}); to < m.eligible {
					edges[from][to].offer(h, cost{float64(h.change()), -float64(m.leaders.topicGap(from, to, p.topic))})
				}
			}
		}
	}
	return edges
}

// passSpareLeader hands 1 leadership to a broker that has 1 fewer if that lowers the failover cost, and reports whether
// it did. Where the partitions do not divide evenly, it matters which brokers lead the remainder.
func (m *model) passSpareLeader() bool {
	t := m.newTrials()
	for from := range m.eligible {
		for _, p := range m.held[from] {
			for _, to := range p.replicas[1:] {
				if p.replicas[0] == from && m.reorderable(p) && to < m.eligible && m.leaders.gap(from, to) == 1 && t.try(p, func() { p.prefer(to) }) {
					return true
				}
			}
		}
	}
	return false
}
