package replicaset

import (
	"context"
	"errors"
	"fmt"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// Intervals at which an operation rechecks conditions that no watch reports, such as a voter's lag.
const (
	activePoll  = time.Second
	blockedPoll = 10 * time.Second
)

// operations is the state of restarts, scale-downs and rebalances. It starts from the status and is written back to it.
type operations struct {
	disruptions []hwv1alpha1.Disruption
	rollout     *hwv1alpha1.RolloutStatus
	rebalance   *hwv1alpha1.RebalanceStatus
	// removing lists the brokers that a scale-down has started to empty.
	removing []int32
	progress []progress
	// events announce steps that leave no trace in the status.
	events []report.Event
	// hibernating is true while spec.hibernate is in force.
	hibernating bool
	// again is when to reconcile at the latest, or 0 to wait for a change.
	again time.Duration
}

func operationsOf(status *hwv1alpha1.ReplicaSetStatus) operations {
	status = status.DeepCopy()
	o := operations{disruptions: status.Disruptions, rollout: status.Rollout, rebalance: status.Rebalance}
	for _, node := range status.Nodes {
		if node.Removing {
			o.removing = append(o.removing, node.ID)
		}
	}
	return o
}

// report offers a reason for the Progressing condition.
func (o *operations) report(reason, summary, format string, args ...any) {
	o.progress = append(o.progress, progress{reason: reason, summary: summary, message: fmt.Sprintf(format, args...)})
}

func (o *operations) reportPaused(what string) {
	o.report(hwv1alpha1.ReasonRollPaused, "Paused", "spec.paused holds back %s; set it to false to continue", what)
}

func (o *operations) reportRejoining(id int32, awaited string) {
	o.report(hwv1alpha1.ReasonNodesRejoining, fmt.Sprintf("Restarting %d", id), "waiting for %s", awaited)
}

func (o *operations) recheckAfter(delay time.Duration) { o.again = earliest(o.again, delay) }

// operator runs the operations of one reconciliation.
type operator struct {
	*Reconciler
	f         *facts
	view      view
	past      *history
	scaleDown scaleDownPlan
	// elections has the results of awaitedLeaderships, by broker.
	elections map[int32]string
	// rollAwaits is what the roll is waiting for, if it waits for a node.
	rollAwaits string
	// raisingOffsets is true while the offsets topic has too few replicas.
	raisingOffsets bool
}

// run advances each operation by one step. Failed admin requests appear in the status and are retried; only errors from
// the API server are returned.
func (o *operator) run(ctx context.Context) error {
	o.scaleDown = planScaleDown(o.f)
	o.finishDisruptions(ctx)
	o.protectOnlyCopies(ctx)
	err := errors.Join(o.roll(ctx), o.removeBrokers(ctx))
	o.raisingOffsets = o.raiseOffsetsFactor(ctx)
	o.rebalance(ctx)
	o.reportTerminatingClaims()
	if len(o.f.ops.disruptions) > 0 && o.f.ops.again == 0 {
		o.f.ops.recheckAfter(activePoll)
	}
	return errors.Join(err, o.warnOfOutages(ctx))
}
