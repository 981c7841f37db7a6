package status

import (
	"fmt"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// overloadReason replaces a reason that a later release has stored.
func overloadReason(o *hwv1alpha1.OverloadStatus) string {
	if o.Reason == hwv1alpha1.ReasonRebalanceBudgetSpent {
		return o.Reason
	}
	return hwv1alpha1.ReasonBrokerOverloaded
}

// overloadText describes an overload and its remedy.
func overloadText(rs *resolved.ReplicaSet, o *hwv1alpha1.OverloadStatus) string {
	format := "broker %d has about %d%% of the mean load (hottest partitions: %s); %s"
	if o.Volume {
		format = "the volume of broker %d is filling up, with about %d%% of the mean bytes (largest partitions: %s); %s"
	}
	remedy := "an automatic rebalance starts when other operations, spec.paused and maintenance windows allow it"
	switch {
	case o.Reason == hwv1alpha1.ReasonNoMoveHelps:
		remedy = "no move helps: spread the records over more partitions, and check explicit assignments, free space and the throttle"
	case o.Reason == hwv1alpha1.ReasonRebalanceBudgetSpent:
		remedy = "the moves exceed the rest of spec.rebalance.automatic.maxBytesPerDay: raise it, or request a rebalance"
	case rs.Spec.Rebalance == nil || rs.Spec.Rebalance.Automatic == nil:
		remedy = "to rebalance, set spec.rebalance.requestedAt to the current time"
	}
	return fmt.Sprintf(format, o.Broker, o.PercentOfMean, strings.Join(o.Partitions, ", "), remedy)
}
