package rebalance

// These bound the search of one call. The caller plans again after every move, so later calls continue it.
const maxSettleRounds, maxSettleSwaps = 4, 32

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
	m.tolerance = settled
	for round := 0; round < maxSettleRounds && m.eligible > 0; round++ {
		m.held = make([][]*partition, len(m.ids)) // The other partitions count as load, but need no search.
		for _, p := range open {
			p.locked = false
			for _, b := range p.replicas {
				m.held[b] = append(m.held[b], p)
			}
		}
		improved := m.levelLeaders()
		improved = m.levelSuccessors() || improved
		improved = m.rotateLeaders() || improved
		p := newPlanner(m)
		for range maxSettleSwaps {
			swap := p.successorSwap(false) // which adds nothing to the excess bytes
			if swap == nil {
				break
			}
			for _, s := range swap {
				m.apply(s)
			}
			improved = true
		}
		if !improved {
			break
		}
	}
	moves := make([]Move, min(limit, len(open)))
	for i := range moves {
		moves[i] = m.move(open[i])
	}
	return moves
}
