package rebalance

// maxReorders limits the moves of one Plan that only change the preferred leader.
const maxReorders = 1000

// Plan returns the next moves of a rebalance, at most 1 per partition. Either at most limit of them copy data, or up to
// 1,000 only change the preferred leader, whatever the limit.
//
// With a positive limit, an empty result means that the rebalance is finished, unless a Fixed partition becomes movable.
func Plan(c Cluster, limit int) []Move {
	m := newSortedModel(c)
	if m.eligible == 0 {
		return nil
	}
	m.predictFailover()
	p := newPlanner(m)
	if shifts := p.next(); shifts != nil {
		return p.moveReplicas(shifts, limit)
	}
	if m.levelLeaders() || m.rotationMaySuffice() && m.rotateLeaders() {
		return m.changes()
	}
	if moves := p.swapFollowers(limit); len(moves) > 0 || limit <= 0 {
		return moves
	}
	if m.rotateLeaders() || m.passSpareLeader() {
		return m.changes()
	}
	m.predictFailover() // The trials have left the scopes out of date.
	return p.lastResort(limit)
}

// lastResort returns moves for a cluster's failover that the cheaper searches have left outside the tolerance.
func (p *planner) lastResort(limit int) []Move {
	if p.failoverCost() < clusterWeight {
		return nil
	}
	if reorders := p.clone().annealLeaders(); reorders != nil || !p.previewable() {
		return reorders
	}
	swap := p.newPreviews().forcedSwap()
	if swap == nil {
		swap = p.newPreviews().enablingSwap()
	}
	return p.start(swap, limit)
}

// moveReplicas returns up to limit moves for the racks, replica counts and bytes.
func (p *planner) moveReplicas(shifts []shift, limit int) (moves []Move) {
	for shifts != nil && len(moves) < limit {
		if moves = append(moves, p.start(shifts, limit-len(moves))...); len(moves) < limit {
			shifts = p.next()
		}
	}
	return moves
}

// swapFollowers returns up to limit moves for failover. If only the first move of a swap fits, a later call finds the second.
func (p *planner) swapFollowers(limit int) (moves []Move) {
	for len(moves) < limit {
		swap := p.failoverSwap(limit-len(moves) >= 2)
		if swap == nil {
			break
		}
		moves = append(moves, p.start(swap, limit-len(moves))...)
	}
	return moves
}

// start applies up to limit shifts of a swap.
func (m *model) start(swap []shift, limit int) (moves []Move) {
	for _, s := range swap[:min(len(swap), limit)] {
		m.apply(s)
		moves = append(moves, m.move(s.partition))
	}
	return moves
}

// planner finds the moves that copy data. It remembers failed searches for the duration of one Plan.
type planner struct {
	*model
	band band
	// spread is the number of leading partitions whose racks need no more checking.
	spread int
	// blocked has the pairs between which no replica can move, and noExchange those that cannot even out their bytes.
	blocked, noExchange map[pair]bool
	// noSwap marks the brokers whose failure no swap can even out.
	noSwap []bool
}

func newPlanner(m *model) *planner {
	return &planner{model: m, band: newBand(m), blocked: map[pair]bool{}, noExchange: map[pair]bool{}, noSwap: make([]bool, m.eligible)}
}

// pair is a direction between 2 brokers.
type pair struct{ from, to int }

func (p *planner) next() []shift {
	for ; p.spread < len(p.partitions); p.spread++ {
		if s, found := p.spreadRacks(&p.partitions[p.spread]); found {
			return []shift{s}
		}
	}
	if s, found := p.evenCounts(); found {
		return []shift{s}
	}
	return p.evenBytes()
}

// levelLeaders evens out the preferred leaders, and reports whether it changed any.
func (m *model) levelLeaders() (changed bool) {
	var choices []choice
	for i := range m.partitions {
		if p := &m.partitions[i]; m.reorderable(p) {
			choices = append(choices, choice{p, p.replicas[0], m.onlyEligible(p.replicas)})
		}
	}
	level(m.leaders.clone(), choices, maxReorders)
	for _, c := range choices {
		if p := c.partition; c.owner != p.replicas[0] {
			m.edit(p, func() { p.prefer(c.owner) })
			changed = true
		}
	}
	return changed
}

func (m *model) reorderable(p *partition) bool {
	return !p.locked && !p.keepsLeader && p.replicas[0] < m.eligible
}
