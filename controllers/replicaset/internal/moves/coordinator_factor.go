package moves

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

var topics = coordinatortopic.Topics()

// summaryOf returns the value of status.progress while the factor of a topic is too low.
func summaryOf(topic string) string { return "Replicating " + coordinatortopic.Of(topic).Contents }

// ManagesFactor reports whether a topic's replication factor follows the size of the cluster.
func ManagesFactor(topic string) bool { return coordinatortopic.Of(topic).Served() }

// RaiseCoordinatorFactor adds replicas to the topics. It names those that still have too few, or returns "".
func RaiseCoordinatorFactor(ctx context.Context, notes *findings.Log, pool Pool) (names string) {
	snap := pool.Snapshot
	factor := min(coordinatortopic.ReplicationFactor, int(snap.RS.Spec.Replicas))
	if snap.State.Image == nil {
		// An operator that has just started must not report the ReplicaSet as settled.
		c, summary := meta.FindStatusCondition(snap.RS.Status.Conditions, hwv1alpha1.ReplicaSetProgressing), snap.RS.Status.Progress
		if c != nil && slices.ContainsFunc(topics, func(topic string) bool { return summaryOf(topic) == summary }) {
			notes.Report(hwv1alpha1.ReasonRebalancing, summary, "%s", c.Message)
		}
		return ""
	}
	low := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !below(snap.State.Image, topic, factor) })
	// A scale-down goes first, because it reassigns the same partitions.
	if len(pool.Removable) > 0 || len(low) == 0 {
		return ""
	}
	names = strings.Join(low, " and ")
	if snap.RS.Spec.Paused {
		notes.ReportPaused("raising the replication factor of " + names)
		return names
	}
	planned, activity := planGrowth(pool, factor)
	if err := Start(ctx, pool.Snapshot.Admin, planned); err != nil {
		activity = "a reassignment failed: " + findings.ErrorText(err)
	} else {
		announceFactor(notes, pool.Snapshot.RS, planned, "raising", factor)
	}
	notes.Report(hwv1alpha1.ReasonRebalancing, summaryOf(low[0]), "raising the replication factor of %s to %d: %s", names, factor, activity)
	notes.RecheckAfter(findings.BlockedPoll)
	return names
}

// below reports whether a partition of a topic has fewer established replicas than factor.
func below(image *metadata.Image, name string, factor int) bool {
	if topic, exists := image.Topic(name); exists {
		for _, p := range topic.Partitions() {
			if len(p.Replicas)-len(p.Adding) < factor {
				return true
			}
		}
	}
	return false
}

// planGrowth returns the next reassignments that add replicas, and describes the state once they have started.
func planGrowth(pool Pool, factor int) (planned []rebalance.Move, activity string) {
	snap := pool.Snapshot
	if !snap.Confirmed() {
		return nil, "waiting for a quorum leader"
	}
	// New brokers start one by one. Without this wait, the first of them would receive all the replicas.
	wanted := snap.RS.BrokerIDs()
	for _, id := range wanted {
		if !pool.View.Available(id) && snap.Starting(id) {
			return nil, fmt.Sprintf("waiting for broker %d to become available", id)
		}
	}
	receives := func(id int32) bool { return slices.Contains(wanted, id) && pool.CanReceive(id) }
	planned = rebalance.Grow(PlacementInput(snap, nil, receives, func(r gate.Replica) bool {
		return !ManagesFactor(r.Topic) || r.Reassigning() || r.UnderReplicated() || r.Leader == ident.NoNode
	}), factor, FreeSlots(snap, AnyReplica))
	if len(planned) == 0 && Reassigning(snap.State.Image, AnyReplica) == 0 {
		return nil, "waiting for more brokers to be available and in sync"
	}
	return planned, "waiting for the reassignments in progress"
}

// CoordinatorFactorExceedsRemaining reports whether a partition of a managed topic has more replicas than the scale-down leaves brokers.
func CoordinatorFactorExceedsRemaining(pool Pool, r gate.Replica) bool {
	return ManagesFactor(r.Topic) && OwnFactor(r.Partition, pool.Snapshot.Brokers()) > pool.Remaining()
}

// planShrink returns the reassignments that drop a surplus broker's replicas of the topics. They add no
// replica, so every other replica must have all committed records and must not be about to lose them.
func planShrink(pool Pool, broker ident.NodeID) []rebalance.Move {
	if !slices.ContainsFunc(pool.View.Hosted(broker), func(r gate.Replica) bool { return CoordinatorFactorExceedsRemaining(pool, r) }) {
		return nil
	}
	own := pool.Snapshot.Brokers()
	return rebalance.Shrink(PlacementInput(pool.Snapshot, nil, pool.CanReceive, func(r gate.Replica) bool {
		return !CoordinatorFactorExceedsRemaining(pool, r) || slices.ContainsFunc(r.Target(), func(id ident.NodeID) bool {
			return id != broker && (!slices.Contains(r.ISR, id) || r.Corrupt(id) || own[id] && !pool.Dependable(int32(id)))
		})
	}), broker)
}

// LowerCoordinatorFactor drops the broker's replicas that no remaining broker could take, and reports whether there were any.
func LowerCoordinatorFactor(ctx context.Context, notes *findings.Log, pool Pool, broker ident.NodeID) (dropped bool, err error) {
	planned := planShrink(pool, broker)
	if err := Start(ctx, pool.Snapshot.Admin, planned); err != nil || len(planned) == 0 {
		return false, err
	}
	announceFactor(notes, pool.Snapshot.RS, planned, "lowering", pool.Remaining())
	return true, nil
}

// topicsOf returns the topics that have a move.
func topicsOf(planned []rebalance.Move) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		return !slices.ContainsFunc(planned, func(m rebalance.Move) bool { return m.Topic == topic })
	})
}

func announceFactor(notes *findings.Log, rs *resolved.ReplicaSet, planned []rebalance.Move, action string, factor int) {
	for _, topic := range topicsOf(planned) {
		notes.Emit(report.Event{
			Reason: hwv1alpha1.EventOffsetsFactorChanging, Key: fmt.Sprintf("%d/%s/%s/%d", rs.Generation, topic, action, factor),
			Message: fmt.Sprintf("%s the replication factor of %s to %d", action, topic, factor),
		})
	}
}
