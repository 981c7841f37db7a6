package rebalance

import "slices"

// cost ranks a candidate by criteria in descending order of priority. Lower is better.
type cost [7]float64

// cheapest keeps the first of the candidates with the lowest cost.
type cheapest[T any] struct {
	value T
	cost  cost
	found bool
}

func (c *cheapest[T]) offer(value T, cost cost) {
	if !c.found || slices.Compare(cost[:], c.cost[:]) < 0 {
		c.value, c.cost, c.found = value, cost, true
	}
}

// leaderCost favours moving a preferred leader if that evens out the leaders, and a follower otherwise.
func (m *model) leaderCost(s shift) float64 {
	switch {
	case s.partition.replicas[0] != s.from:
		return 0
	case m.leaders.gap(s.from, s.to) >= 2:
		return -1
	}
	return 1
}
