package rebalance

import (
	"iter"
	"slices"
)

// inRack counts the replicas of a partition in a rack.
func (m *model) inRack(p *partition, rack int) int {
	n := 0
	for _, b := range p.replicas {
		if m.rack[b] == rack {
			n++
		}
	}
	return n
}

// rackGain is positive if moving a replica to a rack spreads the partition more evenly, and negative if less evenly.
func (m *model) rackGain(p *partition, from, rack int) int {
	if m.rack[from] == rack {
		return 0
	}
	return m.inRack(p, m.rack[from]) - m.inRack(p, rack) - 1
}

// canShift reports whether a replica can move without making the rack spread worse.
func (m *model) canShift(p *partition, from, to int) bool {
	return !p.locked && !slices.Contains(p.replicas, to) && !slices.Contains(p.kept, from) && m.rackGain(p, from, m.rack[to]) >= 0
}

// shiftable returns the partitions for which canShift holds.
func (m *model) shiftable(from, to int) iter.Seq[*partition] {
	return func(yield func(*partition) bool) {
		for _, p := range m.held[from] {
			if m.canShift(p, from, to) && !yield(p) {
				return
			}
		}
	}
}

// rackShifts returns the shifts that spread a partition more evenly over the racks.
func (m *model) rackShifts(p *partition) iter.Seq[shift] {
	return func(yield func(shift) bool) {
		for _, from := range p.replicas {
			if p.locked || from >= m.eligible || m.inRack(p, m.rack[from]) < 2 {
				continue
			}
			for rack, members := range m.members {
				if m.rackGain(p, from, rack) <= 0 {
					continue
				}
				for _, to := range members {
					if !slices.Contains(p.replicas, to) && !yield(shift{p, from, to}) {
						return
					}
				}
			}
		}
	}
}

// spreadRacks returns the shift that spreads a partition best, and of those the one that is best for the other goals.
func (m *model) spreadRacks(p *partition) (shift, bool) {
	var best cheapest[shift]
	for s := range m.rackShifts(p) {
		best.offer(s, cost{
			-float64(m.rackGain(p, s.from, m.rack[s.to])),
			-float64(m.replicas.gap(s.from, s.to)),
			-float64(m.replicas.topicGap(s.from, s.to, p.topic)),
			-float64(m.bytes[s.from] - m.bytes[s.to]),
			m.leaderCost(s),
			float64(s.sharingChange()),
		})
	}
	return best.value, best.found
}
