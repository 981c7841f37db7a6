package offsets

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/assignment/rebalance"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/operator/gate"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// raisingOffsets is the value of status.progress while the factor is too low.
const raisingOffsets = "Replicating offsets"

// RaiseFactor adds replicas to the offsets topic, and reports whether that is still in progress.
func RaiseFactor(ctx context.Context, notes *findings.Log, pool moves.Pool) (active bool) {
	snap := pool.Snapshot
	factor := min(coordinatortopic.ReplicationFactor, int(snap.RS.Spec.Replicas))
	if snap.State.Image == nil {
		// An operator that has just started must not report the ReplicaSet as settled.
		if c := meta.FindStatusCondition(snap.RS.Status.Conditions, hwv1alpha1.ReplicaSetProgressing); c != nil && snap.RS.Status.Progress == raisingOffsets {
			notes.Report(hwv1alpha1.ReasonRebalancing, raisingOffsets, "%s", c.Message)
		}
		return false
	}
	// A scale-down goes first, because it reassigns the same partitions.
	if len(pool.Removable) > 0 || !offsetsBelow(snap.State.Image, factor) {
		return false
	}
	if snap.RS.Spec.Paused {
		notes.ReportPaused("raising the replication factor of " + coordinatortopic.Offsets)
		return true
	}
	planned, activity := planGrowth(pool, factor)
	if err := raiseOffsetsMinISR(ctx, notes, snap, planned); err != nil {
		activity = "failed to " + findings.ErrorText(err)
	} else if err := moves.Start(ctx, pool.Snapshot.Admin, planned); err != nil {
		activity = "a reassignment failed: " + findings.ErrorText(err)
	} else if len(planned) > 0 {
		announceFactor(notes, pool.Snapshot.RS, "raising", factor)
	}
	notes.Report(hwv1alpha1.ReasonRebalancing, raisingOffsets, "raising the replication factor of %s to %d: %s", coordinatortopic.Offsets, factor, activity)
	notes.RecheckAfter(findings.BlockedPoll)
	return true
}

// offsetsBelow reports whether a partition of the offsets topic has fewer established replicas than factor.
func offsetsBelow(image *metadata.Image, factor int) bool {
	if topic, exists := image.Topic(coordinatortopic.Offsets); exists {
		for _, p := range topic.Partitions() {
			if len(p.Replicas)-len(p.Adding) < factor {
				return true
			}
		}
	}
	return false
}

// planGrowth returns the next reassignments that add replicas, and describes the state once they have started.
func planGrowth(pool moves.Pool, factor int) (planned []rebalance.Move, activity string) {
	snap := pool.Snapshot
	if !snap.Confirmed() {
		return nil, "waiting for a quorum leader"
	}
	// New brokers start one by one. Without this wait, the first of them would receive all the replicas.
	for id := range snap.RS.Spec.Replicas {
		if !pool.View.Available(id) && snap.Starting(id) {
			return nil, fmt.Sprintf("waiting for broker %d to become available", id)
		}
	}
	receives := func(id int32) bool { return id < snap.RS.Spec.Replicas && pool.CanReceive(id) }
	planned = rebalance.Grow(moves.PlacementInput(snap, nil, receives, func(r gate.Replica) bool {
		return r.Topic != coordinatortopic.Offsets || r.Reassigning() || r.UnderReplicated() || r.Leader == ident.NoNode
	}), factor, moves.FreeSlots(snap, moves.AnyReplica))
	if len(planned) == 0 && moves.Reassigning(snap.State.Image, moves.AnyReplica) == 0 {
		return nil, "waiting for more brokers to be available and in sync"
	}
	return planned, "waiting for the reassignments in progress"
}

// ExceedsRemaining reports whether a partition of the offsets topic has more replicas than the scale-down leaves brokers.
func ExceedsRemaining(pool moves.Pool, r gate.Replica) bool {
	return r.Topic == coordinatortopic.Offsets && moves.OwnFactor(r.Partition, pool.Snapshot.Brokers()) > pool.Remaining()
}

// planShrink returns the reassignments that drop a surplus broker's replicas of the offsets topic. They take
// effect immediately, so every other replica must have all committed offsets and must not be about to lose them.
func planShrink(pool moves.Pool, broker ident.NodeID) []rebalance.Move {
	if !slices.ContainsFunc(pool.View.Hosted(broker), func(r gate.Replica) bool { return ExceedsRemaining(pool, r) }) {
		return nil
	}
	own := pool.Snapshot.Brokers()
	return rebalance.Shrink(moves.PlacementInput(pool.Snapshot, nil, pool.CanReceive, func(r gate.Replica) bool {
		return !ExceedsRemaining(pool, r) || slices.ContainsFunc(r.Target(), func(id ident.NodeID) bool {
			return id != broker && (!slices.Contains(r.ISR, id) || r.Corrupt(id) || own[id] && !pool.Dependable(int32(id)))
		})
	}), broker)
}

// LowerFactor drops the broker's replicas that no remaining broker could take, and reports whether there were any.
func LowerFactor(ctx context.Context, notes *findings.Log, pool moves.Pool, broker ident.NodeID) (dropped bool, err error) {
	planned := planShrink(pool, broker)
	// With 2 replicas, min ISR 2 would stop commits whenever a broker restarts.
	if slices.ContainsFunc(planned, func(m rebalance.Move) bool { return len(m.Replicas) < coordinatortopic.ReplicationFactor }) {
		if err := resetOffsetsMinISR(ctx, notes, pool.Snapshot); err != nil {
			return false, err
		}
	}
	if err := moves.Start(ctx, pool.Snapshot.Admin, planned); err != nil || len(planned) == 0 {
		return false, err
	}
	announceFactor(notes, pool.Snapshot.RS, "lowering", pool.Remaining())
	return true, nil
}

func announceFactor(notes *findings.Log, rs *hwv1alpha1.ReplicaSet, action string, factor int) {
	notes.Emit(report.Event{
		Reason: hwv1alpha1.EventOffsetsFactorChanging, Key: fmt.Sprintf("%d/offsets/%s/%d", rs.Generation, action, factor),
		Message: fmt.Sprintf("%s the replication factor of %s to %d", action, coordinatortopic.Offsets, factor),
	})
}
