package placementtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/failover"
)

// Layouts allow an even failover together with even replica counts, for replication factors 2 and 3.
var Layouts = []string{"...", "....", ".....", "......", ".........", "abc", "abab", "abcabc", "aabbcc", "abcabcabc", "abcd"}

// Rack returns the rack of a broker.
func Rack(layout string, broker int) string { return strings.Trim(layout[broker:broker+1], ".") }

// Leaders returns how many partitions of each topic the brokers lead once the controller has replaced a failed one.
// The last row is the sum.
func Leaders(brokers, failed int, topics ...[][]ident.NodeID) (counts [][]int) {
	sum, elections := make([]int, brokers), make([]failover.Topic, len(topics))
	for i, assignments := range topics {
		e := &elections[i]
		e.Leaders = make([]int, brokers)
		for _, replicas := range assignments {
			if leader := int(replicas[0]); leader != failed {
				e.Leaders[leader]++
				sum[leader]++
				continue
			}
			var orphan failover.Orphan
			for _, id := range replicas[1:] {
				orphan.Candidates = append(orphan.Candidates, int(id))
			}
			e.Orphans = append(e.Orphans, orphan)
		}
		counts = append(counts, e.Leaders)
	}
	failover.Elect(sum, elections)
	return append(counts, sum)
}

// CheckFailover fails if the loss of a broker leaves survivors whose leader counts differ by more than 10% and by more
// than 2, plus slack. It ignores survivors that can share no partition with that broker because of their rack.
func CheckFailover(layout string, assignments [][]ident.NodeID, slack int) error {
	for failed := range len(layout) {
		leaders := Leaders(len(layout), failed, assignments)[0]
		var counts []int
		for _, b := range partners(layout, failed, len(assignments[0])) {
			counts = append(counts, leaders[b])
		}
		if low, high := slices.Min(counts), slices.Max(counts); high-low > max(2, low/10)+slack {
			return fmt.Errorf("without broker %d, the brokers lead %v of %d partitions", failed, leaders, len(assignments))
		}
	}
	return nil
}

// CheckDiversity fails if a broker shares less than half as many partitions with another as with the average one.
func CheckDiversity(layout string, assignments [][]ident.NodeID) error {
	for lost := range len(layout) {
		shared, sum := make([]int, len(layout)), 0
		for _, replicas := range assignments {
			if slices.Contains(replicas, ident.NodeID(lost)) {
				sum += len(replicas) - 1
				for _, id := range replicas {
					shared[id]++
				}
			}
		}
		sources := partners(layout, lost, len(assignments[0]))
		for _, b := range sources {
			if shared[b] < sum/len(sources)/2 {
				return fmt.Errorf("broker %d shares %v partitions with the brokers", lost, shared)
			}
		}
	}
	return nil
}

// partners returns the brokers that can share a partition with a broker.
func partners(layout string, broker, factor int) (others []int) {
	racks := len(slices.Compact(slices.Sorted(slices.Values([]byte(layout)))))
	for b := range len(layout) {
		if b != broker && (layout[b] != layout[broker] || racks < factor) {
			others = append(others, b)
		}
	}
	return others
}
