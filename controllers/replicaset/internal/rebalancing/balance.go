package rebalancing

import (
	"slices"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/internal/assignment/rebalance"
	"github.com/highwater-io/highwater/internal/operator/gate"
	"github.com/highwater-io/highwater/pkg/ident"
)

// BalanceCheck remembers the last result of rebalance.Imbalance. Changes of leaders and ISRs do not affect its input.
type BalanceCheck struct {
	input  rebalance.Cluster
	result string
}

// Imbalance describes an uneven placement. It is empty for an even one, and without metadata.
func (b *BalanceCheck) Imbalance(snap observed.Snapshot) string {
	if snap.State.Image == nil {
		return ""
	}
	wanted := func(id int32) bool { return id < snap.RS.Spec.Replicas }
	input := moves.PlacementInput(snap, nil, wanted, func(r gate.Replica) bool {
		return slices.ContainsFunc(moves.TargetOf(r.Partition), func(id ident.NodeID) bool { return !wanted(int32(id)) })
	})
	if !input.Equal(b.input) {
		b.input, b.result = input, rebalance.Imbalance(input)
	}
	return b.result
}
