package rebalance

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestEvacuateBroker9(t *testing.T) {
	for _, c := range []struct {
		name, racks, rackOf9, partitions string
		limit                            int
		want                             string
	}{
		{"keeps the position", "...", "", "091", 5, "[{t 0 [0 2 1]}]"},
		{"nothing to move", "...", "", "012", 5, "[]"},
		{"no capacity", "...", "", "09", 0, "[]"},
		{"skips fixed partitions", "..", "", "09! 19", 5, "[{t 1 [1 0]}]"},
		{"no broker is left", "..", "", "019", 5, "[]"},
		{"racks before counts", "aab", "b", "09 2! 2!", 5, "[{t 0 [0 2]}]"},
		{"shares a rack if it must", "aa", "b", "09", 5, "[{t 0 [0 1]}]"},
		{"the replica with the fewest leaders leads", "..", "", "90 1!", 5, "[{t 0 [0 1]}]"},
		{"leaves room for a partition with one option", "..", "", "19 9 0!", 1, "[{t 1 [1]}]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := Cluster{Brokers: brokersIn(c.racks), Racks: map[ident.NodeID]string{9: c.rackOf9}, Partitions: parse(c.partitions)}
			if got := fmt.Sprint(Evacuate(cluster, 9, c.limit)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestAnEvacuationDropsMovesThatAreNoLongerAllowed(t *testing.T) {
	first := Cluster{Brokers: rackless(3), Partitions: parse("098 198")}
	var e Evacuation
	e.Next(first, 9, 1)
	for _, c := range []struct {
		name, racks, partitions string
		from                    ident.NodeID
		want                    int
	}{
		{"nothing changed", "...", "098 198", 9, 2},
		{"a new partition", "...", "098 198 01", 9, 2},
		{"one has started", "...", "028 198", 9, 1},
		{"one is fixed", "...", "098! 198", 9, 1},
		{"one was reassigned", "...", "298 198", 9, 1},
		{"a broker is unavailable", "..", "098 198", 9, 0},
		{"the racks changed", "aab", "098 198", 9, 0},
		{"another broker", "...", "098 198", 8, 0},
	} {
		if rest := e.rest(Cluster{Brokers: brokersIn(c.racks), Partitions: parse(c.partitions)}, c.from); len(rest) != c.want {
			t.Errorf("%s: kept %v, want %d moves", c.name, rest, c.want)
		}
	}
}

func TestARememberedPlanMustFitTheVolumes(t *testing.T) {
	// Only a move to broker 1 meets the failover target, and broker 1 then holds 7 GiB besides the partition that grows.
	sized := func(last, volume int64) Cluster {
		c := Cluster{Brokers: rackless(3), Partitions: parse("01 20 02 01 12 21 01 21 10 20 09"), VolumeBytes: volume}
		for i := range c.Partitions {
			c.Partitions[i].Bytes = gib
		}
		c.Partitions[10].Bytes = last
		return c
	}
	for volume, want := range map[int64]string{11 * gib: "[{t 10 [0 2]}]", 12 * gib: "[{t 10 [1 0]}]"} {
		var e Evacuation
		e.Next(sized(gib, volume), 9, 1)
		if got := fmt.Sprint(e.Next(sized(2*gib, volume), 9, 1)); got != want {
			t.Errorf("volumes of %d GiB: got %s, want %s", volume/gib, got, want)
		}
	}
}

func TestEvacuateReplacesOnlyTheBrokerWithTheBestRackSpread(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := anyCluster(t)
		from := ident.NodeID(len(c.Brokers))
		got := evacuating(from, rapid.IntRange(1, 8).Draw(t, "limit"), 1).run(t, c)
		for i, before := range c.Partitions {
			after, position := got.Partitions[i].Replicas, slices.Index(before.Replicas, from)
			if before.Fixed || position < 0 || c.leastCrowding(before.Replicas, position) == math.MaxInt {
				if !slices.Equal(after, before.Replicas) {
					t.Fatalf("%v changed to %v", before, after)
				}
				continue
			}
			if !slices.Equal(without(before.Replicas, after), []ident.NodeID{from}) || c.crowding(after) != c.leastCrowding(before.Replicas, position) {
				t.Fatalf("%v changed to %v", before, after)
			}
		}
	})
}

func TestEvacuateLeavesTheClusterBalanced(t *testing.T) {
	for seed := range uint64(10) {
		c := Cluster{Brokers: rackless(5), Partitions: withSizes(rand.New(rand.NewPCG(seed, 0)), striped(6, 5, 30, 3))}
		got := evacuating(5, 1+int(seed), seed).run(t, c)
		wantEven(t, "replicas", got.replicaCounts(), 0)
		wantEven(t, "leaders", got.leaderCounts(), 4)
		// Bytes are the last goal of an evacuation, after failover.
		if d := deviation(got.byteCounts()); d > 0.2 {
			t.Errorf("seed %d: bytes deviate by %.2f, and by %.2f before", seed, d, deviation(c.byteCounts()))
		}
	}
}

func TestEvacuateSendsLargeReplicasToLightBrokers(t *testing.T) {
	c := Cluster{Brokers: rackless(2), Partitions: parse("0 1 9 9")}
	for i, size := range []int64{1, 10, 1, 10} {
		c.Partitions[i].Bytes = size * gib
	}
	wantEven(t, "bytes", evacuating(9, 1, 1).run(t, c).byteCounts(), 0)
}
