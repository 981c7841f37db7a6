package rebalance

// maxSettleRounds and maxSettleSwaps bound the search of one call. The caller plans again after every move, so later
// calls continue it.
const maxSettleRounds, maxSettleSwaps = 16, 16

// settle improves the planned assignments of some partitions for failover, and returns the moves of the first limit of
// them. It changes no other partition. Their new replicas do not exist yet, so exchanging those copies nothing more.
func (m *model) settle(open []*partition, limit int) []Move {
	if len(open) == 0 || limit <= 0 {
		return nil
	}
	for i := range m.partitions {
		m.partitions[i].locked = true
	}
	m.countLoad()
	for round := 0; round < maxSettleRounds && m.eligible > 0; round++ {
		m.held = make([][]*partition, len(m.ids)) // The other partitions count as load, but need no search.
		for _, p := range open {
			p.locked = false
			for _, b := range p.replicas {
				m.held[b] = append(m.held[b], p)
			}
		}
		if round == 0 {
			m.levelLeaders()
		}
		m.predictFailover()
		if !m.swapPlanned() && !m.rotateLeaders() {
			break
		}
	}
	if m.eligible > 0 {
		m.anneal(open)
	}
	moves := make([]Move, min(limit, len(open)))
	for i := range moves {
		moves[i] = m.move(open[i])
	}
	return moves
}

// swapPlanned exchanges planned replicas, and reports whether it did.
func (m *model) swapPlanned() (changed bool) {
	p := newPlanner(m)
	for range maxSettleSwaps {
		swap := p.failoverSwap(true)
		if swap == nil {
			break
		}
		for _, s := range swap {
			m.apply(s)
		}
		changed = true
	}
	return changed
}
