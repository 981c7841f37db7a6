package rebalance

import "slices"

// maxPreviewSize is the largest sum of partitions and pairs of brokers for which the planner previews swaps. A preview
// predicts all elections, and larger clusters offer more partitions of similar size to swap.
const maxPreviewSize = 1 << 12

// standing has the costs that a swap for goals 3 and 5 can change, in descending order of priority.
type standing struct {
	unevenness, failover int
	excess               float64
}

// A preview is a swap and its result.
type preview struct {
	standing
	shifts []shift
	model  *model
}

// previews finds out what swaps lead to, until its effort is spent.
type previews struct {
	*planner
	before standing
	left   int
}

func (m *model) size() int { return len(m.partitions) + m.eligible*m.eligible }

func (m *model) previewable() bool { return m.size() <= maxPreviewSize }

func (p *planner) newPreviews() *previews {
	return &previews{p, p.clone().standing(p.band), maxTrialEffort / p.size()}
}

// after returns the swap that begins with a shift, or false if it would leave the counts less even. The second move is
// the one that evenCounts would choose in a later call, so the swap has the same result if its moves start separately.
func (v *previews) after(first shift) (preview, bool) {
	if v.left--; v.left < 0 {
		return preview{}, false
	}
	m := v.clone()
	result := preview{shifts: []shift{first}, model: m}
	moved := &m.partitions[first.partition.number]
	m.apply(shift{moved, first.from, first.to})
	if v.replicas.gap(first.from, first.to) <= 0 {
		moved.locked = false // evenCounts may revert the first move once it has completed.
		m.countLoad()
		m.predictFailover()
		second, found := newPlanner(m).evenCounts()
		if !found || second.partition == moved {
			return preview{}, false
		}
		m.apply(second)
		moved.locked = true
		result.shifts = append(result.shifts, shift{&v.partitions[second.partition.number], second.from, second.to})
	}
	result.standing = m.standing(v.band)
	return result, result.unevenness <= v.before.unevenness
}

// standing predicts all elections again, and drops the topics' scopes.
func (m *model) standing(b band) standing {
	m.scopes = []*scope{m.clusterScope()}
	s := standing{unevenness: m.unevenness(), failover: m.failoverCost()}
	for _, bytes := range m.bytes[:m.eligible] {
		s.excess += b.excess(bytes)
	}
	return s
}

// clone returns a copy without scopes.
func (m *model) clone() *model {
	c := *m
	c.partitions, c.scopes = slices.Clone(m.partitions), nil
	for i := range c.partitions {
		p := &c.partitions[i]
		p.replicas, p.scopes = slices.Clone(p.replicas), nil
	}
	c.countLoad()
	return &c
}

// harmlessExchange returns the first of the exchanges that evens out the bytes and is no worse for failover, or nil.
func (v *previews) harmlessExchange(firsts []shift) []shift {
	for _, first := range firsts {
		if after, ok := v.after(first); ok && after.failover <= v.before.failover && after.excess < v.before.excess && v.band.worthwhile(after.shifts) {
			return after.shifts
		}
	}
	return nil
}

// forcedSwap returns, of the swaps that improve the cluster's failover, the one that leaves the bytes most even, even if
// that is outside their tolerance, or nil. harmlessExchange never reverts it.
func (v *previews) forcedSwap() []shift {
	var best cheapest[[]shift]
	for failed := range v.eligible {
		if v.scopes[0].failures[failed].cost() == 0 {
			continue
		}
		for _, first := range v.openings(failed) {
			if after, ok := v.after(first.shift); ok && after.failover < v.before.failover && v.hasRoom(after.shifts...) {
				best.offer(after.shifts, cost{after.excess, float64(after.failover), float64(copiedBytes(after.shifts))})
			}
		}
	}
	return best.value
}

// enablingSwap returns a swap that gains nothing itself but makes a forced swap possible, or nil. One is needed if a
// survivor inherits too little, but every other failure is at the edge of its tolerance and cannot spare that follower.
// The swap raises no cost and the next call lowers one, so it cannot repeat.
func (v *previews) enablingSwap() []shift {
	before := v.failoverCost()
	for _, first := range v.diversifyingShifts() {
		after, ok := v.after(first)
		if !ok || after.failover > v.before.failover || after.excess > v.before.excess || !v.hasRoom(after.shifts...) {
			continue
		}
		// The next call sees the swap completed, and may move its partitions again.
		for _, s := range after.shifts {
			after.model.partitions[s.partition.number].locked = false
		}
		after.model.countLoad()
		if after.model.predictFailover(); after.model.failoverCost() > before {
			continue
		}
		next := &previews{newPlanner(after.model), after.standing, v.left}
		if next.forcedSwap() != nil {
			return after.shifts
		}
		v.left = next.left
	}
	return nil
}

// diversifyingShifts returns the moves of followers that do not harm failover, in descending order of their gain in diversity.
func (m *model) diversifyingShifts() (all []shift) {
	for leader := range m.eligible {
		for s := range m.followerShifts(leader) {
			if m.shiftChange(s) <= 0 && s.sharingChange() <= 0 {
				all = append(all, s)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b shift) int { return a.sharingChange() - b.sharingChange() })
	return all
}

func copiedBytes(shifts []shift) (sum int64) {
	for _, s := range shifts {
		sum += s.partition.copied
	}
	return sum
}
