package rebalance

import (
	"fmt"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

func TestGrow(t *testing.T) {
	for _, c := range []struct {
		name, racks, partitions string
		factor, limit           int
		want                    string
	}{
		{"adds all missing replicas at once", "...", "0", 3, 5, "[{t 0 [0 1 2]}]"},
		{"leaves a higher factor alone", "....", "0123 012", 3, 5, "[]"},
		{"skips fixed partitions", "..", "0! 1", 2, 5, "[{t 1 [1 0]}]"},
		{"keeps to the limit", "..", "0 1", 2, 1, "[{t 0 [0 1]}]"},
		{"no capacity", "..", "0", 2, 0, "[]"},
		{"grows as far as the brokers allow", "..", "0", 3, 5, "[{t 0 [0 1]}]"},
		{"no broker is left", "..", "01", 3, 5, "[]"},
		{"racks before counts", "aab", "0 2! 2!", 2, 5, "[{t 0 [0 2]}]"},
		{"counts the rack of a broker that cannot receive", "ba", "9", 2, 5, "[{t 0 [9 1]}]"},
		{"prefers the emptier broker", "...", "0 1!", 2, 5, "[{t 0 [0 2]}]"},
		{"spreads the preferred leaders", "..", "0 0", 2, 5, "[{t 0 [1 0]} {t 1 [0 1]}]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := Cluster{Brokers: brokersIn(c.racks), Racks: map[ident.NodeID]string{9: "b"}, Partitions: parse(c.partitions)}
			if got := fmt.Sprint(Grow(cluster, c.factor, c.limit)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestGrowInBatchesSpreadsNewReplicasAndLeaders(t *testing.T) {
	for _, racks := range []string{"...", ".....", "abc", "abcbc"} {
		c := Cluster{Brokers: brokersIn(racks), Partitions: striped(1, 1, 50, 1)}
		for moves := Grow(c, 3, 8); len(moves) > 0; moves = Grow(c, 3, 8) {
			for _, move := range moves {
				c.Partitions[move.Index].Replicas = move.Replicas
			}
		}
		for _, p := range c.Partitions {
			if len(p.Replicas) != 3 || !slices.Contains(p.Replicas, 0) || racks[0] != '.' && c.crowding(p.Replicas) != c.crowding([]ident.NodeID{0, 1, 2}) {
				t.Errorf("racks %s: partition %d is on %v", racks, p.Index, p.Replicas)
			}
		}
		wantEven(t, racks+": new replicas", c.replicaCounts()[1:], 1)
		wantEven(t, racks+": leaders", c.leaderCounts(), 1)
	}
}

func TestShrinkBroker9(t *testing.T) {
	for _, c := range []struct{ name, partitions, want string }{
		{"keeps the order", "091", "[{t 0 [0 1]}]"},
		{"nothing to remove", "01", "[]"},
		{"skips fixed partitions", "09! 19", "[{t 1 [1]}]"},
		{"never removes the last replica", "9", "[]"},
		{"spreads the preferred leaders", "901 901", "[{t 0 [0 1]} {t 1 [1 0]}]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := fmt.Sprint(Shrink(Cluster{Brokers: rackless(2), Partitions: parse(c.partitions)}, 9)); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
