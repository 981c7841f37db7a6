package rebalance

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestPlanOfSmallClusters(t *testing.T) {
	for _, c := range []struct {
		name, racks, partitions string
		copies, reorders        int
		replicas, leaders       []int64
	}{
		{"no partitions", "...", "", 0, 0, []int64{0, 0, 0}, []int64{0, 0, 0}},
		{"no brokers", "", "01 01", 0, 0, []int64{}, []int64{}},
		{"balanced", "...", "012 120 201", 0, 0, []int64{3, 3, 3}, []int64{1, 1, 1}},
		{"a difference of 1", "...", "0 1", 0, 0, []int64{1, 1, 0}, []int64{1, 1, 0}},
		{"new broker", "....", "012 120 201 012", 3, 0, []int64{3, 3, 3, 3}, []int64{1, 1, 1, 1}},
		{"only leaders are uneven", "...", "012 012 012", 0, 2, []int64{3, 3, 3}, []int64{1, 1, 1}},
		{"all fixed", "...", "0! 0! 0!", 0, 0, []int64{3, 0, 0}, []int64{3, 0, 0}},
		{"fixed partitions count as load", "...", "0! 0! 0! 0! 0! 0 1 1 1", 2, 0, []int64{5, 2, 2}, []int64{5, 2, 2}},
		{"racks before counts", "aab", "02 12 20 21", 0, 0, []int64{2, 2, 4}, []int64{1, 1, 2}},
		{"replicas share a rack", "aabb", "01 23", 2, 0, []int64{1, 1, 1, 1}, nil},
		{"ineligible brokers keep their replicas", "..", "90 91 9", 0, 0, []int64{1, 1}, []int64{0, 0}},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := rebalancing(2, 1).run(t, Cluster{Brokers: brokersIn(c.racks), Partitions: parse(c.partitions)})
			if got.copies != c.copies || got.reorders != c.reorders {
				t.Errorf("%d copies and %d reorders, want %d and %d", got.copies, got.reorders, c.copies, c.reorders)
			}
			if c.replicas != nil && !slices.Equal(got.replicaCounts(), c.replicas) {
				t.Errorf("replicas %v, want %v", got.replicaCounts(), c.replicas)
			}
			if c.leaders != nil && !slices.Equal(got.leaderCounts(), c.leaders) {
				t.Errorf("leaders %v, want %v", got.leaderCounts(), c.leaders)
			}
		})
	}
}

func TestLeadershipPassesAlongAChain(t *testing.T) {
	// Broker 0 leads 2 partitions and shares none with broker 2, which leads none.
	c := Cluster{Brokers: rackless(3), Partitions: parse("01 01 12 92!")}
	got := rebalancing(1, 1).run(t, c)
	if got.copies != 0 || got.reorders != 2 || spread(got.leaderCounts()) != 0 {
		t.Errorf("%d copies and %d reorders give leaders %v", got.copies, got.reorders, got.leaderCounts())
	}
}

func TestReordersAreFreeButLimited(t *testing.T) {
	c := Cluster{Brokers: rackless(3), Partitions: parse(strings.Repeat("012 ", 1800))}
	if n := len(Plan(c, 0)); n != maxReorders {
		t.Errorf("%d moves, want %d", n, maxReorders)
	}
	if got := rebalancing(1, 1).run(t, c); got.reorders != 1200 {
		t.Errorf("%d reorders give leaders %v, want 1200", got.reorders, got.leaderCounts())
	}
	c.Brokers = rackless(4)
	if moves := Plan(c, 0); len(moves) != 0 {
		t.Errorf("%d reorders before the replicas are balanced", len(moves))
	}
}

func TestGrowingFrom3To5MovesTwoFifthsOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, partitions := rapid.IntRange(1, 6).Draw(t, "topics"), rapid.IntRange(1, 20).Draw(t, "partitions")
		factor := rapid.IntRange(1, 3).Draw(t, "factor")
		c := Cluster{Brokers: rackless(5), Partitions: striped(3, topics, partitions, factor)}
		limit := rapid.IntRange(1, 50).Draw(t, "limit")
		seed := rapid.Uint64().Draw(t, "seed")
		got := eveningCounts(limit, seed).run(t, c)
		// With most partitions in flight, the few movable ones may all be on a broker that has already given its share.
		detours := 0
		if 2*limit > topics*partitions {
			detours = 2
		}
		if most := topics*partitions*factor*2/5 + 1 + detours; got.copies > most || got.recopies > detours {
			t.Fatalf("%d copies, of which %d were moved again; want at most %d and %d", got.copies, got.recopies, most, detours)
		}
		if got = rebalancing(limit, seed).run(t, got.Cluster); got.copies > 6+topics*partitions/4 {
			t.Fatalf("failover takes %d more copies", got.copies)
		}
		wantEven(t, "replicas", got.replicaCounts(), 1)
		wantEven(t, "leaders", got.leaderCounts(), 1)
		for i := range topics {
			wantEven(t, "replicas of a topic", got.topic(fmt.Sprintf("t%d", i)).replicaCounts(), int64(3+limit/2))
		}
	})
}

func TestGrowingEvensOutEveryTopic(t *testing.T) {
	for _, racks := range []string{".....", "abcabc"} {
		got := rebalancing(5, 1).run(t, Cluster{Brokers: brokersIn(racks), Partitions: striped(3, 4, 30, 3)})
		for i := range 4 {
			topic := got.topic(fmt.Sprintf("t%d", i))
			wantEven(t, "replicas of a topic", topic.replicaCounts(), 0)
			wantEven(t, "leaders of a topic", topic.leaderCounts(), 4)
		}
	}
}

func TestGrowingChoosesPartitionsBySize(t *testing.T) {
	for seed := range uint64(20) {
		c := Cluster{Brokers: rackless(5), Partitions: withSizes(rand.New(rand.NewPCG(seed, 0)), striped(3, 5, 20, 3))}
		o := eveningCounts(5, seed)
		o.drift = 0.02
		got := o.run(t, c)
		if d := deviation(got.byteCounts()); got.copies != 120 || got.recopies > 0 || d > 0.1 {
			t.Errorf("seed %d: %d copies, %d moved again, bytes deviate by %.2f; want 120, 0 and at most 0.1", seed, got.copies, got.recopies, d)
		}
		got = rebalancing(5, seed).run(t, got.Cluster)
		if d := deviation(got.byteCounts()); got.copies > 4 || d > 0.1 {
			t.Errorf("seed %d: failover takes %d more copies, and bytes deviate by %.2f; want at most 4 and 0.1", seed, got.copies, d)
		}
	}
}

func TestUnevenRacksAreBalancedWithinEachRack(t *testing.T) {
	got := rebalancing(3, 1).run(t, Cluster{Brokers: brokersIn("abcaab"), Partitions: striped(3, 1, 12, 3)})
	if want := []int64{4, 6, 12, 4, 4, 6}; !slices.Equal(got.replicaCounts(), want) || got.copies != 14 {
		t.Errorf("%d copies give replicas %v, want 14 and %v", got.copies, got.replicaCounts(), want)
	}
	wantEven(t, "leaders", got.leaderCounts(), 0)
}

func TestBytesAreEvenedOutWhenCountsAreEven(t *testing.T) {
	for _, c := range []struct {
		name   string
		unit   int64
		sizes  [2][]int64
		copies int
		want   []int64
	}{
		{"swap", gib, [2][]int64{{10, 10}, {1, 1}}, 2, []int64{11, 11}},
		{"one move suffices", gib, [2][]int64{{5, 5, 5}, {2, 3}}, 1, []int64{10, 10}},
		{"the heavy broker has fewer replicas", gib, [2][]int64{{10, 9}, {1, 1, 1}}, 2, []int64{11, 11}},
		{"the small replica moves first", gib, [2][]int64{{40, 40, 1}, {25, 25}}, 2, []int64{66, 65}},
		{"within the tolerance", gib, [2][]int64{{10, 10, 1}, {8, 5, 5}}, 0, []int64{21, 18}},
		{"below the floor", mib, [2][]int64{{200, 200}, {1, 1}}, 0, []int64{400, 2}},
		{"one huge partition", mib, [2][]int64{{100_000, 9, 9}, {1, 1, 1}}, 0, []int64{100_018, 3}},
	} {
		for _, limit := range []int{1, 2, 10} {
			t.Run(fmt.Sprintf("%s/limit %d", c.name, limit), func(t *testing.T) {
				cluster := Cluster{Brokers: rackless(2)}
				for b, sizes := range c.sizes {
					for _, size := range sizes {
						cluster.Partitions = append(cluster.Partitions,
							Partition{Topic: "t", Index: int32(len(cluster.Partitions)), Replicas: []ident.NodeID{ident.NodeID(b)}, Bytes: size * c.unit})
					}
				}
				got := rebalancing(limit, 1).run(t, cluster)
				bytes := got.byteCounts()
				if bytes = []int64{bytes[0] / c.unit, bytes[1] / c.unit}; got.copies != c.copies || !slices.Equal(bytes, c.want) {
					t.Errorf("%d copies give sizes %v, want %d and %v", got.copies, bytes, c.copies, c.want)
				}
			})
		}
	}
}

func TestSkewedBytesEndWithinTheTolerance(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		brokers, seed := rapid.IntRange(4, 8).Draw(t, "brokers"), rapid.Uint64().Draw(t, "seed")
		c := Cluster{Brokers: rackless(brokers), Partitions: striped(brokers, 2, 10*brokers, 2)}
		random := rand.New(rand.NewPCG(seed, 0))
		for i := range c.Partitions {
			p := &c.Partitions[i]
			if p.Bytes = gib + random.Int64N(gib); p.Replicas[0] == 0 {
				p.Bytes *= 4
			}
		}
		got := rebalancing(rapid.IntRange(1, 5).Draw(t, "limit"), seed).run(t, c)
		if d := deviation(got.byteCounts()); d > 0.1 || got.copies > 60 {
			t.Fatalf("bytes deviate by %.2f after %d copies", d, got.copies)
		}
		wantEven(t, "replicas", got.replicaCounts(), 0)
	})
}

func TestReplanningConvergesAndSpreadsRacks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyCluster(t)
		o := rebalancing(rapid.IntRange(1, 8).Draw(t, "limit"), 1)
		o.drift = rapid.SampledFrom([]float64{0, 0.03}).Draw(t, "drift")
		got := o.run(t, c)
		replicas := 0
		for _, p := range got.Partitions {
			replicas += len(p.Replicas)
			for position, id := range p.Replicas {
				if !p.Fixed && c.has(id) && c.leastCrowding(p.Replicas, position) < c.crowding(p.Replicas) {
					t.Fatalf("%v could be spread better", p)
				}
			}
		}
		if got.copies > 2*replicas {
			t.Fatalf("%d copies of %d replicas", got.copies, replicas)
		}
		if sentence := Imbalance(got.Cluster); sentence != "" {
			t.Fatalf("after the rebalance: %s", sentence)
		}
	})
}

func TestCountsEndEvenWithinEachRack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyCluster(t)
		for i := range c.Partitions {
			c.Partitions[i].Fixed = false
		}
		got := rebalancing(rapid.IntRange(1, 8).Draw(t, "limit"), 1).run(t, c)
		racks := map[string][]int64{}
		for i, n := range got.replicaCounts() {
			racks[c.Brokers[i].Rack] = append(racks[c.Brokers[i].Rack], n)
		}
		for rack, counts := range racks {
			wantEven(t, "replicas in rack "+rack, counts, 1)
		}
	})
}

func TestNoMoveWorsensTheRackSpread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyCluster(t)
		for _, move := range Plan(c, 100) {
			if before := c.Partitions[move.Index].Replicas; c.crowding(move.Replicas) > c.crowding(before) {
				t.Fatalf("%v is spread worse than %v", move, before)
			}
		}
	})
}

func TestDriftDoesNotRestartAFinishedRebalance(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := Cluster{Brokers: rackless(6), Partitions: withSizes(random, scattered(random, 6, 60))}
		o := rebalancing(1, seed)
		o.drift = 0.05
		c = o.run(t, c).Cluster
		copies := 0
		for range 50 {
			got := o.run(t, c)
			c, copies = got.Cluster, copies+got.copies
		}
		// A broker at the edge of the tolerance may cross it once.
		if copies > 4 {
			t.Errorf("seed %d: 50 more rebalances made %d copies", seed, copies)
		}
	}
}

func TestResultsIgnoreInputOrderAndLeaveTheInputUnchanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyCluster(t)
		before := fmt.Sprint(c)
		shuffled := Cluster{rapid.Permutation(c.Brokers).Draw(t, "brokers"), c.Racks, rapid.Permutation(c.Partitions).Draw(t, "order"), c.VolumeBytes}
		results := func(c Cluster) []any { return []any{Plan(c, 10), Evacuate(c, 1, 10), Imbalance(c)} }
		if a, b := results(c), results(shuffled); !reflect.DeepEqual(a, b) {
			t.Fatalf("%v differs from %v", a, b)
		}
		if fmt.Sprint(c) != before {
			t.Fatalf("the input was modified")
		}
	})
}

func BenchmarkPlan10000PartitionsOn30Brokers(b *testing.B) {
	random := rand.New(rand.NewPCG(1, 0))
	grown := Cluster{Brokers: brokersIn(strings.Repeat("abc", 10)), Partitions: withSizes(random, striped(21, 200, 50, 3))}
	balanced := Cluster{Brokers: grown.Brokers, Partitions: withSizes(random, striped(30, 200, 50, 3))}
	skewed := Cluster{Brokers: grown.Brokers, Partitions: slices.Clone(balanced.Partitions)}
	for i := 0; i < len(skewed.Partitions); i += 30 {
		skewed.Partitions[i].Bytes *= 4
	}
	for _, c := range []struct {
		name string
		run  func()
	}{
		{"grown/limit=10", func() { Plan(grown, 10) }},
		{"grown/limit=10000", func() { Plan(grown, 10_000) }},
		{"skewed/limit=10", func() { Plan(skewed, 10) }},
		{"balanced", func() { Plan(balanced, 10) }},
		{"evacuate", func() { Evacuate(balanced, 29, 10) }},
		{"imbalance", func() { Imbalance(grown) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				c.run()
			}
		})
	}
}
