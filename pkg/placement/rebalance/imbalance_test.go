package rebalance

import (
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestImbalanceSentences(t *testing.T) {
	for _, c := range []struct{ name, racks, partitions, want string }{
		{"no brokers", "", "0 0", ""},
		{"no partitions", "...", "", ""},
		{"balanced", "...", "012 120 201", ""},
		{"new broker", "....", strings.Repeat("012 120 201 ", 4), "broker 3 has 0 replicas and broker 0 has 12"},
		{"one replica", "..", "0 0 0 1", "broker 1 has 1 replica and broker 0 has 3"},
		{"within the tolerance", "..", "0 0 0 0 1 1", ""},
		{"leaders", "...", "012 012 012", "broker 1 has 0 preferred leaders and broker 0 has 3"},
		{"racks", "aabb", "02 01 23", "partition t-1 is not spread evenly over the racks"},
		{"fixed", "aabb", "01! 01! 01!", ""},
		{"uneven racks", "aaab", "03 13 23 30 13 23", ""},
		{"new broker in the smaller rack", "aaaabb", "04 14 24 34", "broker 5 has 0 replicas and broker 4 has 4"},
	} {
		if got := Imbalance(Cluster{Brokers: brokersIn(c.racks), Partitions: parse(c.partitions)}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAMissIsReportedOnlyIfARebalanceRepairsIt(t *testing.T) {
	for _, c := range []struct{ name, racks, partitions, want string }{
		{"no brokers", "", "01", ""},
		{"1 above the target", "...", strings.Repeat("01 12 20 ", 3), "if broker 0 fails, broker 1 leads 6 partitions and broker 2 leads 3"},
		{"at the target", "...", strings.Repeat("01 12 20 ", 2), ""},
		{"fixed", "...", strings.Repeat("01! 12! 20! ", 3), ""},
		{"a rebalance only improves it", "...", strings.Repeat("01! 12! 20! ", 6) + "01 12 20", ""},
	} {
		if got := MissedTarget(Cluster{Brokers: brokersIn(c.racks), Partitions: parse(c.partitions)}); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRandomPlacementInALargeClusterIsNotReported(t *testing.T) {
	for seed := range uint64(5) {
		for _, partitions := range []int{3000, 10_000} {
			c := Cluster{Brokers: rackless(30), Partitions: scattered(rand.New(rand.NewPCG(seed, 0)), 30, partitions)}
			if got := Imbalance(c); got != "" {
				t.Errorf("seed %d, %d partitions: %s", seed, partitions, got)
			}
			c.Brokers = rackless(31)
			if got := Imbalance(c); !strings.HasPrefix(got, "broker 30 has 0 replicas") {
				t.Errorf("seed %d, %d partitions and an empty broker: %q", seed, partitions, got)
			}
		}
	}
}

func TestEveryReportedImbalanceHasAMove(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := rebalancing(1, 1)
		o.plan = func(c Cluster, limit int) []Move {
			moves := Plan(c, limit)
			unsized, sentence := c.unsized(), Imbalance(c)
			if sentence != Imbalance(unsized) || sentence != "" && (len(moves) == 0 || len(Plan(unsized, limit)) == 0) {
				t.Fatalf("%q has no move, or depends on sizes", sentence)
			}
			return moves
		}
		o.run(t, anyCluster(t))
	})
}
