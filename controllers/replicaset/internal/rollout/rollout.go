package rollout

import (
	"context"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/pods"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Input is what a rolling update depends on.
type Input struct {
	Snapshot    observed.Snapshot
	View        disruption.View
	Disruptions disruption.Records
	// Template builds the replacements, and Outdated lists the nodes whose pods differ from it.
	Template pods.Template
	Outdated []int32
	// Deferred lists those among Outdated that must not be restarted now.
	Deferred []int32
	// Vacate lists the nodes to stop so that their volumes can be replaced.
	Vacate []int32
	// Removable lists the brokers that a scale-down removes.
	Removable []int32
	// ConfigCurrent means that a node that starts now reads the current configuration.
	ConfigCurrent bool
	// TooOld lists the nodes whose release is older than the cluster's format version.
	TooOld []int32
}

// Result is valid even if Advance returns an error.
type Result struct {
	// Disruptions is the input, plus the restarts that this step has chosen.
	Disruptions disruption.Records
	// Status is the value for status.rollout. It is nil unless a rolling update is in progress.
	Status *hwv1alpha1.RolloutStatus
	// Awaits completes the sentence "waiting for ...", if the next restart waits for a node.
	Awaits string
	// Irreplaceable means that the API server has rejected the dry run of a replacement.
	Irreplaceable bool
}

// Memory is what Advance keeps between reconciliations. The caller must reset it when the spec changes.
type Memory struct {
	// admitted lists the roles whose pods have passed a dry run.
	admitted []hwv1alpha1.NodeRole
}

// Advance performs the next step in replacing outdated pods, and pods whose volume is being replaced. It only deletes
// pods; pods.Ensure creates their replacements in a later reconciliation.
func Advance(ctx context.Context, api *kube.API, memory *Memory, in Input) (Result, error) {
	o := operation{Input: in, api: api, memory: memory}
	err := o.advance(ctx)
	return Result{Disruptions: o.Disruptions, Status: o.status(), Awaits: o.awaits, Irreplaceable: o.irreplaceable}, err
}

// operation holds a copy of the Input, whose Disruptions it extends.
type operation struct {
	Input
	api           *kube.API
	memory        *Memory
	awaits        string
	irreplaceable bool
}

func (o *operation) advance(ctx context.Context) error {
	snap := o.Snapshot
	plan := o.rollPlan()
	if o.reportTooOld(plan) {
		return nil
	}
	step := gate.NextRollStep(plan, o.View.Gate)
	if step.Stop == nil && step.Await == nil && step.Blocked == nil {
		o.reportStalled(plan)
		if len(o.Deferred) == 0 {
			return nil
		}
		_, err := o.admitReplacements(ctx, plan) // An invalid spec must not go unnoticed until its first restart.
		return err
	}
	admitted, err := o.admitReplacements(ctx, plan)
	switch {
	case err != nil || !admitted:
		return err
	case snap.RS.Spec.Paused:
		o.api.Notes.ReportPaused("the restart of nodes " + findings.ListIDs(nodeIDs(plan, func(n gate.RollNode) bool { return n.Replace })))
		return nil
	case !o.ConfigCurrent:
		return nil // A restarted node would read the previous configuration. The cause is reported as a rejected write or an invalid spec.
	case o.Template.TLS.HoldsRestarts(o.api.Notes):
		return nil
	case step.Blocked != nil:
		o.api.Notes.Report(hwv1alpha1.ReasonRollBlocked, "Blocked", "cannot restart node %d yet: %s", step.Blocked.ID, step.Verdict.Obstacle())
		o.api.Notes.RecheckAfter(findings.ActivePoll)
		return nil
	case step.Await != nil:
		if o.awaits = o.Disruptions.Awaited(o.View, int32(step.Await.ID)); !o.reportStalled(plan) {
			o.reportUpdating("waiting for " + o.awaits)
		}
		return nil
	}
	return o.restart(ctx, step)
}

func (o *operation) rollPlan() gate.Roll {
	snap := o.Snapshot
	strategy := snap.RS.Spec.UpdateStrategy
	plan := gate.Roll{Leader: snap.State.Leader, ByRack: strategy != nil && strategy.Type == hwv1alpha1.UpdateByRack}
	for _, node := range snap.Nodes {
		n := gate.RollNode{
			ID: ident.NodeID(node.ID), Voter: node.Role.Votes(), Rack: observed.RackOf(snap.State.Image, node.ID), Health: o.View.Health[node.ID],
			Rejoining: o.Disruptions.Of(node.ID) != nil, Warming: snap.WarmingFor(node.ID) > 0,
			RecentlyReady: observed.RecentlyReady(snap.Pods[node.ID], snap.Now), Advancing: o.View.Advancing(node.ID),
		}
		outdated := slices.Contains(o.Outdated, node.ID) && !slices.Contains(o.Deferred, node.ID)
		released := observed.IsLive(snap.Pods[node.ID]) && o.losesVolume(node.ID)
		n.Replace = outdated || released
		// A broker that is about to be removed is restarted only if that may repair it.
		if slices.Contains(o.Removable, node.ID) && !released && (!outdated || n.Health != gate.Broken) {
			continue
		}
		plan.Nodes = append(plan.Nodes, n)
	}
	return plan
}

// updated reports whether the node needs no restart, now or later.
func (o *operation) updated(n gate.RollNode) bool {
	return !n.Replace && !slices.Contains(o.Deferred, int32(n.ID))
}

func (o *operation) losesVolume(id int32) bool {
	return o.Snapshot.VolumeDeleted(id) || slices.Contains(o.Vacate, id)
}

func nodeIDs(plan gate.Roll, match func(gate.RollNode) bool) (ids []int32) {
	for _, n := range plan.Nodes {
		if match(n) {
			ids = append(ids, int32(n.ID))
		}
	}
	return ids
}

// restart records the step's disruptions, and deletes the pods once an earlier reconciliation has persisted them.
func (o *operation) restart(ctx context.Context, step gate.RollStep) error {
	snap := o.Snapshot
	var ids []int32
	persisted := true
	for _, node := range step.Stop {
		id, reason := int32(node), hwv1alpha1.DisruptionUpdate
		if o.losesVolume(id) {
			reason = hwv1alpha1.DisruptionVolumeReplacement
		}
		var stored bool
		o.Disruptions, stored = o.Disruptions.With(snap, id, reason)
		ids, persisted = append(ids, id), stored && persisted
	}
	o.reportUpdating("restarting nodes " + findings.ListIDs(ids))
	if !persisted || !snap.EvictionsExcluded {
		return nil
	}
	for _, id := range ids {
		event, why := hwv1alpha1.EventNodeStopping, "it does not match the current spec"
		if o.losesVolume(id) {
			event, why = hwv1alpha1.EventNodeRetired, "its PVC "+specs.ClaimName(snap.RS, id)+" is being replaced"
		}
		if err := disruption.DeleteLivingPod(ctx, o.api, step.Verdict, snap.Pods[id], event, why); err != nil {
			return err
		}
	}
	return nil
}

func (o *operation) reportUpdating(activity string) {
	o.api.Notes.RecheckAfter(findings.ActivePoll)
	if len(o.Outdated) > len(o.Deferred) {
		o.api.Notes.Report(hwv1alpha1.ReasonPodsOutdated, "Updating", "nodes %s run an older revision of the spec; %s", findings.ListIDs(o.Outdated), activity)
	}
}

// status counts the updated nodes. A rolling update ends when the last updated node has rejoined.
func (o *operation) status() *hwv1alpha1.RolloutStatus {
	snap := o.Snapshot
	counts := hwv1alpha1.RolloutStatus{StartedAt: snap.Timestamp()}
	active := false
	for _, node := range snap.Nodes {
		if slices.Contains(o.Removable, node.ID) {
			continue
		}
		d := o.Disruptions.Of(node.ID)
		outdated := slices.Contains(o.Outdated, node.ID)
		active = active || outdated || snap.RS.Status.Rollout != nil && d != nil && d.Reason == hwv1alpha1.DisruptionUpdate
		counts.TotalNodes++
		if !outdated && d == nil && observed.IsLive(snap.Pods[node.ID]) {
			counts.UpdatedNodes++
		}
	}
	if !active {
		return nil
	}
	if snap.RS.Status.Rollout != nil {
		counts.StartedAt = snap.RS.Status.Rollout.StartedAt
	}
	return &counts
}
