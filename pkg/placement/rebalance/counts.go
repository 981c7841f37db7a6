package rebalance

import (
	"cmp"
	"math"
	"slices"
)

// swapGap is the largest difference in replica counts that the first move of a swap can cause.
const swapGap = 3

// evenCounts returns a shift between the 2 brokers whose replica counts differ most, among those that have one.
func (p *planner) evenCounts() (shift, bool) {
	for {
		pairs, gap := p.widestPairs()
		if len(pairs) == 0 {
			return shift{}, false
		}
		// This may be the second move of a swap. It must then be the best for the bytes among all pairs, or the swap could
		// be reverted and started again forever.
		closing := gap <= swapGap
		leaders := p.leaders.total[:p.eligible]
		failoverFirst := p.previewable() && slices.Max(leaders)-slices.Min(leaders) <= 1
		var best cheapest[shift]
		for _, pair := range pairs {
			blocked := true
			for candidate := range p.shiftable(pair.from, pair.to) {
				s := shift{candidate, pair.from, pair.to}
				best.offer(s, p.countCost(s, closing, failoverFirst))
				blocked = false
			}
			p.blocked[pair] = blocked
			if best.found && !closing {
				break
			}
		}
		if best.found {
			return best.value, true
		}
	}
}

// widestPairs returns the pairs with the largest difference in replica counts, if that is at least 2, in descending
// order of their difference in bytes.
func (p *planner) widestPairs() (pairs []pair, gap int) {
	gap = 2
	for to, accepts := range p.accepting() {
		if !accepts {
			continue
		}
		for from := range p.eligible {
			g := p.replicas.gap(from, to)
			if g < gap || p.blocked[pair{from, to}] {
				continue
			}
			if g > gap {
				pairs, gap = pairs[:0], g
			}
			pairs = append(pairs, pair{from, to})
		}
	}
	p.sortByByteGap(pairs)
	return pairs, gap
}

func (m *model) sortByByteGap(pairs []pair) {
	slices.SortFunc(pairs, func(a, b pair) int {
		return cmp.Or(cmp.Compare(m.byteGap(b), m.byteGap(a)), cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to))
	})
}

// accepting reports for each eligible broker whether it may receive a replica to even out the counts. A broker that has
// reached the mean may not while another in its rack has fewer, because it would have to pass the replica on. That
// happens when the partitions that the other broker could take are still being reassigned.
func (m *model) accepting() []bool {
	sum := 0
	for _, n := range m.replicas.total[:m.eligible] {
		sum += n
	}
	accepts := make([]bool, m.eligible)
	for _, members := range m.members {
		fewest := math.MaxInt
		for _, b := range members {
			fewest = min(fewest, m.replicas.total[b])
		}
		for _, b := range members {
			n := m.replicas.total[b]
			accepts[b] = n == fewest || n*m.eligible < sum
		}
	}
	return accepts
}

// countCost ranks the shifts that even out the counts. A closing shift may be the second move of a swap, so it must rank
// the goals as the search that started the swap did, and that takes 2 orders. With bytes first, it would revert the first
// move of a forced swap. With failover first, a scale-up would end with uneven bytes for the sake of a prediction that
// levelling the leaders is about to change; and a cluster that is too large for previews forces no swaps.
func (p *planner) countCost(s shift, closing, failoverFirst bool) cost {
	topicGap := float64(p.replicas.topicGap(s.from, s.to, s.partition.topic))
	topic := -min(max(topicGap, 0), 2) // The topic becomes more even (2), stays as even (1) or becomes less even (0).
	// Moving replicas of this size until the counts are equal would make the bytes equal too.
	ideal := float64(p.byteGap(pair{s.from, s.to})) / float64(p.replicas.gap(s.from, s.to))
	sizeError := math.Abs(float64(s.partition.bytes) - ideal)
	if closing {
		change := p.shiftChange(s)
		if failoverFirst {
			return cost{p.leaderCost(s), float64(inCluster(change)), p.excessChange(s), float64(change), topic, sizeError, float64(s.sharingChange())}
		}
		return cost{p.excessChange(s), p.leaderCost(s), float64(change), topic, sizeError, float64(s.sharingChange())}
	}
	sharing := float64(s.sharingChange())
	return cost{topic, min(max(sharing, -1), 0), sizeError, -topicGap, p.leaderCost(s), sharing}
}
