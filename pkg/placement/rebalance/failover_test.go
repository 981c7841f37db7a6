package rebalance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement"
	"github.com/highwater-io/highwater/pkg/placement/placementtest"
)

// shapes are the partition counts of the topics in a cluster of about n partitions.
var shapes = map[string]func(random *rand.Rand, n int) []int{
	"one topic": func(_ *rand.Rand, n int) []int { return []int{n} },
	"small topics": func(random *rand.Rand, n int) (sizes []int) {
		for range n / 2 {
			sizes = append(sizes, 1+random.IntN(3))
		}
		return sizes
	},
}

// eachCluster runs a test on many clusters whose topics were placed by place.
func eachCluster(t *testing.T, layouts []string, place placeFunc, test func(t *testing.T, c Cluster, racks string, seed uint64)) {
	for _, racks := range layouts {
		for _, factor := range []int{2, 3} {
			for name, shape := range shapes {
				t.Run(fmt.Sprintf("%s/factor %d/%s", racks, factor, name), func(t *testing.T) {
					for seed := range uint64(6) {
						random := rand.New(rand.NewPCG(seed, 0))
						c := Cluster{Brokers: brokersIn(racks)}
						c.Partitions = place(c.Brokers, shape(random, len(racks)*(3+random.IntN(25))), factor)
						if seed%2 == 1 {
							withSizes(random, c.Partitions)
						}
						test(t, c, racks, seed)
					}
				})
			}
		}
	}
}

type placeFunc func(brokers []Broker, sizes []int, factor int) []Partition

// placedNow places topics as the controller does.
func placedNow(brokers []Broker, sizes []int, factor int) (partitions []Partition) {
	var live []placement.Broker
	for _, b := range brokers {
		live = append(live, placement.Broker{ID: b.ID, Rack: b.Rack, Live: true})
	}
	all := placement.Load{}
	for topic, n := range sizes {
		p, added := placement.NewPlacer(live, nil, all, uint64(topic)<<60), placement.Load{}
		for i := range int32(n) {
			replicas := p.Place(factor)
			added.Add(replicas, 1)
			partitions = append(partitions, Partition{Topic: fmt.Sprint("t", topic), Index: i, Replicas: replicas})
		}
		all = all.Plus(added)
	}
	return partitions
}

// placedByCounts places topics as release 0.2.0 did, which repeats a few assignments.
func placedByCounts(brokers []Broker, sizes []int, factor int) (partitions []Partition) {
	var leaders, replicas [64]int
	for topic, n := range sizes {
		var ownLeaders, ownReplicas [64]int
		for i := range int32(n) {
			p, inRack := Partition{Topic: fmt.Sprint("t", topic), Index: i}, map[string]int{}
			for len(p.Replicas) < factor {
				rank := func(b Broker) []int {
					if len(p.Replicas) == 0 {
						return []int{ownLeaders[b.ID], ownReplicas[b.ID], leaders[b.ID], replicas[b.ID]}
					}
					return []int{inRack[b.Rack], ownReplicas[b.ID], replicas[b.ID]}
				}
				free := slices.DeleteFunc(slices.Clone(brokers), func(b Broker) bool { return slices.Contains(p.Replicas, b.ID) })
				b := slices.MinFunc(free, func(a, b Broker) int { return slices.Compare(rank(a), rank(b)) })
				p.Replicas = append(p.Replicas, b.ID)
				ownReplicas[b.ID]++
				replicas[b.ID]++
				inRack[b.Rack]++
			}
			ownLeaders[p.Replicas[0]]++
			leaders[p.Replicas[0]]++
			partitions = append(partitions, p)
		}
	}
	return partitions
}

func (c Cluster) assignments() (all [][]ident.NodeID) {
	for _, p := range c.Partitions {
		all = append(all, p.Replicas)
	}
	return all
}

func TestRebalanceSpreadsFailover(t *testing.T) {
	eachCluster(t, placementtest.Layouts, placedByCounts, func(t *testing.T, c Cluster, racks string, seed uint64) {
		got := rebalancing(1+int(seed)*3/2, seed).run(t, c)
		if err := placementtest.CheckFailover(racks, got.assignments(), 0); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if sentence := Imbalance(got.Cluster); sentence != "" {
			t.Errorf("seed %d: after the rebalance: %s", seed, sentence)
		}
		if len(racks) == 3 && got.copies > 0 && seed%2 == 0 {
			t.Errorf("seed %d: %d copies, although reordering is enough on 3 brokers", seed, got.copies)
		}
	})
}

func TestRebalanceAfterAScaleUpSpreadsFailover(t *testing.T) {
	onFirst3 := func(brokers []Broker, sizes []int, factor int) []Partition {
		return placedNow(brokers[:3], sizes, factor)
	}
	eachCluster(t, []string{"....", "......", "abcabc"}, onFirst3, func(t *testing.T, c Cluster, racks string, seed uint64) {
		if err := placementtest.CheckFailover(racks, rebalancing(8, seed).run(t, c).assignments(), 0); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	})
}

func TestRebalanceRepairsEachLargeTopic(t *testing.T) {
	sizes := []int{120, 60, 48, 36, 24, 90}
	for _, racks := range []string{"...", "....", "......"} {
		for _, factor := range []int{2, 3} {
			c := Cluster{Brokers: brokersIn(racks)}
			c.Partitions = placedByCounts(c.Brokers, sizes, factor)
			got := rebalancing(8, 1).run(t, c)
			for i := range sizes {
				// A topic's tolerance applies to the inherited partitions, and its preferred leaders may differ as well.
				topic := got.topic(fmt.Sprint("t", i))
				if err := placementtest.CheckFailover(racks, topic.assignments(), int(spread(topic.leaderCounts()))); err != nil {
					t.Errorf("%s, factor %d, topic %d: %v", racks, factor, i, err)
				}
			}
		}
	}
}

func TestAssignmentsOfEarlierVersionsStayIfEveryBrokerHasEveryPartition(t *testing.T) {
	c := Cluster{Brokers: brokersIn("abc")}
	c.Partitions = placedByCounts(c.Brokers, []int{120, 50, 12, 7, 1}, 3)
	if moves, sentence := Plan(c, 8), Imbalance(c); len(moves) > 0 || sentence != "" {
		t.Errorf("%d moves and the imbalance %q", len(moves), sentence)
	}
}

func TestNewTopicsHaveNoImbalance(t *testing.T) {
	eachCluster(t, append([]string{"aab", "aaab", "aaabbc", "aaaabbcc"}, placementtest.Layouts...), placedNow, func(t *testing.T, c Cluster, _ string, seed uint64) {
		if sentence := Imbalance(c); strings.HasPrefix(sentence, "if broker") {
			t.Errorf("seed %d: %s", seed, sentence)
		}
	})
}

func TestEvacuateSpreadsFailover(t *testing.T) {
	eachCluster(t, []string{"....", ".....", ".......", "abca", "abcabca"}, placedNow, func(t *testing.T, c Cluster, racks string, seed uint64) {
		last := len(racks) - 1
		c.Brokers, c.Racks = c.Brokers[:last], map[ident.NodeID]string{ident.NodeID(last): c.Brokers[last].Rack}
		got := evacuating(ident.NodeID(last), 1+int(seed)*3/2, seed).run(t, c)
		if err := placementtest.CheckFailover(racks[:last], got.assignments(), 0); err != nil || got.reorders > 0 {
			t.Errorf("seed %d: %d reorders, %v", seed, got.reorders, err)
		}
	})
}

func TestAnEvacuationKeepsAPlanThatReplanningLoses(t *testing.T) {
	const seed, limit = 101, 2
	random := rand.New(rand.NewPCG(seed, 5))
	sizes := shapes["small topics"](random, 5*(2+random.IntN(26)))
	random.Uint64()
	c := Cluster{Brokers: rackless(5), Partitions: withSizes(random, placedNow(rackless(6), sizes, 2))}
	o := evacuating(5, limit, seed)
	if err := placementtest.CheckFailover(".....", o.run(t, c).assignments(), 0); err != nil {
		t.Error(err)
	}
	o = evacuating(5, limit, seed)
	o.plan = func(c Cluster, limit int) []Move { return Evacuate(c, 5, limit) }
	if o.run(t, c).meetsTarget() {
		t.Error("replanning alone meets the target; find a seed for which it does not")
	}
}

func TestGrowSpreadsFailover(t *testing.T) {
	for _, racks := range []string{"...", "abc", "....", "......"} {
		for brokers := 1; brokers <= max(5-len(racks), 1); brokers++ { // If 2 of 4 brokers keep a replica, the others share none.
			c := Cluster{Brokers: brokersIn(racks), Partitions: striped(brokers, 1, 50, brokers)}
			for moves := Grow(c, 3, 8); len(moves) > 0; moves = Grow(c, 3, 8) {
				for _, move := range moves {
					c.Partitions[move.Index].Replicas = move.Replicas
				}
			}
			if err := placementtest.CheckFailover(racks, c.assignments(), 0); err != nil {
				t.Errorf("from %d brokers to %s: %v", brokers, racks, err)
			}
		}
	}
}

func TestRepairOfOneLargeTopic(t *testing.T) {
	for _, want := range []struct {
		racks, imbalance           string
		factor, copies, newLeaders int
	}{
		{"...", "", 3, 0, 0},
		{"...", "if broker 0 fails, broker 1 leads 80 partitions and broker 2 leads 40", 2, 0, 60},
		{"......", "if broker 0 fails, broker 1 leads 30 partitions and broker 3 leads 20", 3, 64, 6},
		{"......", "if broker 0 fails, broker 1 leads 40 partitions and broker 2 leads 20", 2, 92, 6},
	} {
		c := Cluster{Brokers: brokersIn(want.racks)}
		c.Partitions = placedByCounts(c.Brokers, []int{120}, want.factor)
		if got := Imbalance(c); got != want.imbalance {
			t.Errorf("%+v: imbalance %q", want, got)
		}
		got, newLeaders := rebalancing(8, 1).run(t, c), 0
		for i, p := range got.Partitions {
			if p.Replicas[0] != c.Partitions[i].Replicas[0] {
				newLeaders++
			}
		}
		// A perfectly even result on 6 brokers would need 72 and 96 copies. Where no swap is left, a few leaders rotate.
		if got.copies > want.copies || newLeaders > want.newLeaders {
			t.Errorf("%+v: %d copies and %d new preferred leaders", want, got.copies, newLeaders)
		}
		if err := placementtest.CheckDiversity(want.racks, got.assignments()); err != nil {
			t.Errorf("%+v: %v", want, err)
		}
		for i := range c.Partitions {
			c.Partitions[i].Fixed = true
		}
		if moves, sentence := Plan(c, 8), Imbalance(c); len(moves) > 0 || sentence != "" {
			t.Errorf("%+v: fixed partitions have %d moves and the imbalance %q", want, len(moves), sentence)
		}
	}
}

func TestFixedTopicsDoNotCauseCopiesWhereReorderingIsEnough(t *testing.T) {
	c := Cluster{Brokers: brokersIn("....")}
	c.Partitions = placedByCounts(c.Brokers, []int{480}, 3)
	for i := range int32(24) {
		first := ident.NodeID(i % 4)
		c.Partitions = append(c.Partitions, Partition{
			Topic: fmt.Sprint("fixed", first/2), Index: i, Replicas: []ident.NodeID{first, first ^ 1}, Fixed: true,
		})
	}
	if got := rebalancing(8, 1).run(t, c); got.copies > 0 {
		t.Errorf("%d copies", got.copies)
	}
}

// With few partitions of very different sizes, most swaps for failover unbalance the bytes.
func TestFailoverOutranksBytesInSmallClusters(t *testing.T) {
	for _, racks := range []string{"....", ".....", "abab", "abcabc"} {
		for seed := range uint64(20) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := Cluster{Brokers: brokersIn(racks)}
			c.Partitions = withSizes(random, placedByCounts(c.Brokers, []int{len(racks) * (2 + random.IntN(6))}, 2))
			got := rebalancing(1+int(seed%3), seed).run(t, c)
			if err := placementtest.CheckFailover(racks, got.assignments(), 0); err != nil {
				t.Errorf("%s, seed %d: %v", racks, seed, err)
			}
			wantEven(t, "replicas", got.replicaCounts(), 1)
			wantEven(t, "leaders", got.leaderCounts(), 1)
		}
	}
}

// Rebalances once ended in these assignments, 1 above the tolerance. Digit j of word i counts the partitions that have
// leader i and follower j.
func TestRebalanceLeavesLocalMinima(t *testing.T) {
	for _, c := range []struct{ name, racks, pairs string }{
		{"a swap needs another floor", "abcabc", "032011 300202 110320 023011 202003 110230"},
		{"a swap needs other floors", "abcabc", "031010 200101 100310 012001 101003 010120"},
		{"a swap needs another floor and uneven counts", "abcabc", "021010 100201 200200 002011 100003 010020"},
		{"no swap gains in 3 racks", "abcabc", "020010 201000 110200 012001 100003 000120"},
		{"no swap gains with more partitions", "abcabc", "021020 101202 200210 023001 201003 110120"},
		{"no swap gains in 4 racks", "abcdabcd", "02110000 20101000 01020000 21100000 00100201 00100021 00010201 00002020"},
		{"no swap gains without racks", ".........", "020000012 101101100 020200010 100020011 000202010 001020200 001012010 010000102 202000010"},
	} {
		var assignments string
		for leader, row := range strings.Fields(c.pairs) {
			for follower, digit := range row {
				assignments += strings.Repeat(fmt.Sprintf("%d%d ", leader, follower), int(digit-'0'))
			}
		}
		for seed := range uint64(6) {
			cluster := Cluster{Brokers: brokersIn(c.racks), Partitions: parse(assignments)}
			if seed >= 2 {
				withSizes(rand.New(rand.NewPCG(seed, 0)), cluster.Partitions)
			}
			got := rebalancing(1+int(seed%2)*7, seed).run(t, cluster)
			if err := placementtest.CheckFailover(c.racks, got.assignments(), 0); err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
			wantEven(t, "replicas", got.replicaCounts(), 1)
			wantEven(t, "leaders", got.leaderCounts(), 1)
		}
	}
}

func TestForcedSwapsLeaveRoomOnTheVolumes(t *testing.T) {
	// Every swap gives a broker that holds 60 GiB a small partition. It shrinks to 51 GiB, but may hold 61 GiB first.
	c := Cluster{Brokers: rackless(4), Partitions: parse("01 01 01 10 10 10 23 23 23 32 32 32")}
	for i := range c.Partitions {
		c.Partitions[i].Bytes = int64(1+i/6*9) * gib
	}
	for volume, want := range map[int64]bool{76 * gib: false, 77 * gib: true} {
		c.VolumeBytes = volume
		m := newSortedModel(c)
		m.predictFailover()
		if swap := newPlanner(m).newPreviews().forcedSwap(); (swap != nil) != want {
			t.Errorf("volumes of %d GiB: a forced swap of %d moves", volume/gib, len(swap))
		}
	}
}

func TestAnnealingLeavesRoomOnTheVolumes(t *testing.T) {
	// Broker 1 inherits too much from broker 0 unless the new replica of the last partition moves to broker 2, which then
	// holds 8 GiB.
	c := Cluster{Brokers: rackless(3), Partitions: parse("01 01 10 10 12 20 21 21 01")}
	for i := range c.Partitions {
		c.Partitions[i].Bytes = gib
	}
	c.Partitions[8].Bytes = 4 * gib
	for volume, want := range map[int64]string{9 * gib: "[0 1]", 11 * gib: "[0 2]"} {
		c.VolumeBytes = volume
		m := newModel(c)
		open := &m.partitions[8]
		open.kept = []int{0}
		if m.anneal([]*partition{open}); fmt.Sprint(slices.Sorted(slices.Values(open.replicas))) != want {
			t.Errorf("volumes of %d GiB: the replicas are %v, want %s", volume/gib, open.replicas, want)
		}
	}
}

func TestAMissThatAnEvacuationCannotAvoidIsReportedUntilARebalance(t *testing.T) {
	// Broker 1 inherits all 3 partitions of broker 0, wherever the replica on broker 3 goes.
	c := Cluster{Brokers: rackless(3), Partitions: parse(strings.Repeat("01 12 20 ", 3) + "13")}
	got := evacuating(3, 8, 1).run(t, c)
	if err := placementtest.CheckFailover("...", got.assignments(), 0); err == nil || got.copies != 1 || got.reorders > 0 {
		t.Errorf("the evacuation changed other partitions: %d copies and %d reorders", got.copies, got.reorders)
	}
	if sentence, want := MissedTarget(got.Cluster), "if broker 0 fails, broker 1 leads 7 partitions and broker 2 leads 3"; sentence != want {
		t.Errorf("got %q, want %q", sentence, want)
	}
	got = rebalancing(8, 1).run(t, got.Cluster)
	if err, sentence := placementtest.CheckFailover("...", got.assignments(), 0), MissedTarget(got.Cluster); err != nil || sentence != "" {
		t.Errorf("after the rebalance: %v, and the report %q", err, sentence)
	}
}
