package scaledown

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

// Input is what a scale-down depends on.
type Input struct {
	Snapshot observed.Snapshot
	View     disruption.View
	Plan     Plan
	// Disruptions must include those that the rolling update has recorded in this reconciliation.
	Disruptions disruption.Records
	// InstantCopies lifts the limit on concurrent reassignments for a broker with over maxSimulatedReplicas.
	InstantCopies bool
}

// maxSimulatedReplicas bounds the batches that a simulation runs one by one, because each plans the whole cluster again.
const maxSimulatedReplicas = 100

// Result is valid even if Advance returns an error.
type Result struct {
	// Disruptions is the input, plus the stop of a broker that has been emptied.
	Disruptions disruption.Records
	// Removing lists the brokers whose removal has started. The caller must store it in the status.
	Removing []int32
}

// Memory is what Advance keeps between reconciliations. The zero value is ready for use.
type Memory struct {
	// emptyAt is the metadata offset at which each surplus broker was first seen without replicas.
	emptyAt map[int32]ident.Offset
	// evacuation has the last plan for the broker that is being emptied.
	evacuation rebalance.Evacuation
}

// firstEmpty returns the offset at which the broker was first seen without replicas, which is now on the first call.
func (m *Memory) firstEmpty(broker int32, image *metadata.Image) ident.Offset {
	if m.emptyAt == nil {
		m.emptyAt = map[int32]ident.Offset{}
	}
	if _, seen := m.emptyAt[broker]; !seen {
		m.emptyAt[broker], _ = image.Position()
	}
	return m.emptyAt[broker]
}

// Advance performs the next step in the removal of one surplus broker. Failed admin requests are reported and retried;
// only errors from the API server are returned.
func Advance(ctx context.Context, api *kube.API, memory *Memory, sizes *moves.Sizes, in Input) (Result, error) {
	o := operation{Input: in, api: api, memory: memory, sizes: sizes, removing: in.Snapshot.Removing()}
	err := o.advance(ctx)
	return Result{Disruptions: o.Disruptions, Removing: o.removing}, err
}

// operation holds a copy of the Input, whose Disruptions it extends.
type operation struct {
	Input
	api      *kube.API
	memory   *Memory
	sizes    *moves.Sizes
	removing []int32
}

func (o *operation) pool() moves.Pool {
	return moves.Pool{Snapshot: o.Snapshot, View: o.View, Disruptions: o.Disruptions, Removable: o.Plan.Removable}
}

func (o *operation) advance(ctx context.Context) error {
	snap := o.Snapshot
	if len(o.Plan.obstacles) > 0 {
		o.api.Notes.Report(hwv1alpha1.ReasonScaleDownBlocked, "ScaleDownBlocked", "%s; change that, or %s",
			strings.Join(o.Plan.obstacles, "; "), o.cancellation())
	}
	if !snap.Confirmed() {
		candidates := o.Plan.Removable
		if snap.State.Image == nil {
			candidates = slices.Clone(snap.Surplus)
			slices.Reverse(candidates)
		}
		if len(candidates) > 0 {
			id, _ := o.next(candidates)
			o.reportRemoval(id, "waiting for a quorum leader")
		}
		return nil
	}
	o.removing = slices.DeleteFunc(o.removing, func(id int32) bool {
		return !slices.Contains(o.Plan.Removable, id) && o.cancelEvacuation(ctx, id)
	})
	if len(o.removing) == 0 {
		o.memory.evacuation = rebalance.Evacuation{}
	}
	if len(o.Plan.Removable) == 0 {
		return nil
	}
	if snap.RS.Spec.Paused {
		o.api.Notes.ReportPaused("the removal of brokers " + findings.ListIDs(o.Plan.Removable))
		return nil
	}
	id, started := o.next(o.Plan.Removable)
	switch {
	case !started: // Only a removal that is in the status can be cancelled after a restart of the operator.
		o.removing = append(o.removing, id)
		o.reportRemoval(id, "starting")
		return nil
	case len(o.View.Hosted(ident.NodeID(id))) > 0:
		delete(o.memory.emptyAt, id)
		o.reportRemoval(id, o.evacuate(ctx, id))
		return nil
	}
	o.memory.evacuation = rebalance.Evacuation{}
	activity, err := o.retire(ctx, id)
	o.reportRemoval(id, activity)
	return err
}

// next returns the candidate whose removal has started, or else the first.
func (o *operation) next(candidates []int32) (id int32, started bool) {
	i := slices.IndexFunc(candidates, func(id int32) bool { return slices.Contains(o.removing, id) })
	return candidates[max(i, 0)], i >= 0
}

// cancellation describes the edit that keeps the brokers that cannot be removed.
func (o *operation) cancellation() string {
	edit := fmt.Sprintf("set replicas to %d", o.pool().Remaining())
	named := slices.DeleteFunc(slices.Clone(o.Snapshot.Surplus), func(id int32) bool {
		return !isNamed(o.Snapshot, id) || slices.Contains(o.Plan.Removable, id)
	})
	if len(named) > 0 {
		edit += fmt.Sprintf(" and drop %s from removedBrokers", findings.ListIDs(named))
	}
	return edit
}

func (o *operation) reportRemoval(id int32, activity string) {
	o.api.Notes.Report(hwv1alpha1.ReasonScalingDown, fmt.Sprintf("Removing broker %d", id), "removing broker %d: %s", id, activity)
	o.api.Notes.RecheckAfter(findings.ActivePoll)
}

// evacuate starts reassignments away from the broker and describes the state.
func (o *operation) evacuate(ctx context.Context, id int32) string {
	snap, broker := o.Snapshot, ident.NodeID(id)
	hosted, pool := o.View.Hosted(broker), o.pool()
	if awaited := cmp.Or(o.awaitedReplacement(id), pool.AwaitedThrottle()); awaited != "" {
		return awaited
	}
	dropped, err := moves.LowerCoordinatorFactor(ctx, o.api.Notes, pool, broker)
	if err != nil {
		return "a reassignment failed: " + findings.ErrorText(err)
	}
	// A reassignment towards this broker is redirected, so it does not occupy a slot.
	slots := moves.FreeSlots(snap, func(r gate.Replica) bool { return !slices.Contains(r.Target(), broker) })
	if slots > 0 {
		if o.InstantCopies && len(hosted) > maxSimulatedReplicas {
			slots = len(hosted)
		}
		sizes, _ := o.sizes.Get(ctx, snap) // Sizes only refine the choice of brokers.
		input := moves.PlacementInput(snap, sizes, pool.CanReceive, func(r gate.Replica) bool {
			return r.Leader == ident.NoNode || moves.CoordinatorFactorExceedsRemaining(pool, r)
		})
		planned := o.memory.evacuation.Next(input, broker, slots)
		if err := moves.Start(ctx, snap.Admin, planned); err != nil {
			return "a reassignment failed: " + findings.ErrorText(err)
		}
		if len(planned) == 0 && !dropped && !slices.ContainsFunc(hosted, func(r gate.Replica) bool { return r.Reassigning() }) {
			return o.unmovable(hosted[0])
		}
	}
	return fmt.Sprintf("waiting for the reassignment of %s", gate.Names(hosted))
}

// awaitedReplacement describes a starting broker that may replace one in spec.removedBrokers, or returns "". Without this
// wait, the other brokers would receive its share of the replicas, and PlanOf would not have checked its rack.
func (o *operation) awaitedReplacement(removed int32) string {
	snap := o.Snapshot
	if !isNamed(snap, removed) {
		return ""
	}
	for _, id := range snap.RS.BrokerIDs() {
		if _, registered := snap.State.Image.Broker(ident.NodeID(id)); !registered || !o.View.Available(id) && snap.Starting(id) {
			return fmt.Sprintf("waiting for broker %d to become available", id)
		}
	}
	return ""
}

func (o *operation) unmovable(r gate.Replica) string {
	switch pinned := o.Snapshot.Pinned[observed.TopicIndex{Topic: r.Topic, Index: r.Index}]; {
	case pinned != nil:
		return fmt.Sprintf("waiting for Partition %s to apply its assignment", pinned.Name)
	case r.Leader == ident.NoNode:
		return fmt.Sprintf("partition %s has no leader to copy from", r)
	case moves.CoordinatorFactorExceedsRemaining(o.pool(), r):
		return fmt.Sprintf("waiting for the other replicas of partition %s to be available and in sync", r)
	}
	return fmt.Sprintf("waiting for an available broker that can take a replica of partition %s", r)
}

// cancelEvacuation reverts the reassignments away from a broker that is no longer being removed, and reports whether
// that is done. Replicas that have already moved stay where they are.
func (o *operation) cancelEvacuation(ctx context.Context, id int32) (done bool) {
	broker := ident.NodeID(id)
	if err := moves.Revert(ctx, o.Snapshot, o.View, broker, func(r gate.Replica) bool { return slices.Equal(r.Removing, []ident.NodeID{broker}) }); err != nil {
		o.reportRemoval(id, "cancelling failed: "+findings.ErrorText(err))
		return false
	}
	return true
}

// retire unregisters a broker without replicas and deletes its pod. It describes the state.
func (o *operation) retire(ctx context.Context, id int32) (activity string, err error) {
	snap, broker, pod := o.Snapshot, ident.NodeID(id), o.Snapshot.Pods[id]
	if slices.Contains(observed.VoterIDs(snap.State.Voters), id) {
		return "waiting for it to leave the metadata quorum", nil
	}
	verdict := o.View.Stop(broker)
	if observed.IsLive(pod) {
		running := o.View.Health[id] == gate.Up || snap.Unrouted[id] && o.View.Gated(broker)
		switch {
		case running && !snap.Book.Emptied(broker, o.memory.firstEmpty(id, snap.State.Image)):
			return "waiting for it to delete its replica data", nil
		case !verdict.Allowed():
			return verdict.Obstacle(), nil
		}
		var persisted bool
		if o.Disruptions, persisted = o.Disruptions.With(snap, id, hwv1alpha1.DisruptionScaleDown); !persisted || !snap.EvictionsExcluded {
			return "stopping its pod", nil
		}
	}
	if err := o.api.CheckCurrent(ctx); err != nil {
		return "", err
	}
	// This repeats if the broker registers again before it has stopped. If it receives a replica meanwhile, its pod is
	// recreated and the evacuation resumes.
	if _, registered := snap.State.Image.Broker(broker); registered {
		if err := o.Snapshot.Maintenance.Unregister(ctx, broker); err != nil {
			return "unregistering it failed: " + findings.ErrorText(err), nil
		}
	}
	if observed.IsLive(pod) {
		err = disruption.DeleteLivingPod(ctx, o.api, verdict, pod, hwv1alpha1.EventNodeRetired, fmt.Sprintf("broker %d has no replicas and is no longer in the spec", id))
	}
	return "stopping its pod", err
}

// EmptiedBrokers lists the surplus brokers that have nothing left to hand over, so that their pods must not be recreated.
func EmptiedBrokers(snap observed.Snapshot, view disruption.View, plan Plan, disruptions disruption.Records) []int32 {
	if !snap.Confirmed() {
		return slices.DeleteFunc(slices.Clone(snap.Surplus), func(id int32) bool {
			d := disruptions.Of(id)
			return d == nil || d.Reason != hwv1alpha1.DisruptionScaleDown
		})
	}
	return slices.DeleteFunc(slices.Clone(plan.Removable), func(id int32) bool {
		return len(view.Hosted(ident.NodeID(id))) > 0 || slices.Contains(observed.VoterIDs(snap.State.Voters), id)
	})
}
