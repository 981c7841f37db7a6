package rebalance

import (
	"slices"
	"testing"
)

// sized returns a cluster of 2 brokers whose partitions have the given GiB. Those that tiered selects have a tail of 64 MiB.
func sized(assignments string, gibs []int64, tiered func(index int) bool) Cluster {
	c := Cluster{Brokers: rackless(2), Partitions: parse(assignments)}
	for i, size := range gibs {
		if c.Partitions[i].Bytes = size * gib; tiered(i) {
			c.Partitions[i].SkippedBytes = size*gib - 64*mib
		}
	}
	return c
}

func TestReplicasOfSimilarSizeAreSwappedOnlyIfTheyAreTiered(t *testing.T) {
	// Only a swap of 100 and 85 is possible. Without tiering, it would copy 185 to shift 15.
	const assignments = "0 0! 1 1!"
	gibs := []int64{100, 40, 85, 10}
	if moves := Plan(sized(assignments, gibs, func(int) bool { return false }), 2); len(moves) > 0 {
		t.Errorf("without tiering, got %v", moves)
	}
	result := rebalancing(2, 1).run(t, sized(assignments, gibs, func(int) bool { return true }))
	if got, want := result.byteCounts(), []int64{125 * gib, 110 * gib}; !slices.Equal(got, want) || result.copies != 2 {
		t.Errorf("the brokers have %v after %d copies, want %v after 2", got, result.copies, want)
	}
}

func TestAnExchangeForBytesPrefersATieredReplica(t *testing.T) {
	for tiered := range 3 {
		moves := Plan(sized("0 0 0 1 1", []int64{10, 10, 10, 1, 1}, func(i int) bool { return i == tiered }), 1)
		if len(moves) != 1 || int(moves[0].Index) != tiered {
			t.Errorf("got %v, want a move of partition %d", moves, tiered)
		}
	}
}
