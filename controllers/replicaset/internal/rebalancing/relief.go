package rebalancing

import (
	"context"
	"slices"
	"time"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

const unlimitedBytes = 1 << 62

// mayRelieve reports whether moves for traffic may be planned or started.
func (o *operation) mayRelieve() bool {
	waitsForWindow := o.automatic != nil && o.automatic.InMaintenanceWindows && o.WindowClosed
	return o.memory.measurement.traffic != nil && !waitsForWindow
}

// automaticDue reports whether an automatic rebalance may begin.
func (o *operation) automaticDue() bool {
	return o.automatic != nil && !o.Snapshot.RS.Spec.Paused && !o.memory.measurement.planned && o.mayRelieve() &&
		o.obstacle() == "" && moves.Reassigning(o.Snapshot.State.Image, moves.AnyReplica) == 0
}

// planRelief records the next batch of moves, and returns "" if there is none. One status write stores the batch and
// charges the budget, and only a stored batch starts. No crash can therefore exceed the budget or leave half of a swap.
func (o *operation) planRelief(ctx context.Context) (activity string) {
	o.measureSizes(ctx)
	if !o.mayRelieve() {
		return ""
	}
	snap, overload := o.Snapshot, o.status.Overload
	started := rebalance.Started{Loads: o.status.Relief != nil}
	// A budget or a window can interrupt a volume's relief below the trigger, where it is still reported.
	started.Volumes = started.Loads || overload != nil && overload.Volume && overload.Reason != hwv1alpha1.ReasonNoMoveHelps
	planned, bytes := rebalance.Relieve(o.loadInput(o.unsettled()), o.limits(o.automatic), started)
	if len(planned) == 0 {
		o.memory.measurement.planned = true
		return ""
	}
	o.status.Relief = &hwv1alpha1.ReliefStatus{Generation: snap.RS.Generation}
	for _, move := range planned {
		topic, _ := snap.State.Image.Topic(move.Topic)
		p, _ := topic.Partition(move.Index)
		o.status.Relief.Moves = append(o.status.Relief.Moves, hwv1alpha1.PlannedMove{
			Topic: move.Topic, Index: move.Index, PartitionEpoch: p.PartitionEpoch, Replicas: ident.Int32s(move.Replicas),
		})
	}
	if o.automatic != nil && bytes > 0 {
		o.status.Budget = &hwv1alpha1.RebalanceBudgetStatus{Day: o.today(), UsedBytes: o.usedBytes() + bytes}
	}
	if o.status.StartedAt == nil {
		o.status.StartedAt = new(snap.Timestamp())
	}
	return "relieving the busiest or fullest brokers"
}

// startRelief starts the stored moves that still apply. Starting one raises its partition's epoch.
func (o *operation) startRelief(ctx context.Context) (started bool, err error) {
	if !o.mayRelieve() {
		return false, nil
	}
	snap := o.Snapshot
	slots := moves.FreeSlots(snap, moves.AnyReplica)
	var due []rebalance.Move
	for _, planned := range o.status.Relief.Moves {
		topic, exists := snap.State.Image.Topic(planned.Topic)
		if !exists || slots <= 0 || snap.Pinned[observed.TopicIndex{Topic: planned.Topic, Index: planned.Index}] != nil {
			continue
		}
		move := rebalance.Move{Topic: planned.Topic, Index: planned.Index}
		for _, id := range planned.Replicas {
			move.Replicas = append(move.Replicas, ident.NodeID(id))
		}
		// A recreated topic can have the same epoch.
		p, exists := topic.Partition(planned.Index)
		if !exists || p.PartitionEpoch != planned.PartitionEpoch || len(p.Replicas) != len(move.Replicas) || slices.Equal(p.Replicas, move.Replicas) {
			continue
		}
		if slices.ContainsFunc(move.Replicas, func(id ident.NodeID) bool { return !slices.Contains(p.Replicas, id) }) {
			slots--
		}
		due = append(due, move)
	}
	return len(due) > 0, moves.Start(ctx, snap.Admin, due)
}

// limits returns those of a batch. automatic is nil for one without a budget.
func (o *operation) limits(automatic *hwv1alpha1.AutomaticRebalance) rebalance.Limits {
	limits := rebalance.Limits{Copies: moves.FreeSlots(o.Snapshot, func(gate.Replica) bool { return false }), Bytes: unlimitedBytes}
	if r := o.Snapshot.RS.Spec.Reassignment; r != nil && r.MaxBytesPerSecond != nil {
		limits.BytesPerSecond = r.MaxBytesPerSecond.Value()
	}
	if automatic != nil {
		left := automatic.MaxBytesPerDay.AsApproximateFloat64() - float64(o.usedBytes())
		limits.Bytes = int64(min(max(left, 0), unlimitedBytes))
	}
	return limits
}

func (o *operation) today() string { return o.Snapshot.Now.UTC().Format(time.DateOnly) }

func (o *operation) usedBytes() int64 {
	if budget := o.status.Budget; budget != nil && budget.Day >= o.today() {
		return budget.UsedBytes
	}
	return 0
}
