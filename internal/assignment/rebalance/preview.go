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
	// overfills is set if a broker grows beyond the usable part of its volume.
	overfills bool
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
	m, result := v.clone(), preview{shifts: []shift{first}}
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
		result.shifts = append(result.shifts, shift{&v.partitions[second.partition.number], second.from, second.to})
	}
	result.standing = m.standing(v.band)
	result.overfills = slices.ContainsFunc(result.shifts, func(s shift) bool { return m.bytes[s.to] > max(v.bytes[s.to], m.usableBytes) })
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

// forcedSwap is the last resort for the cluster's failover. Of the swaps that improve it, it returns the one that leaves
// the bytes most even, even if that is outside their tolerance, or nil. harmlessExchange never reverts it.
func (p *planner) forcedSwap() []shift {
	if !p.previewable() || p.failoverCost() < clusterWeight {
		return nil
	}
	v := p.newPreviews()
	var best cheapest[[]shift]
	for failed := range p.eligible {
		if p.scopes[0].failures[failed].cost() == 0 {
			continue
		}
		for _, first := range p.openings(failed) {
			if after, ok := v.after(first.shift); ok && after.failover < v.before.failover && !after.overfills {
				best.offer(after.shifts, cost{after.excess, float64(after.failover), float64(copiedBytes(after.shifts))})
			}
		}
	}
	return best.value
}

func copiedBytes(shifts []shift) (sum int64) {
	for _, s := range shifts {
		sum += s.partition.bytes
	}
	return sum
}
