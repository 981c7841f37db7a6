package rebalance

// handover makes a follower the preferred leader of a partition.
type handover struct {
	partition     *partition
	to, successor int
}

// rotateLeaders passes preferred leaderships around cycles of brokers while a failure would overload a survivor, and
// reports whether it did. That changes the successors but no leader count. With 2 replicas it is the only reordering that
// does: if broker 0 always fails over to 1, 1 to 2 and 2 to 0, reversing half of the partitions spreads every failure.
func (m *model) rotateLeaders() (changed bool) {
	for budget := maxReorders; m.anyOverload(); changed = true {
		cycle := m.leaderCycle()
		if budget -= len(cycle); cycle == nil || budget < 0 {
			return changed
		}
		for _, h := range cycle {
			p := h.partition
			m.leaders.transfer(p.replicas[0], h.to, p.topic)
			m.countPairs(p, -1)
			p.promote(h.to, 0)
			p.promote(h.successor, 1)
			m.countPairs(p, 1)
		}
	}
	return changed
}

func (m *model) anyOverload() bool {
	for range m.overloads() {
		return true
	}
	return false
}

// rotationMaySuffice reports whether the replica sets allow an even failover. No reordering helps a survivor that shares
// far fewer partitions with the failed broker than an overloaded one does.
func (m *model) rotationMaySuffice() bool {
	for f := range m.overloads() {
		if m.shared[f.broker][f.survivors.from]-m.shared[f.broker][f.survivors.to] > 2*m.tolerance.at(m.leaders.total[f.survivors.to]) {
			return false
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
				if d := distance[from] + int(edge.cost[0]) + m.tolerance.minGain; edge.found && d < distance[to] {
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
		for p := range m.led(from) {
			if !m.hasLeaderChoice(p) || !m.hasSuccessorChoice(p) {
				continue
			}
			for _, to := range p.replicas[1:] {
				if to < m.eligible {
					successor := m.bestSuccessor(p, to)
					change := m.afterFailure(to, successor) + 1 - m.afterFailure(from, p.replicas[1])
					edges[from][to].offer(handover{p, to, successor}, cost{float64(change), -float64(m.leaders.topicGap(from, to, p.topic))})
				}
			}
		}
	}
	return edges
}
