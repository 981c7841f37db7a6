package placement

import (
	"math"
	"slices"
)

const (
	// topicSlack and clusterSlack are how many more replicas a successor may have than the follower that it replaces. They
	// take effect where uneven racks set even successors against even replica counts, and then the counts win.
	topicSlack, clusterSlack = 3, 4
	// nearlyEven is the largest difference between the survivors' leader counts that a new partition helps to close. Beyond
	// it, as after a scale-up, the topic's own spread comes first, or the whole topic would fail over to a single broker.
	nearlyEven = 3
)

type successorRules struct {
	measure measure
	// mayReplace reports whether a broker without a replica may take the place of a follower.
	mayReplace func(broker, follower int) bool
	tieBreak   func(broker int) (int, int)
}

// chooseSuccessor sets the second replica. The other followers keep their order.
func (p *Placer) chooseSuccessor(replicas []int, rules successorRules) {
	if len(replicas) < 2 || replicas[0] == unlisted {
		return
	}
	inTopic, inCluster := p.topic.successorsOf(replicas[0]), p.cluster.successorsOf(replicas[0])
	afterFailure := func(b int) int { return p.cluster.leaders[b] + inCluster[b] }
	positions := make([]int, len(p.brokers))
	lowest, highest, lowestInTopic := math.MaxInt, 0, math.MaxInt
	for b := range p.brokers {
		if positions[b] = p.positionFor(b, replicas, rules); positions[b] > 0 {
			lowest, highest, lowestInTopic = min(lowest, afterFailure(b)), max(highest, afterFailure(b)), min(lowestInTopic, inTopic[b])
		}
	}
	successor := p.cheapest(func(b int) (cost, bool) {
		if positions[b] <= 0 {
			return cost{}, false
		}
		moreInTopic, moreInCluster := p.surplus(b, replicas[positions[b]], rules.measure)
		if moreInTopic > topicSlack || moreInCluster > clusterSlack {
			return cost{}, false
		}
		first, second := rules.tieBreak(b)
		if highest-lowest > nearlyEven {
			return cost{inTopic[b], moreInTopic, inCluster[b], moreInCluster, first, second}, true
		}
		return cost{
			boolInt(afterFailure(b)-lowest > 1), inCluster[b], boolInt(inTopic[b]-lowestInTopic > 1), moreInTopic, moreInCluster, first, second,
		}, true
	})
	if successor != unlisted {
		copy(replicas[2:], replicas[1:positions[successor]])
		replicas[1] = successor
	}
}

// positionFor returns the position that a broker has, or else that of the last follower that it can replace without
// making the rack spread worse. The result is positive if the broker can be the successor.
func (p *Placer) positionFor(broker int, replicas []int, rules successorRules) int {
	if !p.brokers[broker].Live && replicas[1] != broker {
		return -1
	}
	if i := slices.Index(replicas, broker); i >= 0 {
		return i
	}
	for i := len(replicas) - 1; i > 0; i-- {
		f := replicas[i]
		if f != unlisted && rules.mayReplace(broker, f) && (p.rack[f] == p.rack[broker] || p.inRackOf(broker, replicas) < p.inRackOf(f, replicas)) {
			return i
		}
	}
	return -1
}

// surplus returns how many more replicas one broker has than another.
func (p *Placer) surplus(broker, other int, count measure) (inTopic, inCluster int) {
	return count(&p.topic, broker) - count(&p.topic, other), count(&p.cluster, broker) - count(&p.cluster, other)
}
