package rebalance

import (
	"iter"
	"math"
	"slices"
)

// tolerance decides when the leaderships of a failed broker would be spread too unevenly.
type tolerance struct {
	// Two survivors may differ by this many leaders, or by this percentage of the lower count.
	leaders, percent int
	// minGain is how much each changed partition must lower the failover cost, beyond lowering it at all.
	minGain int
}

var (
	planned  = tolerance{leaders: 2, percent: 10}
	reported = tolerance{leaders: 4, percent: 20, minGain: 2}
	// settled applies where a better choice copies nothing more.
	settled = tolerance{leaders: 1, percent: 5}
)

func (t tolerance) at(leaders int) int { return max(t.leaders, leaders*t.percent/100) }

// afterFailure returns how many partitions a survivor leads after another broker has failed. The failover cost of a
// cluster is half the sum of the squares of these counts.
func (m *model) afterFailure(failed, survivor int) int {
	return m.leaders.total[survivor] + m.successors[failed][survivor]
}

// overloaded reports whether a failure would leave one survivor with too many more leaders than another, and the
// successors are a cause of that.
func (m *model) overloaded(failed int, between pair) bool {
	low := m.afterFailure(failed, between.to)
	return between.to != failed && m.afterFailure(failed, between.from)-low > m.tolerance.at(low) &&
		m.successors[failed][between.from]-m.successors[failed][between.to] >= m.tolerance.at(low)
}

// skewed reports whether any 2 survivors of a failure are overloaded, whatever their racks.
func (m *model) skewed(failed int) bool {
	for from := range m.eligible {
		for to := range m.eligible {
			if m.overloaded(failed, pair{from, to}) {
				return true
			}
		}
	}
	return false
}

// hasSuccessorChoice reports whether the planner may give a partition another successor.
func (m *model) hasSuccessorChoice(p *partition) bool {
	return m.reorderable(p) && len(p.replicas) > 1 && p.replicas[1] < m.eligible
}

// successorChange is the change in the failover cost if another broker becomes the successor of a partition.
func (m *model) successorChange(p *partition, successor int) int {
	if successor == p.replicas[1] {
		return 0
	}
	return m.afterFailure(p.replicas[0], successor) + 1 - m.afterFailure(p.replicas[0], p.replicas[1])
}

// shiftChange is the change in the failover cost if a follower moves and the best successor is chosen afterwards.
func (m *model) shiftChange(s shift) int {
	p := s.partition
	if p.replicas[0] == s.from {
		return 0
	}
	change := m.successorChange(p, s.to)
	for _, b := range p.replicas[1:] {
		if b != s.from && (b < m.eligible || b == p.replicas[1]) {
			change = min(change, m.successorChange(p, b))
		}
	}
	return change
}

// bestSuccessor returns the eligible replica other than leader that has the fewest leaders if leader fails, or the first
// other replica if none is eligible.
func (m *model) bestSuccessor(p *partition, leader int) int {
	var best cheapest[int]
	for _, b := range p.replicas {
		switch {
		case b == leader:
		case b < m.eligible:
			best.offer(b, cost{float64(m.afterFailure(leader, b))})
		default:
			best.offer(b, cost{math.Inf(1)})
		}
	}
	return best.value
}

// edit runs a function that changes the replicas of a partition, and then chooses its successor.
func (m *model) edit(p *partition, change func()) {
	m.countPairs(p, -1)
	change()
	if len(p.replicas) > 1 && p.replicas[0] < m.eligible {
		p.promote(m.bestSuccessor(p, p.replicas[0]), 1)
	}
	m.countPairs(p, 1)
}

func (m *model) countPairs(p *partition, n int) {
	if len(p.replicas) > 1 {
		m.successors[p.replicas[0]][p.replicas[1]] += n
	}
	for _, a := range p.replicas {
		for _, b := range p.replicas {
			m.shared[a][b] += n
		}
	}
}

// sharingChange is negative if a shift makes the replica sets more diverse: it is the change in half the sum of the
// squares of the numbers of partitions that each 2 brokers share.
func (m *model) sharingChange(s shift) (change int) {
	for _, b := range s.partition.replicas {
		if b != s.from {
			change += m.shared[s.to][b] + 1 - m.shared[s.from][b]
		}
	}
	return change
}

// levelSuccessors reorders the followers of up to maxReorders partitions, and reports whether there were any. It
// evens out the successors of every skewed broker as far as the replica sets allow.
func (m *model) levelSuccessors() (changed bool) {
	budget := maxReorders
	for leader := range m.eligible {
		if !m.skewed(leader) {
			continue
		}
		load := newTally(len(m.ids))
		var choices []choice
		for p := range m.led(leader) {
			if len(p.replicas) > 1 {
				load.byTopic[p.replicas[1]][p.topic]++
			}
			if m.hasSuccessorChoice(p) {
				choices = append(choices, choice{p, p.replicas[1], m.onlyEligible(p.replicas[1:])})
			}
		}
		for b := range load.total {
			load.total[b] = m.afterFailure(leader, b)
		}
		level(load, choices, budget)
		for _, c := range choices {
			if p := c.partition; c.owner != p.replicas[1] {
				m.countPairs(p, -1)
				p.promote(c.owner, 1)
				m.countPairs(p, 1)
				changed = true
				budget--
			}
		}
	}
	return changed
}

func (m *model) onlyEligible(brokers []int) []int {
	return slices.DeleteFunc(slices.Clone(brokers), func(b int) bool { return b >= m.eligible })
}

// betterSuccessors returns the brokers that a partition's successor is overloaded against, and that have a replica or
// could take one from a follower.
func (m *model) betterSuccessors(p *partition) iter.Seq[int] {
	return func(yield func(int) bool) {
		if !m.hasSuccessorChoice(p) {
			return
		}
		for to := range m.eligible {
			reachable := func(follower int) bool { return follower == to || follower < m.eligible && m.canShift(p, follower, to) }
			if m.overloaded(p.replicas[0], pair{p.replicas[1], to}) && slices.ContainsFunc(p.replicas[1:], reachable) && !yield(to) {
				return
			}
		}
	}
}

// failure is a broker and 2 of its survivors.
type failure struct {
	broker    int
	survivors pair
}

// overloads returns the failures whose imbalance the racks do not explain, once for each partition that could lessen it.
func (m *model) overloads() iter.Seq2[failure, *partition] {
	return func(yield func(failure, *partition) bool) {
		for leader := range m.eligible {
			if !m.skewed(leader) {
				continue
			}
			for p := range m.led(leader) {
				for to := range m.betterSuccessors(p) {
					if !yield(failure{leader, pair{p.replicas[1], to}}, p) {
						return
					}
				}
			}
		}
	}
}

// led returns the partitions that a broker had at the start and is the preferred leader of.
func (m *model) led(leader int) iter.Seq[*partition] {
	return func(yield func(*partition) bool) {
		for _, p := range m.held[leader] {
			if p.replicas[0] == leader && !yield(p) {
				return
			}
		}
	}
}
