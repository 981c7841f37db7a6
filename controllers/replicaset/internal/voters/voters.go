package voters

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Advance requests at most one change to the voter set (KIP-853). Each change is safe to repeat. The caller must pass
// the result to disruption.NewView, because snap does not show the change yet.
func Advance(ctx context.Context, notes *findings.Log, snap observed.Snapshot) Step {
	if snap.State.Reach != cluster.Following || snap.State.Image == nil || len(snap.State.Voters) == 0 {
		return Step{}
	}
	wanted := candidates(snap)
	if sameVoters(wanted, snap.State.Voters) {
		return Step{}
	}
	if majority := racksOf(snap).Majority(snap.WantedVoters); majority != "" {
		notes.Explain("after the voter change, " + majority)
	}
	switch {
	case snap.RS.Spec.Paused:
		notes.ReportPaused("a change of the voter set")
		return Step{}
	case !snap.Confirmed():
		return Step{Reason: hwv1alpha1.ReasonVotersChanging, Message: "waiting for the quorum leader to respond"}
	}
	step := nextVoterStep(wanted, snap.State.Voters, withoutStopped(snap))
	var err error
	switch {
	case step.Add != nil:
		err = snap.Admin.AddVoter(ctx, *step.Add, observed.Address(snap.RS, int32(step.Add.ID), specs.PortController))
	case step.Remove != nil && len(wanted) < len(snap.WantedVoters) && !slices.Contains(snap.WantedVoters, int32(step.Remove.ID)):
		return Step{Reason: hwv1alpha1.ReasonVotersChanging, Message: fmt.Sprintf("voter %d leaves the quorum when its successor has a PVC and has joined", step.Remove.ID)}
	case step.Remove != nil:
		err = snap.Admin.RemoveVoter(ctx, *step.Remove)
	default:
		return step
	}
	var refused *cluster.RefusedError
	switch {
	case errors.As(err, &refused):
		step.Reason = hwv1alpha1.ReasonVoterChangeBlocked
	case err != nil && step.Add != nil:
		step.Reason = hwv1alpha1.ReasonVoterCatchingUp
	case err == nil:
		log.FromContext(ctx).Info("changed the voter set", "add", step.Add, "remove", step.Remove)
		return step
	}
	step.Message += "; the request failed: " + findings.ErrorText(err)
	return step
}

// withoutStopped returns the quorum with the nodes whose pods are not ready marked as behind. The leader takes several
// seconds to notice that a node has stopped. Readiness gates do not count: the first voter of a new cluster cannot be
// restarted to remove one until others have joined.
func withoutStopped(snap observed.Snapshot) cluster.QuorumState {
	quorum := *snap.Quorum
	quorum.Voters, quorum.Observers = slices.Clone(quorum.Voters), slices.Clone(quorum.Observers)
	for _, replicas := range [][]cluster.ReplicaState{quorum.Voters, quorum.Observers} {
		for i := range replicas {
			id := int32(replicas[i].ID)
			if _, managed := snap.Node(id); managed && !observed.IsReady(snap.Pods[id]) && observed.UnmetGate(snap.Pods[id]) == "" {
				replicas[i].Lag = -1
			}
		}
	}
	return quorum
}

// candidates returns the wanted voters. One whose PVC is gone keeps its identity in the quorum, because the PVC
// may be restored.
func candidates(snap observed.Snapshot) []candidate {
	var wanted []candidate
	for _, id := range snap.WantedVoters {
		c, has := snap.Claims[id]
		if !has || !c.DeletionTimestamp.IsZero() {
			i := slices.IndexFunc(snap.State.Voters, func(v cluster.Voter) bool { return v.ID == ident.NodeID(id) })
			if i >= 0 {
				wanted = append(wanted, candidate{Voter: snap.State.Voters[i]})
			}
			continue
		}
		wanted = append(wanted, candidate{
			Voter: observed.VoterOf(c.Identity), pod: specs.PodName(snap.RS, id), formatted: c.Formatted, listens: observed.ListensAsVoter(snap.Pods[id]),
		})
	}
	return wanted
}

func sameVoters(wanted []candidate, actual []cluster.Voter) bool {
	return len(wanted) == len(actual) && !slices.ContainsFunc(wanted, func(c candidate) bool { return !slices.Contains(actual, c.Voter) })
}
