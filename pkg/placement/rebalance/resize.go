package rebalance

import (
	"maps"
	"math"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Grow adds replicas to up to limit partitions that are not Fixed and have fewer than factor. Each new replica goes to the
// rack that has the fewest replicas of its partition, and within it to the broker with the fewest replicas of the topic.
// A partition grows as far as c.Brokers allows. Its existing replicas stay, but another one may become the first.
func Grow(c Cluster, factor, limit int) []Move {
	m := newSortedModel(c)
	var changed []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.locked || len(p.replicas) >= factor || len(m.onlyEligible(p.replicas)) == m.eligible {
			continue
		}
		changed, p.kept, p.keepsLeader = append(changed, p), slices.Clone(p.replicas), true
		for added := true; added && len(p.replicas) < factor; {
			added = m.addReplica(p)
		}
		m.evenLeader(p)
	}
	m.levelTopicLeaders(changed)
	return m.settle(changed, limit)
}

// addReplica reports whether a broker was left to take another replica.
func (m *model) addReplica(p *partition) bool {
	var best cheapest[int]
	for b := range m.eligible {
		if !slices.Contains(p.replicas, b) {
			best.offer(b, cost{float64(m.inRack(p, m.rack[b])), float64(m.replicas.byTopic[b][p.topic]), float64(m.replicas.total[b])})
		}
	}
	if best.found {
		p.replicas = append(p.replicas, best.value)
		m.replicas.add(best.value, p.topic, 1)
	}
	return best.found
}

// Shrink removes broker from, without a replacement, from every partition that is not Fixed and has another replica.
func Shrink(c Cluster, from ident.NodeID) []Move {
	m := newSortedModel(c)
	source := slices.Index(m.ids, from)
	if source < 0 {
		return nil
	}
	var changed []*partition
	for _, p := range m.held[source] {
		if p.locked || len(p.replicas) == 1 {
			continue
		}
		changed, p.kept, p.keepsLeader = append(changed, p), slices.Clone(p.replicas), true
		led := p.replicas[0] == source
		p.replicas = slices.DeleteFunc(p.replicas, func(b int) bool { return b == source })
		if led {
			m.leaders.transfer(source, p.replicas[0], p.topic)
			m.evenLeader(p)
		}
	}
	return m.settle(changed, len(changed))
}

// evenLeader makes another eligible replica the first if that evens out the topic's preferred leaders.
func (m *model) evenLeader(p *partition) {
	var best cheapest[int]
	for _, b := range p.replicas {
		if b < m.eligible && m.leaders.topicGap(p.replicas[0], b, p.topic) >= 2 {
			best.offer(b, cost{float64(m.leaders.byTopic[b][p.topic]), float64(m.leaders.total[b])})
		}
	}
	if best.found {
		m.leaders.transfer(p.replicas[0], best.value, p.topic)
		p.prefer(best.value)
	}
}

// levelTopicLeaders evens out each topic's preferred leaders among some of its partitions.
func (m *model) levelTopicLeaders(partitions []*partition) {
	byTopic := map[int][]choice{}
	for _, p := range partitions {
		if p.replicas[0] < m.eligible {
			byTopic[p.topic] = append(byTopic[p.topic], choice{p, p.replicas[0], m.onlyEligible(p.replicas)})
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		load := newTally(len(m.ids))
		for b := range m.ids {
			load.add(b, topic, m.leaders.byTopic[b][topic])
		}
		level(load, byTopic[topic], math.MaxInt)
		for _, c := range byTopic[topic] {
			p := c.partition
			m.leaders.transfer(p.replicas[0], c.owner, topic)
			p.prefer(c.owner)
		}
	}
}
