package rebalance

import (
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Evacuate replaces broker from in up to limit partitions that are not Fixed, largest first. Each replica goes to the
// rack that has the fewest replicas of its partition. Within that constraint, the replica counts end up as even as
// possible, followed by topics, failover and bytes. Another preferred leader than from changes only if failover needs it.
// Evacuate skips a partition that already has a replica on every broker in c.Brokers.
func Evacuate(c Cluster, from ident.NodeID, limit int) []Move {
	c.Brokers = slices.DeleteFunc(slices.Clone(c.Brokers), func(b Broker) bool { return b.ID == from })
	m := newSortedModel(c)
	source := slices.Index(m.ids, from)
	if source < 0 || limit <= 0 {
		return nil
	}
	var choices []choice
	for _, p := range slices.Backward(m.held[source]) {
		if options := m.replacements(p, source); len(options) > 0 {
			choices = append(choices, choice{partition: p, options: options})
		}
	}
	// All replicas are assigned, even beyond the limit, so that the first moves leave room for those with few options.
	// The first round finds each broker's final count, and the second fills these counts by topic and size.
	final := m.assign(choices, m.replicas.total)
	m.assign(choices, final)
	changed := make([]*partition, len(choices))
	for i, c := range choices {
		p := c.partition
		changed[i], p.kept, p.keepsLeader = p, slices.Clone(p.replicas), p.replicas[0] != source
		m.apply(shift{p, source, c.owner})
	}
	return m.settle(changed, limit)
}

// replacements returns the brokers that can take over a replica with the best rack spread.
func (m *model) replacements(p *partition, from int) []int {
	var options []int
	best := math.MinInt
	for to := range m.eligible {
		if p.locked || slices.Contains(p.replicas, to) {
			continue
		}
		gain := m.rackGain(p, from, m.rack[to])
		if gain > best {
			options, best = options[:0], gain
		}
		if gain == best {
			options = append(options, to)
		}
	}
	return options
}

// assign gives every choice an owner and returns the resulting replica counts. It prefers brokers below their quota.
func (m *model) assign(choices []choice, quota []int) []int {
	replicas, bytes := m.replicas.clone(), slices.Clone(m.bytes)
	for i := range choices {
		c := &choices[i]
		var best cheapest[int]
		for _, b := range c.options {
			var full float64
			if n := replicas.total[b]; n >= quota[b] {
				full = float64(n + 1)
			}
			best.offer(b, cost{full, float64(replicas.byTopic[b][c.partition.topic]), float64(bytes[b]), float64(replicas.total[b])})
		}
		c.owner = best.value
		replicas.add(c.owner, c.partition.topic, 1)
		bytes[c.owner] += c.partition.bytes
	}
	level(replicas, choices, math.MaxInt)
	return replicas.total
}
