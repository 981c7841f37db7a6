//go:build ignore

package replicaset

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/internal/rebalance"
	"github.com/highwater-io/highwater/pkg/ident"
)

// balanceCheck remembers the last result of rebalance.Imbalance. Changes of leaders and ISRs do not affect its input.
type balanceCheck struct {
	input  rebalance.Cluster
	result string
}

// imbalance describes an uneven placement. It is empty for an even one, and without metadata.
func (b *balanceCheck) imbalance(f *facts) string {
	if f.state.Image == nil {
		return ""
	}
	wanted := func(id int32) bool { return id < f.rs.Spec.Replicas }
	input := placementInput(f, nil, wanted, func(r gate.Replica) bool {
		return slices.ContainsFunc(targetOf(r.Partition), func(id ident.NodeID) bool { return !wanted(int32(id)) })
	})
	if !input.Equal(b.input) {
		b.input, b.result = input, rebalance.Imbalance(input)
	}
	return b.result
}

func setBalanced(c *report.Conditions, f facts) {
	const condition = hwv1alpha1.ReplicaSetBalanced
	switch {
	case f.state.Image == nil:
		if !c.Keep(condition) {
			c.Set(condition, metav1.ConditionUnknown, hwv1alpha1.ReasonStarting, "the metadata has not been read yet")
		}
	case f.imbalance == "":
		c.Set(condition, metav1.ConditionTrue, hwv1alpha1.ReasonBalanced, "replicas and preferred leaders are spread evenly")
	default:
		c.Set(condition, metav1.ConditionFalse, hwv1alpha1.ReasonImbalanced, f.imbalance+"; to rebalance, set spec.rebalance.requestedAt to the current time")
	}
}
