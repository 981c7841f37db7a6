//go:build ignore

package replicaset

import (
	"context"
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/gate"
	"github.com/highwater-io/highwater/internal/roll"
	"github.com/highwater-io/highwater/pkg/ident"
)

// outdatedNodes returns the nodes whose live pods do not match the spec.
func outdatedNodes(f *facts) (ids []int32) {
	for _, node := range f.nodes {
		pod, c := f.found.pods[node.ID], f.found.claims[node.ID]
		if isLive(pod) && !hasEnded(pod) && !f.volumeDeleted(node.ID) && c.PersistentVolumeClaim != nil &&
			(!specs.UpToDate(f.rs, node, c.Identity, pod) || recoverySourcesChanged(f, c, pod)) {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// roll replaces outdated pods, and pods that keep a deleted PVC in use.
func (o *operator) roll(ctx context.Context) error {
	f := o.f
	plan := o.rollPlan()
	step := roll.Next(plan, o.view.Gate)
	defer o.reportRollout()
	if step.Stop == nil && step.Await == nil && step.Blocked == nil {
		o.reportStalled(plan)
		return nil
	}
	admitted, err := o.admitReplacements(ctx, plan)
	switch {
	case err != nil || !admitted:
		return err
	case f.rs.Spec.Paused:
		f.ops.reportPaused("the restart of nodes " + listIDs(nodeIDs(plan, func(n roll.Node) bool { return n.Replace })))
		return nil
	case !f.configCurrent:
		return nil // A restarted node would read the previous configuration. The cause is reported as a rejected write.
	case f.certificatesHoldRoll():
		return nil
	case step.Blocked != nil:
		f.ops.report(hwv1alpha1.ReasonRollBlocked, "Blocked", "cannot restart node %d yet: %s", step.Blocked.ID, step.Verdict.Obstacle())
		f.ops.recheckAfter(activePoll)
		return nil
	case step.Await != nil:
		if o.rollAwaits = o.awaited(int32(step.Await.ID)); !o.reportStalled(plan) {
			o.reportUpdating("waiting for " + o.rollAwaits)
		}
		return nil
	}
	return o.restart(ctx, step)
}

func (o *operator) rollPlan() roll.Plan {
	f := o.f
	strategy := f.rs.Spec.UpdateStrategy
	plan := roll.Plan{Leader: f.state.Leader, ByRack: strategy != nil && strategy.Type == hwv1alpha1.UpdateByRack}
	for _, node := range f.nodes {
		n := roll.Node{
			ID: ident.NodeID(node.ID), Voter: node.Role.Votes(), Rack: rackOf(f.state.Image, node.ID), Health: o.view.health[node.ID],
			Rejoining: disruptionOf(f.ops.disruptions, node.ID) != nil, Warming: f.warmingFor(node.ID) > 0,
			RecentlyReady: recentlyReady(f.found.pods[node.ID], f.problems.now),
		}
		outdated, released := slices.Contains(f.outdated, node.ID), isLive(f.found.pods[node.ID]) && f.volumeDeleted(node.ID)
		n.Replace = outdated || released
		// A broker that is about to be removed is restarted only if that may repair it.
		if slices.Contains(o.scaleDown.removable, node.ID) && !released && (!outdated || n.Health != gate.Broken) {
			continue
		}
		plan.Nodes = append(plan.Nodes, n)
	}
	return plan
}

func nodeIDs(plan roll.Plan, match func(roll.Node) bool) (ids []int32) {
	for _, n := range plan.Nodes {
		if match(n) {
			ids = append(ids, int32(n.ID))
		}
	}
	return ids
}

// restart records the step's disruptions, and deletes the pods once an earlier reconciliation has persisted them.
func (o *operator) restart(ctx context.Context, step roll.Step) error {
	f := o.f
	var ids []int32
	persisted := true
	for _, node := range step.Stop {
		id, reason := int32(node), hwv1alpha1.DisruptionUpdate
		if f.volumeDeleted(id) {
			reason = hwv1alpha1.DisruptionVolumeReplacement
		}
		ids, persisted = append(ids, id), f.record(id, reason) && persisted
	}
	o.reportUpdating("restarting nodes " + listIDs(ids))
	if !persisted || !f.evictionsExcluded {
		return nil
	}
	for _, id := range ids {
		event, why := hwv1alpha1.EventNodeStopping, "it does not match the current spec"
		if f.volumeDeleted(id) {
			event, why = hwv1alpha1.EventNodeRetired, "its PVC "+specs.ClaimName(f.rs, id)+" is being replaced"
		}
		if err := o.deleteLivingPod(ctx, f, step.Verdict, f.found.pods[id], event, why); err != nil {
			return err
		}
	}
	return nil
}

func (o *operator) reportUpdating(activity string) {
	o.f.ops.recheckAfter(activePoll)
	if len(o.f.outdated) > 0 {
		o.f.ops.report(hwv1alpha1.ReasonPodsOutdated, "Updating", "nodes %s run an older revision of the spec; %s", listIDs(o.f.outdated), activity)
	}
}

// reportStalled reports a pod that has the current spec and cannot start during a rolling update.
func (o *operator) reportStalled(plan roll.Plan) bool {
	f := o.f
	if len(f.outdated) == 0 && f.ops.rollout == nil {
		return false
	}
	for _, id := range nodeIDs(plan, func(n roll.Node) bool { return !n.Replace && n.Health == gate.Broken }) {
		pod := f.found.pods[id]
		cause := stuckOn(pod)
		if cause == "" {
			if container := containerStatus(pod); container == nil || container.State.Waiting != nil {
				continue // It is still being created.
			}
			cause = "not ready"
		}
		f.ops.report(hwv1alpha1.ReasonRollStalled, "Stalled",
			"pod %s does not start with the current spec (%s), so no other pod is restarted; correct or revert the spec", pod.Name, cause)
		f.ops.recheckAfter(blockedPoll)
		return true
	}
	return false
}

// reportRollout updates the counts of the rolling update. It ends when the last updated node has rejoined.
func (o *operator) reportRollout() {
	f := o.f
	rollout := hwv1alpha1.RolloutStatus{StartedAt: f.now}
	active := false
	for _, node := range f.nodes {
		if slices.Contains(o.scaleDown.removable, node.ID) {
			continue
		}
		d := disruptionOf(f.ops.disruptions, node.ID)
		outdated := slices.Contains(f.outdated, node.ID)
		active = active || outdated || f.ops.rollout != nil && d != nil && d.Reason == hwv1alpha1.DisruptionUpdate
		rollout.TotalNodes++
		if !outdated && d == nil && isLive(f.found.pods[node.ID]) {
			rollout.UpdatedNodes++
		}
	}
	if !active {
		f.ops.rollout = nil
		return
	}
	if f.ops.rollout != nil {
		rollout.StartedAt = f.ops.rollout.StartedAt
	}
	f.ops.rollout = &rollout
}

func rolloutSummary(state string, rollout *hwv1alpha1.RolloutStatus) string {
	return fmt.Sprintf("%s %d/%d", state, rollout.UpdatedNodes, rollout.TotalNodes)
}
