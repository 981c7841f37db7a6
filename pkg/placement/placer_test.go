package placement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/placementtest"
)

type cluster struct {
	brokers     []Broker
	load        Load
	assignments [][]ident.NodeID
	random      *rand.Rand
}

func newCluster(layout string, seed uint64) *cluster {
	c := &cluster{load: Load{}, random: rand.New(rand.NewPCG(seed, 0))}
	for b := range len(layout) {
		c.brokers = append(c.brokers, Broker{ident.NodeID(b), placementtest.Rack(layout, b), true})
	}
	return c
}

func (c *cluster) grow(topic Load, partitions, factor int) {
	p, added := NewPlacer(c.brokers, topic, c.load, c.random.Uint64()), Load{}
	for range partitions {
		c.assignments = append(c.assignments, p.Place(factor))
		added.Add(c.assignments[len(c.assignments)-1], 1)
	}
	for id, b := range topic.Plus(added) {
		topic[id] = b
	}
	c.load = c.load.Plus(added)
}

func (c *cluster) spread(count func(BrokerLoad) int) int {
	var counts []int
	for _, b := range c.brokers {
		counts = append(counts, count(c.load[b.ID]))
	}
	return slices.Max(counts) - slices.Min(counts)
}

func TestFailoverIsSpreadAfterEveryRequest(t *testing.T) {
	for _, shape := range []struct {
		name            string
		growing, atMost int // topics that grow, or 0 for a new topic per request; partitions per request
	}{
		{"one topic that grows", 1, 4}, {"topics of 1 to 3 partitions", 0, 3}, {"large topics", 0, 120}, {"topics that grow in turns", 3, 4},
	} {
		for _, layout := range append([]string{"aab", "aaab", "aaabbc"}, placementtest.Layouts...) {
			evenRacks := slices.Contains(placementtest.Layouts, layout)
			for factor := 3; factor == 3 || factor == 2 && evenRacks; factor-- {
				t.Run(fmt.Sprintf("%s/%s/factor %d", shape.name, layout, factor), func(t *testing.T) {
					for seed := range uint64(10) {
						c, topics := newCluster(layout, seed), []Load{{}, {}, {}}
						for len(c.assignments) < 30*len(layout) {
							topic := Load{}
							if shape.growing > 0 {
								topic = topics[c.random.IntN(shape.growing)]
							}
							c.grow(topic, 1+c.random.IntN(shape.atMost), factor)
							if err := placementtest.CheckFailover(layout, c.assignments, 0); err != nil {
								t.Fatalf("seed %d: %v", seed, err)
							}
							leaders, replicas := c.spread(func(b BrokerLoad) int { return b.Leaders }), c.spread(func(b BrokerLoad) int { return b.Replicas })
							if leaders > 1 || evenRacks && replicas > clusterSlack+1 {
								t.Fatalf("seed %d: leaders differ by %d and replicas by %d", seed, leaders, replicas)
							}
						}
						if err := placementtest.CheckDiversity(layout, c.assignments); evenRacks && err != nil {
							t.Fatalf("seed %d: %v", seed, err)
						}
					}
				})
			}
		}
	}
}

func TestReplicaCountsWinWhereRacksForceAChoice(t *testing.T) {
	c := newCluster("aaabbc", 1)
	for range 1200 {
		c.grow(Load{}, 1, 2)
	}
	if n := c.spread(func(b BrokerLoad) int { return b.Replicas }); n > 20 {
		t.Errorf("400 replicas per broker differ by %d", n)
	}
}

func BenchmarkPlace100000PartitionsOn30Brokers(b *testing.B) {
	for b.Loop() {
		newCluster("abcabcabcabcabcabcabcabcabcabc", 1).grow(Load{}, 100_000, 3)
	}
}
