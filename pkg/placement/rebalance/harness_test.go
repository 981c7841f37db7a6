package rebalance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// brokersIn returns one broker per letter, which is its rack. A dot stands for no rack.
func brokersIn(racks string) []Broker {
	var brokers []Broker
	for i, rack := range racks {
		brokers = append(brokers, Broker{ident.NodeID(i), strings.Trim(string(rack), ".")})
	}
	return brokers
}

func rackless(n int) []Broker { return brokersIn(strings.Repeat(".", n)) }

// parse reads partitions of topic t such as "012 120!": a digit per replica, and "!" for Fixed.
func parse(assignments string) []Partition {
	var partitions []Partition
	for i, word := range strings.Fields(assignments) {
		digits, fixed := strings.CutSuffix(word, "!")
		p := Partition{Topic: "t", Index: int32(i), Fixed: fixed}
		for _, digit := range digits {
			p.Replicas = append(p.Replicas, ident.NodeID(digit-'0'))
		}
		partitions = append(partitions, p)
	}
	return partitions
}

// striped returns topics whose partitions are assigned round-robin to the first brokers. As in Kafka, the followers shift
// by 1 with each round.
func striped(brokers, topics, partitions, factor int) []Partition {
	var all []Partition
	for i := range topics * partitions {
		p := Partition{Topic: fmt.Sprintf("t%d", i/partitions), Index: int32(i % partitions)}
		p.Replicas = []ident.NodeID{ident.NodeID(i % brokers)}
		for j := range factor - 1 {
			p.Replicas = append(p.Replicas, ident.NodeID((i+1+(i/brokers+j)%(brokers-1))%brokers))
		}
		all = append(all, p)
	}
	return all
}

// scattered returns topics of 10 partitions with 3 replicas on random brokers.
func scattered(random *rand.Rand, brokers, partitions int) []Partition {
	all := striped(brokers, partitions/10, 10, 3)
	for _, p := range all {
		for j, b := range random.Perm(brokers)[:3] {
			p.Replicas[j] = ident.NodeID(b)
		}
	}
	return all
}

// withSizes gives the partitions log-normal sizes around 1 GiB.
func withSizes(random *rand.Rand, partitions []Partition) []Partition {
	for i := range partitions {
		partitions[i].Bytes = int64(gib * math.Exp(random.NormFloat64()))
	}
	return partitions
}

// anyCluster draws uneven racks, ineligible brokers, mixed replication factors and sizes, and Fixed partitions.
func anyCluster(t *rapid.T) Cluster {
	all := brokersIn(rapid.OneOf(rapid.StringMatching(`\.{1,8}`), rapid.StringMatching(`[abc]{1,8}`), rapid.StringMatching(`[.a-d]{1,8}`)).Draw(t, "racks"))
	eligible := max(len(all)-rapid.IntRange(0, 2).Draw(t, "ineligible"), 1)
	c := Cluster{Brokers: all[:eligible], Racks: map[ident.NodeID]string{}}
	for _, b := range all[eligible:] {
		c.Racks[b.ID] = b.Rack
	}
	fixedPercent := rapid.SampledFrom([]int{0, 0, 10, 70}).Draw(t, "fixed percent")
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	used := all[random.IntN(len(all)):]
	for i := range rapid.IntRange(0, 60).Draw(t, "partitions") {
		p := Partition{Topic: fmt.Sprintf("t%d", random.IntN(4)), Index: int32(i), Fixed: random.IntN(100) < fixedPercent}
		for _, j := range random.Perm(len(used))[:1+random.IntN(min(len(used), 4))] {
			p.Replicas = append(p.Replicas, used[j].ID)
		}
		c.Partitions = append(c.Partitions, p)
	}
	if rapid.Bool().Draw(t, "sized") {
		withSizes(random, c.Partitions)
		tieredTopics := rapid.IntRange(0, 4).Draw(t, "tiered topics")
		for i, p := range c.Partitions {
			if p.Topic < fmt.Sprintf("t%d", tieredTopics) {
				c.Partitions[i].SkippedBytes = max(p.Bytes-random.Int64N(128*mib), 0)
			}
		}
	}
	return c
}

// operator replans as the reconciler does: whenever one of the reassignments in flight completes.
type operator struct {
	plan   func(c Cluster, limit int) []Move
	limit  int
	random *rand.Rand
	// drift is the largest relative error of the sizes that each call sees.
	drift float64
}

func rebalancing(limit int, seed uint64) operator {
	return operator{plan: Plan, limit: limit, random: rand.New(rand.NewPCG(seed, 1))}
}

// eveningCounts is a rebalance that stops when the replica counts are even.
func eveningCounts(limit int, seed uint64) operator {
	o := rebalancing(limit, seed)
	o.plan = func(c Cluster, limit int) []Move {
		if spread(c.replicaCounts()) <= 1 {
			return nil
		}
		return Plan(c, limit)
	}
	return o
}

func evacuating(from ident.NodeID, limit int, seed uint64) operator {
	o := rebalancing(limit, seed)
	var evacuation Evacuation
	o.plan = func(c Cluster, limit int) []Move { return evacuation.Next(c, from, limit) }
	return o
}

type outcome struct {
	Cluster
	copies, reorders int
	// recopies counts the replicas that were created and later removed.
	recopies int
}

// run replans until nothing is left to do, and checks every move.
func (o operator) run(t fataler, c Cluster) outcome {
	t.Helper()
	c.Partitions = slices.Clone(c.Partitions)
	result := outcome{Cluster: c}
	created := map[[2]int]bool{}
	var inFlight []int
	for range 100 + 40*len(c.Partitions) {
		seen := o.observe(c, inFlight)
		moves := o.plan(seen, o.limit-len(inFlight))
		if len(moves) == 0 && len(inFlight) == 0 {
			return result
		}
		for _, move := range moves {
			i := slices.IndexFunc(c.Partitions, func(p Partition) bool { return p.Topic == move.Topic && p.Index == move.Index })
			added, removed := checkMove(t, c, seen.Partitions[i], move)
			c.Partitions[i].Replicas, seen.Partitions[i].Fixed = move.Replicas, true
			if len(added) == 0 {
				result.reorders++
				continue
			}
			result.copies++
			inFlight = append(inFlight, i)
			created[[2]int{i, int(added[0])}] = true
			if created[[2]int{i, int(removed[0])}] {
				result.recopies++
			}
		}
		if len(inFlight) > o.limit {
			t.Fatalf("%d reassignments are in flight, limit %d", len(inFlight), o.limit)
		}
		if len(inFlight) > 0 {
			done := o.random.IntN(len(inFlight))
			inFlight = slices.Delete(inFlight, done, done+1)
		}
	}
	t.Fatalf("no convergence after %d copies and %d reorders", result.copies, result.reorders)
	return result
}

func (o operator) observe(c Cluster, inFlight []int) Cluster {
	c.Partitions = slices.Clone(c.Partitions)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		p.Bytes += int64(float64(p.Bytes) * o.drift * (2*o.random.Float64() - 1))
	}
	for _, i := range inFlight {
		c.Partitions[i].Fixed = true
	}
	return c
}

func checkMove(t fataler, c Cluster, p Partition, move Move) (added, removed []ident.NodeID) {
	t.Helper()
	added, removed = without(move.Replicas, p.Replicas), without(p.Replicas, move.Replicas)
	switch {
	case p.Fixed:
		t.Fatalf("%v changes a partition that is fixed or already has a move", move)
	case slices.Equal(move.Replicas, p.Replicas):
		t.Fatalf("%v changes nothing", move)
	case len(move.Replicas) != len(p.Replicas), len(added) != len(removed), len(added) > 1:
		t.Fatalf("%v does not replace at most 1 replica of %v", move, p.Replicas)
	case len(added) == 1 && !c.has(added[0]), move.Replicas[0] != p.Replicas[0] && !c.has(move.Replicas[0]):
		t.Fatalf("%v gives load to an ineligible broker; was %v", move, p.Replicas)
	}
	return added, removed
}

func without(a, b []ident.NodeID) []ident.NodeID {
	return slices.DeleteFunc(slices.Clone(a), func(id ident.NodeID) bool { return slices.Contains(b, id) })
}

func (c Cluster) has(id ident.NodeID) bool {
	return slices.ContainsFunc(c.Brokers, func(b Broker) bool { return b.ID == id })
}

// crowding counts the pairs of replicas that share a rack.
func (c Cluster) crowding(replicas []ident.NodeID) int {
	pairs, racks := 0, map[string]int{}
	for _, id := range replicas {
		rack := c.Racks[id]
		if i := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.ID == id }); i >= 0 {
			rack = c.Brokers[i].Rack
		}
		pairs += racks[rack]
		racks[rack]++
	}
	return pairs
}

// leastCrowding is the lowest crowding that replacing the replica at a position can achieve.
func (c Cluster) leastCrowding(replicas []ident.NodeID, position int) int {
	least := math.MaxInt
	for _, b := range c.Brokers {
		if !slices.Contains(replicas, b.ID) {
			least = min(least, c.crowding(slices.Replace(slices.Clone(replicas), position, position+1, b.ID)))
		}
	}
	return least
}

// load sums a weight over the replicas of each eligible broker.
func (c Cluster) load(weight func(p Partition, position int) int64) []int64 {
	sums := make([]int64, len(c.Brokers))
	for i, b := range c.Brokers {
		for _, p := range c.Partitions {
			if position := slices.Index(p.Replicas, b.ID); position >= 0 {
				sums[i] += weight(p, position)
			}
		}
	}
	return sums
}

func (c Cluster) replicaCounts() []int64 { return c.load(func(Partition, int) int64 { return 1 }) }
func (c Cluster) byteCounts() []int64 {
	return c.load(func(p Partition, _ int) int64 { return p.Bytes })
}

func (c Cluster) leaderCounts() []int64 {
	return c.load(func(_ Partition, position int) int64 { return int64(1 - min(position, 1)) })
}

func (c Cluster) topic(name string) Cluster {
	c.Partitions = slices.DeleteFunc(slices.Clone(c.Partitions), func(p Partition) bool { return p.Topic != name })
	return c
}

func spread(counts []int64) int64 { return slices.Max(counts) - slices.Min(counts) }

// deviation returns the largest distance from the mean, relative to the mean.
func deviation(counts []int64) float64 {
	var mean float64
	for _, n := range counts {
		mean += float64(n) / float64(len(counts))
	}
	return max(float64(slices.Max(counts))-mean, mean-float64(slices.Min(counts))) / mean
}

func wantEven(t fataler, what string, counts []int64, tolerance int64) {
	t.Helper()
	if spread(counts) > tolerance {
		t.Fatalf("%s per broker are %v, want a difference of at most %d", what, counts, tolerance)
	}
}
