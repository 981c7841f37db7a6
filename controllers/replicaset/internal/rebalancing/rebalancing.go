package rebalancing

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/leaders"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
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
	// WindowClosed means that there are maintenance windows, and none is open.
	WindowClosed bool
}

// Memory is what Advance keeps between reconciliations. The zero value is ready for use.
type Memory struct {
	// unelected is how many preferred leaderships the brokers lacked before the last step of elections.
	unelected   int
	measurement measurement
}

// Advance performs the next step of a rebalance that the spec requests, and returns the value for status.rebalance. It
// plans only the next moves, from the current metadata.
func Advance(ctx context.Context, notes *findings.Log, memory *Memory, sizes *moves.Sizes, in Input) *hwv1alpha1.RebalanceStatus {
	rs := in.Snapshot.RS
	o := operation{
		Input: in, notes: notes, memory: memory, sizes: sizes, spec: ptr.Deref(rs.Spec.Rebalance, hwv1alpha1.RebalanceSpec{}),
		status: cmp.Or(rs.Status.Rebalance.DeepCopy(), &hwv1alpha1.RebalanceStatus{}),
	}
	o.measure(ctx)
	o.advance(ctx)
	o.reportOverload()
	if rs.Spec.Rebalance == nil && rs.Status.Rebalance == nil && o.status.Overload == nil {
		return nil
	}
	return o.status
}

type operation struct {
	Input
	notes  *findings.Log
	memory *Memory
	sizes  *moves.Sizes
	spec   hwv1alpha1.RebalanceSpec
	// automatic has the limits of the rebalance in progress. It is nil for one that the spec requests.
	automatic *hwv1alpha1.AutomaticRebalance
	// status starts as a copy of the stored one.
	status *hwv1alpha1.RebalanceStatus
}

func (o *operation) advance(ctx context.Context) {
	snap, spec, status := o.Snapshot, o.spec, o.status
	unelected := o.memory.unelected
	o.memory.unelected = 0 // Elections that are interrupted start over.
	if status.Relief != nil && status.Relief.Generation != snap.RS.Generation {
		status.Relief = nil
	}
	if snap.RS.Spec.Rebalance == nil {
		status.StartedAt = nil
		return
	}
	status.Brokers = min(status.Brokers, snap.RS.Spec.Replicas) // Cancelling a scale-down counts as a scale-up.
	// A revert to an earlier request starts nothing, unless the later one was in the future.
	superseded := spec.RequestedAt.Before(status.LastRequest) && status.LastRequest.Time.Before(snap.Now)
	requested := spec.RequestedAt != nil && !spec.RequestedAt.Equal(status.LastRequest) && !superseded
	due := requested || spec.AfterScaleUp && status.Brokers != snap.RS.Spec.Replicas
	if !due {
		o.automatic = spec.Automatic
	}
	var activity string
	switch {
	case due && snap.RS.Spec.Paused:
		o.notes.ReportPaused("a rebalance")
		return
	case due || status.Relief != nil:
		activity = o.rebalanceStep(ctx, unelected)
	case o.automaticDue():
		activity = o.planRelief(ctx)
	}
	if activity != "" {
		o.notes.Report(hwv1alpha1.ReasonRebalancing, "Rebalancing", "rebalancing: %s", activity)
		o.notes.RecheckAfter(findings.BlockedPoll)
		return
	}
	status.StartedAt, status.Relief = nil, nil
	if due {
		status.Brokers = snap.RS.Spec.Replicas
	}
	if requested {
		status.LastRequest = spec.RequestedAt
	}
}

// obstacle describes what a rebalance has to wait for, or returns "".
func (o *operation) obstacle() string {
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
	return moves.Pool{Snapshot: snap, View: o.View, Disruptions: o.Disruptions}.AwaitedThrottle()
}

// rebalanceStep describes what the rebalance is doing, and returns "" once it is complete. The moves for traffic come
// last, so that those for the counts cannot undo them.
func (o *operation) rebalanceStep(ctx context.Context, unelected int) string {
	if obstacle := o.obstacle(); obstacle != "" {
		return obstacle
	}
	snap, start := o.Snapshot, o.startMoves
	if o.status.Relief != nil {
		start = o.startRelief
	}
	started, err := start(ctx)
	if err != nil {
		return "a request failed: " + findings.ErrorText(err)
	}
	if started || moves.Reassigning(snap.State.Image, moves.AnyReplica) > 0 {
		return "waiting for the reassignments in progress"
	}
	if activity := o.restoreLeaders(ctx, unelected); activity != "" {
		return activity
	}
	return o.planRelief(ctx)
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
	snap := o.Snapshot
	slots := moves.FreeSlots(snap, moves.AnyReplica)
	if slots <= 0 || snap.State.Image.NumTopics() == 0 {
		return false, nil
	}
	sizes, err := o.sizes.Get(ctx, snap)
	if err != nil {
		return false, err
	}
	c := moves.PlacementInput(snap, sizes, func(int32) bool { return true }, o.unsettled())
	o.memory.measurement.traffic.Fill(snap.State.Image, c.Partitions)
	planned := rebalance.Plan(rebalance.HoldBusy(c), slots)
	if len(planned) > 0 && o.status.StartedAt == nil {
		o.status.StartedAt = new(snap.Timestamp())
	}
	return len(planned) > 0, moves.Start(ctx, snap.Admin, planned)
}

// unsettled matches the partitions that a rebalance skips.
func (o *operation) unsettled() func(gate.Replica) bool {
	own := o.Snapshot.Brokers()
	return func(r gate.Replica) bool {
		return r.Reassigning() || r.UnderReplicated() || slices.ContainsFunc(r.Replicas, func(id ident.NodeID) bool { return !own[id] })
	}
}
