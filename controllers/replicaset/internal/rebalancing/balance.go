package rebalancing

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/sets"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// BalanceCheck remembers the last result of rebalance.Imbalance. Changes of leaders and ISRs do not affect its input.
//
// Small misses of the failover target come and go with topics, so it normally ignores them. It becomes strict at the end of
// a scale-down, and stays so until there is nothing to report. The condition therefore changes once in each direction.
type BalanceCheck struct {
	input           rebalance.Cluster
	result          string
	started, strict bool
}

// Imbalance describes an uneven placement. It is empty for an even one, and without metadata.
func (b *BalanceCheck) Imbalance(snap observed.Snapshot) string {
	if snap.State.Image == nil {
		return ""
	}
	wanted := sets.New(snap.RS.BrokerIDs()...).Has
	input := moves.PlacementInput(snap, nil, wanted, func(r gate.Replica) bool {
		return slices.ContainsFunc(moves.TargetOf(r.Partition), func(id ident.NodeID) bool { return !wanted(int32(id)) })
	})
	overloaded := snap.RS.Status.Rebalance != nil && snap.RS.Status.Rebalance.Overload != nil
	// After a restart of the operator, only the stored condition shows that a miss may have been reported.
	strict := b.strict && b.result != "" || evacuated(snap) ||
		!b.started && !overloaded && meta.IsStatusConditionFalse(snap.RS.Status.Conditions, hwv1alpha1.ReplicaSetBalanced)
	if strict && !b.strict || !input.Equal(b.input) {
		b.input, b.result, b.strict = input, rebalance.Imbalance(input), strict
		if strict && b.result == "" {
			b.result = rebalance.MissedTarget(input)
		}
	}
	b.started = true
	return b.result
}

// evacuated reports whether there are surplus brokers, and none of them has a replica left.
func evacuated(snap observed.Snapshot) bool {
	if len(snap.Surplus) == 0 {
		return false
	}
	for topic := range snap.State.Image.Topics() {
		for _, p := range topic.Partitions() {
			if slices.ContainsFunc(p.Replicas, func(id ident.NodeID) bool { return slices.Contains(snap.Surplus, int32(id)) }) {
				return false
			}
		}
	}
	return true
}
