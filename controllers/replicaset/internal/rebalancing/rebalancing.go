//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/internal/rebalance"
	"github.com/highwater-io/highwater/pkg/ident"
)

// rebalance advances a rebalance that the spec asks for. It plans only the next moves, from the current metadata.
func (o *operator) rebalance(ctx context.Context) {
	f, spec := o.f, o.f.rs.Spec.Rebalance
	unelected := o.past.unelectedInRebalance
	o.past.unelectedInRebalance = 0 // Elections that are interrupted start over.
	if spec == nil {
		if f.ops.rebalance != nil {
			f.ops.rebalance.StartedAt = nil
		}
		return
	}
	if f.ops.rebalance == nil {
		f.ops.rebalance = &hwv1alpha1.RebalanceStatus{}
	}
	status := f.ops.rebalance
	status.Brokers = min(status.Brokers, f.rs.Spec.Replicas) // Cancelling a scale-down counts as a scale-up.
	requested := spec.RequestedAt != nil && !spec.RequestedAt.Equal(status.LastRequest)
	switch {
	case !requested && (!spec.AfterScaleUp || status.Brokers == f.rs.Spec.Replicas):
		status.StartedAt = nil
		return
	case f.rs.Spec.Paused:
		f.ops.reportPaused("a rebalance")
		return
	}
	if activity := o.rebalanceStep(ctx, unelected); activity != "" {
		f.ops.report(hwv1alpha1.ReasonRebalancing, "Rebalancing", "rebalancing: %s", activity)
		f.ops.recheckAfter(blockedPoll)
		return
	}
	status.StartedAt, status.Brokers = nil, f.rs.Spec.Replicas
	if requested {
		status.LastRequest = spec.RequestedAt
	}
}

// rebalanceStep describes what the rebalance is doing, and returns "" once it is complete.
func (o *operator) rebalanceStep(ctx context.Context, unelected int) string {
	f := o.f
	switch {
	case !f.confirmed():
		return "waiting for a quorum leader"
	case len(f.surplus) > 0 || len(f.ops.disruptions) > 0 || len(f.outdated) > 0:
		return "waiting for the restart or scale-down in progress"
	case o.raisingOffsets:
		return "waiting for the new replicas of " + offsetsTopic
	}
	own := f.brokers()
	for _, id := range sortedIDs(own) {
		if f.volumeDeleted(int32(id)) {
			return fmt.Sprintf("waiting for the volume of broker %d to be replaced", id)
		}
		if o.view.health[int32(id)] != gate.Up || f.state.Image.NumTopics() > 0 && f.warmingFor(int32(id)) > 0 {
			return "waiting for " + o.awaited(int32(id))
		}
	}
	started, err := o.startMoves(ctx)
	if err != nil {
		return "a request failed: " + lasting(err)
	}
	if started || reassigning(f.state.Image, anyReplica) > 0 {
		return "waiting for the reassignments in progress"
	}
	return o.restoreLeaders(ctx, unelected)
}

// restoreLeaders elects the next preferred leaders of all brokers, and returns "" after the last step.
func (o *operator) restoreLeaders(ctx context.Context, unelected int) string {
	var partitions []cluster.PartitionRef
	for _, id := range sortedIDs(o.f.brokers()) {
		partitions = append(partitions, o.preferring(id)...)
	}
	var err error
	switch o.past.unelectedInRebalance, err = o.electStep(ctx, partitions, unelected); {
	case err != nil:
		return "electing preferred leaders failed: " + lasting(err)
	case o.past.unelectedInRebalance > 0:
		return "electing preferred leaders"
	}
	return ""
}

func (o *operator) startMoves(ctx context.Context) (started bool, err error) {
	f, own := o.f, o.f.brokers()
	slots := freeSlots(f, anyReplica)
	if slots <= 0 || f.state.Image.NumTopics() == 0 {
		return false, nil
	}
	sizes, err := o.partitionBytes(ctx)
	if err != nil {
		return false, err
	}
	moves := rebalance.Plan(placementInput(f, sizes, func(int32) bool { return true }, func(r gate.Replica) bool {
		return r.Reassigning() || r.UnderReplicated() || slices.ContainsFunc(r.Replicas, func(id ident.NodeID) bool { return !own[id] })
	}), slots)
	if len(moves) > 0 && f.ops.rebalance.StartedAt == nil {
		f.ops.rebalance.StartedAt = &f.now
	}
	return len(moves) > 0, o.reassign(ctx, moves)
}
