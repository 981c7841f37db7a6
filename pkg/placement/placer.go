package placement

import (
	"math"
	"math/bits"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Broker is a broker that may receive replicas. Brokers without a rack share one.
type Broker struct {
	ID   ident.NodeID
	Rack string
	Live bool // unfenced and not shutting down
}

// Placer places the partitions of one topic, and counts each in its own copy of the load. Within it, an int that stands
// for a broker is an index into brokers.
type Placer struct {
	brokers        []Broker
	rack           []int // by broker
	topic, cluster counts
	// seed selects the broker that wins the remaining ties. It changes with each partition, which varies the replica sets.
	seed uint64
}

// unlisted stands for a replica on a broker that may not receive any.
const unlisted = -1

// NewPlacer returns a Placer. The order of brokers should be the same in every call. The load of the cluster includes that of
// the topic, and neither is modified. With seed 0, the ties of the first partition go to the first broker.
func NewPlacer(brokers []Broker, topic, cluster Load, seed uint64) *Placer {
	p := &Placer{brokers, make([]int, len(brokers)), newCounts(brokers, topic), newCounts(brokers, cluster), seed}
	racks := map[string]int{}
	for i, b := range brokers {
		if _, known := racks[b.Rack]; !known {
			racks[b.Rack] = len(racks)
		}
		p.rack[i] = racks[b.Rack]
	}
	return p
}

// Place chooses the replicas of a new partition in O(brokers * factor²). At least one broker must be live. The result is
// shorter than factor if there are fewer brokers.
func (p *Placer) Place(factor int) []ident.NodeID {
	leader := p.chooseLeader()
	replicas := p.addFollowers([]int{leader}, factor, followerCount)
	p.chooseSuccessor(replicas, successorRules{
		measure:    followerCount,
		mayReplace: func(int, int) bool { return true },
		// If all leaders go through their successors in the same cyclic order, each round of leaders has distinct
		// successors, and the replica counts stay even.
		tieBreak: func(b int) (int, int) { return p.cluster.succeeds[b], (b - leader + len(p.brokers)) % len(p.brokers) },
	})
	return p.commit(replicas, nil)
}

// chooseLeader returns the live broker with the fewest preferred leaders of the topic. While the cluster's leader counts
// are even, it passes over brokers that would make them uneven, as topics that grow in turns otherwise do.
func (p *Placer) chooseLeader() int {
	fewest, most := math.MaxInt, 0
	for b, n := range p.cluster.leaders {
		if p.brokers[b].Live {
			fewest, most = min(fewest, n), max(most, n)
		}
	}
	room := max(1, fewest/20) // half of the tolerance of a failover
	return p.cheapest(func(b int) (cost, bool) {
		upsets := most-fewest == room && p.cluster.leaders[b] == most
		return cost{boolInt(upsets), p.topic.leaders[b], p.cluster.leaders[b], p.topic.replicas[b], p.cluster.replicas[b]}, p.brokers[b].Live
	})
}

// addFollowers adds replicas until there are factor, or no broker is left.
func (p *Placer) addFollowers(replicas []int, factor int, count measure) []int {
	for len(replicas) < min(factor, len(p.brokers)+occurrences(replicas, unlisted)) {
		var succeeded []int
		if len(replicas) > 0 && replicas[0] != unlisted {
			succeeded = p.cluster.successorsOf(replicas[0])
		}
		replicas = append(replicas, p.cheapest(func(b int) (cost, bool) {
			c := cost{boolInt(!p.brokers[b].Live), p.inRackOf(b, replicas), count(&p.topic, b), count(&p.cluster, b), p.topic.replicas[b]}
			if succeeded != nil {
				c[5] = succeeded[b]
			}
			return c, !slices.Contains(replicas, b)
		}))
	}
	return replicas
}

// inRackOf counts the replicas in the rack of a broker.
func (p *Placer) inRackOf(broker int, replicas []int) (n int) {
	for _, b := range replicas {
		n += boolInt(b != unlisted && p.rack[b] == p.rack[broker])
	}
	return n
}

// commit counts a partition and returns its assignment. others has the IDs of its unlisted replicas, in order.
func (p *Placer) commit(replicas []int, others []ident.NodeID) []ident.NodeID {
	p.topic.add(replicas, 1)
	p.cluster.add(replicas, 1)
	p.seed = p.seed*6364136223846793005 + 1442695040888963407 // Knuth's MMIX generator
	ids := make([]ident.NodeID, len(replicas))
	for i, b := range replicas {
		if b == unlisted {
			ids[i], others = others[0], others[1:]
		} else {
			ids[i] = p.brokers[b].ID
		}
	}
	return ids
}

// cost ranks a broker by criteria in descending order of priority. Lower is better.
type cost [7]int

// cheapest returns the acceptable broker with the lowest cost, or unlisted if there is none.
func (p *Placer) cheapest(rank func(broker int) (c cost, acceptable bool)) int {
	n := len(p.brokers)
	start, _ := bits.Mul64(p.seed, uint64(n))
	best, lowest := unlisted, cost{}
	for i := range n {
		b := (int(start) + i) % n
		if c, acceptable := rank(b); acceptable && (best == unlisted || slices.Compare(c[:], lowest[:]) < 0) {
			best, lowest = b, c
		}
	}
	return best
}

func occurrences(list []int, value int) (n int) {
	for _, v := range list {
		n += boolInt(v == value)
	}
	return n
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
