//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/internal/rebalance"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// A broker creates the offsets topic with as many replicas as there are brokers at that moment, up to offsetsFactor. No
// Partition can name it, so the operator adapts its replication factor to the size of the cluster.
const (
	offsetsTopic  = "__consumer_offsets"
	offsetsFactor = 3
	// raisingOffsets is the value of status.progress while the factor is too low.
	raisingOffsets = "Replicating offsets"
)

// raiseOffsetsFactor adds replicas to the offsets topic, and reports whether that is still in progress.
func (o *operator) raiseOffsetsFactor(ctx context.Context) (active bool) {
	f, factor := o.f, min(offsetsFactor, int(o.f.rs.Spec.Replicas))
	if f.state.Image == nil {
		// An operator that has just started must not report the ReplicaSet as settled.
		if c := meta.FindStatusCondition(f.rs.Status.Conditions, hwv1alpha1.ReplicaSetProgressing); c != nil && f.rs.Status.Progress == raisingOffsets {
			f.ops.report(hwv1alpha1.ReasonRebalancing, raisingOffsets, "%s", c.Message)
		}
		return false
	}
	// A scale-down goes first, because it reassigns the same partitions.
	if len(o.scaleDown.removable) > 0 || !offsetsBelow(f.state.Image, factor) {
		return false
	}
	if f.rs.Spec.Paused {
		f.ops.reportPaused("raising the replication factor of " + offsetsTopic)
		return true
	}
	moves, activity := o.planOffsetsGrowth(factor)
	if err := raiseOffsetsMinISR(ctx, f, moves); err != nil {
		activity = "failed to " + lasting(err)
	} else if err := o.reassign(ctx, moves); err != nil {
		activity = "a reassignment failed: " + lasting(err)
	} else if len(moves) > 0 {
		o.announceOffsetsFactor("raising", factor)
	}
	f.ops.report(hwv1alpha1.ReasonRebalancing, raisingOffsets, "raising the replication factor of %s to %d: %s", offsetsTopic, factor, activity)
	f.ops.recheckAfter(blockedPoll)
	return true
}

// offsetsBelow reports whether a partition of the offsets topic has fewer established replicas than factor.
func offsetsBelow(image *metadata.Image, factor int) bool {
	if topic, exists := image.Topic(offsetsTopic); exists {
		for _, p := range topic.Partitions() {
			if len(p.Replicas)-len(p.Adding) < factor {
				return true
			}
		}
	}
	return false
}

// planOffsetsGrowth returns the next reassignments that add replicas, and describes the state once they have started.
func (o *operator) planOffsetsGrowth(factor int) (moves []rebalance.Move, activity string) {
	f := o.f
	if !f.confirmed() {
		return nil, "waiting for a quorum leader"
	}
	// New brokers start one by one. Without this wait, the first of them would receive all the replicas.
	for id := range f.rs.Spec.Replicas {
		if !o.view.available(f, id) && f.starting(id) {
			return nil, fmt.Sprintf("waiting for broker %d to become available", id)
		}
	}
	receives := func(id int32) bool { return id < f.rs.Spec.Replicas && o.canReceive(id) }
	moves = rebalance.Grow(placementInput(f, nil, receives, func(r gate.Replica) bool {
		return r.Topic != offsetsTopic || r.Reassigning() || r.UnderReplicated() || r.Leader == ident.NoNode
	}), factor, freeSlots(f, anyReplica))
	if len(moves) == 0 && reassigning(f.state.Image, anyReplica) == 0 {
		return nil, "waiting for more brokers to be available and in sync"
	}
	return moves, "waiting for the reassignments in progress"
}

// starting reports whether a node can be expected to become available soon.
func (f *facts) starting(id int32) bool {
	pod := f.found.pods[id]
	return f.warmingFor(id) > 0 || isLive(pod) && f.problems.now.Sub(pod.CreationTimestamp.Time) < brokenAfter
}

// remainingBrokers is the number of brokers that the scale-down leaves, including those that block it.
func (o *operator) remainingBrokers() int { return dataNodes(o.f.nodes) - len(o.scaleDown.removable) }

// exceedsRemaining reports whether a partition of the offsets topic has more replicas than the scale-down leaves brokers.
func (o *operator) exceedsRemaining(r gate.Replica) bool {
	return r.Topic == offsetsTopic && ownFactor(r.Partition, o.f.brokers()) > o.remainingBrokers()
}

// planOffsetsShrink returns the reassignments that drop a surplus broker's replicas of the offsets topic. They take
// effect immediately, so every other replica must have all committed offsets and must not be about to lose them.
func (o *operator) planOffsetsShrink(broker ident.NodeID) []rebalance.Move {
	if !slices.ContainsFunc(o.view.Hosted(broker), o.exceedsRemaining) {
		return nil
	}
	own := o.f.brokers()
	return rebalance.Shrink(placementInput(o.f, nil, o.canReceive, func(r gate.Replica) bool {
		return !o.exceedsRemaining(r) || slices.ContainsFunc(r.Target(), func(id ident.NodeID) bool {
			return id != broker && (!slices.Contains(r.ISR, id) || r.Corrupt(id) || own[id] && !o.dependable(int32(id)))
		})
	}), broker)
}

// lowerOffsetsFactor drops the broker's replicas that no remaining broker could take, and reports whether there were any.
func (o *operator) lowerOffsetsFactor(ctx context.Context, broker ident.NodeID) (dropped bool, err error) {
	moves := o.planOffsetsShrink(broker)
	// With 2 replicas, min ISR 2 would stop commits whenever a broker restarts.
	if slices.ContainsFunc(moves, func(m rebalance.Move) bool { return len(m.Replicas) < offsetsFactor }) {
		if err := resetOffsetsMinISR(ctx, o.f); err != nil {
			return false, err
		}
	}
	if err := o.reassign(ctx, moves); err != nil || len(moves) == 0 {
		return false, err
	}
	o.announceOffsetsFactor("lowering", o.remainingBrokers())
	return true, nil
}

func (o *operator) announceOffsetsFactor(verb string, factor int) {
	o.f.ops.events = append(o.f.ops.events, report.Event{
		Reason: hwv1alpha1.EventOffsetsFactorChanging, Key: fmt.Sprintf("%d/offsets/%s/%d", o.f.rs.Generation, verb, factor),
		Message: fmt.Sprintf("%s the replication factor of %s to %d", verb, offsetsTopic, factor),
	})
}
