package rebalance

import (
	"cmp"
	"iter"
	"slices"
)

const (
	// maxOpenings bounds the partitions of a leader that are tried as the first move between 2 brokers.
	maxOpenings = 16
	// maxEffort bounds the second moves that are examined for one failed broker. Small clusters never reach it.
	maxEffort = 1 << 16
)

// opening is the move of a follower that lowers the failover cost.
type opening struct {
	shift
	change int
}

// failoverSwap returns the moves of 1 or 2 followers that lower the failover cost, or nil. The second move restores the
// replica counts, and is missing if they stay even without it. together is set if both moves can start in this call.
func (p *planner) failoverSwap(together bool) []shift {
	for failed := range p.eligible {
		if p.noSwap[failed] || !p.uneven(failed) {
			continue
		}
		if swap := p.swapFor(failed, together); swap != nil {
			return swap
		}
		p.noSwap[failed] = true
	}
	return nil
}

// swapFor returns a swap that begins with a partition of one preferred leader. It keeps the bytes within their tolerance.
// If its moves start separately, it may not add to their excess either, or evenCounts would revert the first.
func (p *planner) swapFor(failed int, together bool) []shift {
	openings, effort := p.openings(failed), 0
	for _, returns := range []func(shift) []pair{directReturn, p.indirectReturns} {
		for _, first := range openings {
			alone := p.replicas.gap(first.from, first.to) > 0
			switch {
			case effort > maxEffort:
			case alone && p.band.admits(p.bytes, first.shift):
				return []shift{first.shift}
			case together || !alone && p.canFinishSwap(first.from, first.to):
				for _, between := range returns(first.shift) {
					if second, found := p.closeSwap(first, between, together); found {
						return []shift{first.shift, second}
					}
					effort += p.eligible + len(p.held[between.from])
				}
			}
		}
		effort /= 2
	}
	return nil
}

func directReturn(first shift) []pair { return []pair{{first.to, first.from}} }

// indirectReturns lists the ways in which a third broker can make the replica counts as even as before a shift.
func (m *model) indirectReturns(first shift) (pairs []pair) {
	if m.replicas.gap(first.from, first.to) != 0 {
		return nil
	}
	for b, accepts := range m.accepting() {
		switch gap := m.replicas.gap(b, first.to); {
		case gap == 1:
			pairs = append(pairs, pair{b, first.from})
		case gap == -1 && accepts:
			pairs = append(pairs, pair{first.to, b})
		}
	}
	return pairs
}

// followerShifts returns the allowed moves of followers in the partitions of a preferred leader.
func (m *model) followerShifts(leader int) iter.Seq[shift] {
	return func(yield func(shift) bool) {
		for _, p := range m.held[leader] {
			if p.locked || p.replicas[0] != leader {
				continue
			}
			for _, from := range p.replicas[1:] {
				for to := 0; to < m.eligible && from < m.eligible; to++ {
					if m.canShift(p, from, to) && !yield(shift{p, from, to}) {
						return
					}
				}
			}
		}
	}
}

// openings returns the most promising openings among the partitions of a preferred leader, best first.
func (m *model) openings(leader int) (all []opening) {
	tried := map[pair]int{}
	for s := range m.followerShifts(leader) {
		if change := m.shiftChange(s); change < 0 {
			all = append(all, opening{s, change})
		}
	}
	slices.SortStableFunc(all, func(a, b opening) int {
		if a.change != b.change {
			return cmp.Compare(a.change, b.change)
		}
		return cmp.Or(m.replicas.gap(b.from, b.to)-m.replicas.gap(a.from, a.to), a.sharingChange()-b.sharingChange())
	})
	return slices.DeleteFunc(all, func(o opening) bool {
		tried[pair{o.from, o.to}]++
		return tried[pair{o.from, o.to}] > maxOpenings
	})
}

// closeSwap returns the best move of a follower between 2 brokers that leaves some of an opening's gain.
func (p *planner) closeSwap(first opening, between pair, together bool) (shift, bool) {
	excess, bytes := p.excessChange(first.shift), slices.Clone(p.bytes)
	defer p.save(first.partition)()
	p.apply(first.shift)
	var best cheapest[shift]
	for candidate := range p.shiftable(between.from, between.to) {
		second := shift{candidate, between.from, between.to}
		if candidate.replicas[0] == second.from || !p.band.admits(bytes, first.shift, second) || !together && excess+p.excessChange(second) > 0 {
			continue
		}
		if change := p.shiftChange(second); first.change+change < 0 {
			topicGap := p.replicas.topicGap(second.from, second.to, candidate.topic)
			best.offer(second, cost{float64(change), -float64(topicGap), float64(second.sharingChange()), float64(candidate.copied)})
		}
	}
	return best.value, best.found
}
