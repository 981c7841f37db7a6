package rebalancing

import (
	"context"
	"fmt"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/leaders"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/internal/assignment/rebalance"
	"github.com/highwater-io/highwater/internal/operator/gate"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Input has the results of the operations that a rebalance waits for.
type Input struct {
	Snapshot    observed.Snapshot
	View        disruption.View
	Disruptions disruption.Records
	// Outdated lists the nodes that a rolling update is about to restart.
	Outdated []int32
	// ReplacingVolumes means that a broker is being prepared for the replacement of its volume, which a rebalance would undo.
	ReplacingVolumes bool
	// Replicating names the coordinators' topics that have too few replicas, or is empty.
	Replicating string
	// Restoring means that partitions have yet to arrive or to get their records.
	Restoring bool
}

// Memory is what Advance keeps between reconciliations. The zero value is ready for use.
type Memory struct {
	// unelected is how many preferred leaderships the brokers lacked before the last step of elections.
	unelected int
}

// Advance performs the next step of a rebalance that the spec requests, and returns the value for status.rebalance. It
// plans only the next moves, from the current metadata.
func Advance(ctx context.Context, notes *findings.Log, memory *Memory, sizes *moves.Sizes, in Input) *hwv1alpha1.RebalanceStatus {
	o := operation{Input: in, notes: notes, memory: memory, sizes: sizes, status: in.Snapshot.RS.Status.Rebalance.DeepCopy()}
	o.advance(ctx)
	return o.status
}

type operation struct {
	Input
	notes  *findings.Log
	memory *Memory
	sizes  *moves.Sizes
	// status starts as a copy of the stored one.
	status *hwv1alpha1.RebalanceStatus
}

func (o *operation) advance(ctx context.Context) {
	snap, spec := o.Snapshot, o.Snapshot.RS.Spec.Rebalance
	unelected := o.memory.unelected
	o.memory.unelected = 0 // Elections that are interrupted start over.
	if spec == nil {
		if o.status != nil {
			o.status.StartedAt = nil
		}
		return
	}
	if o.status == nil {
		o.status = &hwv1alpha1.RebalanceStatus{}
	}
	status := o.status
	status.Brokers = min(status.Brokers, snap.RS.Spec.Replicas) // Cancelling a scale-down counts as a scale-up.
	requested := spec.RequestedAt != nil && !spec.RequestedAt.Equal(status.LastRequest)
	switch {
	case !requested && (!spec.AfterScaleUp || status.Brokers == snap.RS.Spec.Replicas):
		status.StartedAt = nil
		return
	case snap.RS.Spec.Paused:
		o.notes.ReportPaused("a rebalance")
		return
	}
	if activity := o.rebalanceStep(ctx, unelected); activity != "" {
		o.notes.Report(hwv1alpha1.ReasonRebalancing, "Rebalancing", "rebalancing: %s", activity)
		o.notes.RecheckAfter(findings.BlockedPoll)
		return
	}
	status.StartedAt, status.Brokers = nil, snap.RS.Spec.Replicas
	if requested {
		status.LastRequest = spec.RequestedAt
	}
}

// rebalanceStep describes what the rebalance is doing, and returns "" once it is complete.
func (o *operation) rebalanceStep(ctx context.Context, unelected int) string {
	snap := o.Snapshot
	switch {
	case !snap.Confirmed():
		return "waiting for a quorum leader"
	case len(snap.Surplus) > 0 || len(o.Disruptions.All()) > 0 || len(o.Outdated) > 0:
		return "waiting for the restart or scale-down in progress"
	case o.ReplacingVolumes:
		return "waiting for the replacement of the volumes"
	case o.Restoring:
		return "waiting for the restore"
	case o.Replicating != "":
		return "waiting for the new replicas of " + o.Replicating
	}
	own := snap.Brokers()
	for _, id := range slices.Sorted(maps.Keys(own)) {
		if snap.VolumeDeleted(int32(id)) {
			return fmt.Sprintf("waiting for the volume of broker %d to be replaced", id)
		}
		if o.View.Health[int32(id)] != gate.Up || snap.State.Image.NumTopics() > 0 && snap.WarmingFor(int32(id)) > 0 {
			return "waiting for " + o.Disruptions.Awaited(o.View, int32(id))
		}
	}
	started, err := o.startMoves(ctx)
	if err != nil {
		return "a request failed: " + findings.ErrorText(err)
	}
	if started || moves.Reassigning(snap.State.Image, moves.AnyReplica) > 0 {
		return "waiting for the reassignments in progress"
	}
	return o.restoreLeaders(ctx, unelected)
}

// restoreLeaders elects the next preferred leaders of all brokers, and returns "" after the last step.
func (o *operation) restoreLeaders(ctx context.Context, unelected int) string {
	var partitions []cluster.PartitionRef
	for _, id := range slices.Sorted(maps.Keys(o.Snapshot.Brokers())) {
		partitions = append(partitions, leaders.Preferring(o.Snapshot, o.View.Gate, id)...)
	}
	var err error
	switch o.memory.unelected, err = leaders.ElectStep(ctx, o.notes, o.Snapshot.Maintenance, partitions, unelected); {
	case err != nil:
		return "electing preferred leaders failed: " + findings.ErrorText(err)
	case o.memory.unelected > 0:
		return "electing preferred leaders"
	}
	return ""
}

func (o *operation) startMoves(ctx context.Context) (started bool, err error) {
	snap, own := o.Snapshot, o.Snapshot.Brokers()
	slots := moves.FreeSlots(snap, moves.AnyReplica)
	if slots <= 0 || snap.State.Image.NumTopics() == 0 {
		return false, nil
	}
	sizes, err := o.sizes.Get(ctx, snap)
	if err != nil {
		return false, err
	}
	planned := rebalance.Plan(moves.PlacementInput(snap, sizes, func(int32) bool { return true }, func(r gate.Replica) bool {
		return r.Reassigning() || r.UnderReplicated() || slices.ContainsFunc(r.Replicas, func(id ident.NodeID) bool { return !own[id] })
	}), slots)
	if len(planned) > 0 && o.status.StartedAt == nil {
		o.status.StartedAt = new(snap.Timestamp())
	}
	return len(planned) > 0, moves.Start(ctx, snap.Admin, planned)
}
