package rebalance

import (
	"maps"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// An Evacuation remembers the last plan of Evacuate. That search is bounded, so after some moves it can fail to find
// the rest of a plan that met the failover target. The zero value is ready for use, and losing an Evacuation is safe.
type Evacuation struct {
	input Cluster
	plan  []Move
}

// Next is Evacuate, except that it continues the last plan if that meets the failover target and the new one does not.
// Partitions may have grown since, so the last plan must also fit the volumes if the new one does.
// Next retains the slices of c.
func (e *Evacuation) Next(c Cluster, from ident.NodeID, limit int) []Move {
	if limit <= 0 {
		return nil
	}
	plan := Evacuate(c, from, math.MaxInt)
	rest := e.rest(c, from)
	better := len(rest) == len(plan) && !c.after(plan).meetsTarget() && c.after(rest).meetsTarget()
	if better && (c.hasRoomFor(rest) || !c.hasRoomFor(plan)) {
		plan = rest
	}
	e.input, e.plan = c, plan
	return plan[:min(limit, len(plan))]
}

// rest returns the moves of the last plan that are still allowed: the brokers and their partitions have not changed.
func (e *Evacuation) rest(c Cluster, from ident.NodeID) []Move {
	if !slices.Equal(c.Brokers, e.input.Brokers) || !maps.Equal(c.Racks, e.input.Racks) {
		return nil
	}
	before, now := e.input.movableFrom(from), c.movableFrom(from)
	return slices.DeleteFunc(slices.Clone(e.plan), func(move Move) bool {
		key := partitionKey{move.Topic, move.Index}
		return now[key] == nil || !slices.Equal(now[key], before[key]) || slices.Contains(move.Replicas, from)
	})
}

// movableFrom returns the assignments of a broker's partitions that are not Fixed.
func (c Cluster) movableFrom(broker ident.NodeID) map[partitionKey][]ident.NodeID {
	movable := map[partitionKey][]ident.NodeID{}
	for _, p := range c.Partitions {
		if !p.Fixed && slices.Contains(p.Replicas, broker) {
			movable[partitionKey{p.Topic, p.Index}] = p.Replicas
		}
	}
	return movable
}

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
