package failover

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// leastSquares tries every election.
func leastSquares(leaders []int, orphans []Orphan) (least int) {
	if len(orphans) == 0 {
		for _, n := range leaders {
			least += n * n
		}
		return least
	}
	least = math.MaxInt
	for _, b := range orphans[0].Candidates {
		leaders[b]++
		least = min(least, leastSquares(leaders, orphans[1:]))
		leaders[b]--
	}
	return least
}

func TestNoElectionIsMoreEven(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		leaders, topics := make([]int, 3+random.IntN(4)), make([]Topic, 1+random.IntN(3))
		var orphans []Orphan
		for i := range topics {
			for b := range leaders {
				topics[i].Leaders = append(topics[i].Leaders, random.IntN(3))
				leaders[b] += topics[i].Leaders[b]
			}
			for range random.IntN(9/len(topics) + 1) {
				topics[i].Orphans = append(topics[i].Orphans, Orphan{Candidates: random.Perm(len(leaders))[:1+random.IntN(3)]})
			}
			orphans = append(orphans, topics[i].Orphans...)
		}
		want, recounted := leastSquares(leaders, orphans), slices.Clone(leaders)
		Elect(leaders, topics)
		for _, topic := range topics {
			for _, o := range topic.Orphans {
				if recounted[o.Leader]++; !slices.Contains(o.Candidates, o.Leader) {
					t.Fatalf("seed %d: %+v", seed, o)
				}
			}
		}
		if got := leastSquares(leaders, nil); got != want || !slices.Equal(leaders, recounted) {
			t.Fatalf("seed %d: leaders %v, recounted %v, have a sum of squares of %d, want %d", seed, leaders, recounted, got, want)
		}
	}
}

func TestTopicsAreEvenWhereTheirOrderWouldCancelOut(t *testing.T) {
	topics := []Topic{
		{[]int{10, 10}, slices.Repeat([]Orphan{{Candidates: []int{0, 1}}}, 10)},
		{[]int{10, 10}, slices.Repeat([]Orphan{{Candidates: []int{1, 0}}}, 10)},
	}
	Elect([]int{20, 20}, topics)
	for _, topic := range topics {
		if !slices.Equal(topic.Leaders, []int{15, 15}) {
			t.Errorf("a topic has the leaders %v", topic.Leaders)
		}
	}
}

func TestTopicsShareWhatEvenTotalsCostThem(t *testing.T) {
	var topics []Topic
	for range 10 {
		topics = append(topics, Topic{[]int{0, 0}, slices.Repeat([]Orphan{{Candidates: []int{0, 1}}}, 100)})
	}
	Elect([]int{200, 0}, topics)
	for _, topic := range topics {
		if !slices.Equal(topic.Leaders, []int{40, 60}) {
			t.Errorf("a topic has the leaders %v", topic.Leaders)
		}
	}
}
