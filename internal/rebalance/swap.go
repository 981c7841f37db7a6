package rebalance

import (
	"cmp"
	"maps"
	"slices"
)

// maxOpenings bounds the partitions that are tried as the first half of a swap between 2 brokers.
const maxOpenings = 16

type swapSearch struct {
	leader   int
	together bool
}

// successorSwap returns the moves of 1 or 2 followers that relieve an overloaded successor, or nil. The second move goes
// in the opposite direction, and is missing if the replica counts stay even without it. It adds nothing to the excess
// of a topic. The replica counts must be even.
//
// If both moves start together, the bytes only have to stay within their tolerance. Otherwise the swap may not add to
// their excess either, or evenCounts would revert the first move.
func (p *planner) successorSwap(together bool) []shift {
	for leader := range p.eligible {
		if p.noSwap[swapSearch{leader, together}] || !p.skewed(leader) {
			continue
		}
		openings := p.openings(leader)
		// A single move is best, and then the one to the least loaded survivor.
		pairs := slices.SortedFunc(maps.Keys(openings), func(a, b pair) int {
			return cmp.Or(
				cmp.Compare(p.replicas.gap(b.from, b.to), p.replicas.gap(a.from, a.to)),
				cmp.Compare(p.afterFailure(leader, a.to), p.afterFailure(leader, b.to)),
				cmp.Compare(a.to, b.to), cmp.Compare(a.from, b.from))
		})
		var best cheapest[[]shift]
		for _, between := range pairs {
			if best.found && between.to != best.value[0].to {
				break
			}
			candidates := openings[between]
			for i := range min(len(candidates), maxOpenings) { // a sample of all sizes
				p.offerSwaps(&best, shift{candidates[i*len(candidates)/min(len(candidates), maxOpenings)], between.from, between.to}, together)
			}
		}
		if best.found {
			return best.value
		}
		p.noSwap[swapSearch{leader, together}] = true
	}
	return nil
}

// openings returns the partitions of a leader that get a better successor if a follower moves, by the direction of that move.
func (p *planner) openings(leader int) map[pair][]*partition {
	openings := map[pair][]*partition{}
	for candidate := range p.led(leader) {
		for to := range p.betterSuccessors(candidate) {
			for _, from := range candidate.replicas[1:] {
				if from < p.eligible && p.canShift(candidate, from, to) {
					openings[pair{from, to}] = append(openings[pair{from, to}], candidate)
				}
			}
		}
	}
	return openings
}

// offerSwaps offers the acceptable swaps that begin with a shift. They are ranked by the failover cost per move, then by
// the diversity of the replica sets, and then by size.
func (p *planner) offerSwaps(best *cheapest[[]shift], first shift, together bool) {
	a, from, to := first.partition, first.from, first.to
	change, sharing, topicExcess := p.shiftChange(first), p.sharingChange(first), p.topicExcessChange(first)
	fromBytes, toBytes := p.bytes[from], p.bytes[to]
	fits := func(net int64) bool { return p.band.admits(fromBytes, -net) && p.band.admits(toBytes, net) }
	if p.replicas.gap(from, to) > 0 {
		if change < -p.tolerance.minGain && topicExcess <= 0 && fits(a.bytes) {
			best.offer([]shift{first}, cost{float64(change), float64(sharing), float64(a.bytes)})
		}
		return
	}
	if !p.canFinishSwap(from, to) {
		return
	}
	excess, candidates := p.excessChange(first), p.movableFollowers(pair{to, from})
	defer p.try(first)()
	var closing cheapest[shift]
	for _, b := range candidates {
		second := shift{b, to, from}
		if b.locked || !fits(a.bytes-b.bytes) || !together && excess+p.excessChange(second) > 0 || topicExcess+p.topicExcessChange(second) > 0 {
			continue
		}
		if total := change + p.shiftChange(second); total < -2*p.tolerance.minGain {
			closing.offer(second, cost{float64(total) / 2, float64(sharing + p.sharingChange(second)), float64(a.bytes + b.bytes)})
		}
	}
	if closing.found {
		best.offer([]shift{first, closing.value}, closing.cost)
	}
}

func (p *planner) movableFollowers(between pair) []*partition {
	list, cached := p.followers[between]
	if !cached {
		for candidate := range p.shiftable(between.from, between.to) {
			if candidate.replicas[0] != between.from {
				list = append(list, candidate)
			}
		}
		p.followers[between] = list
	}
	return list
}

// try applies the shift of a follower and returns a function that reverts it.
func (m *model) try(s shift) (revert func()) {
	p := s.partition
	before := slices.Clone(p.replicas)
	m.apply(s)
	return func() {
		m.apply(shift{p, s.to, s.from})
		m.countPairs(p, -1)
		p.replicas, p.locked = before, false
		m.countPairs(p, 1)
	}
}
