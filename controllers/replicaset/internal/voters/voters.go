//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/log"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// settleVoters makes at most one change to the voter set (KIP-853). Each change is safe to repeat.
func (r *Reconciler) settleVoters(ctx context.Context, f *facts) voterStep {
	if f.state.Reach != cluster.Following || f.state.Image == nil || len(f.state.Voters) == 0 {
		return voterStep{}
	}
	wanted := candidates(*f)
	switch {
	case sameVoters(wanted, f.state.Voters):
		return voterStep{}
	case f.rs.Spec.Paused:
		f.ops.reportPaused("a change of the voter set")
		return voterStep{}
	case !f.confirmed():
		return voterStep{reason: hwv1alpha1.ReasonVotersChanging, message: "waiting for the quorum leader to respond"}
	}
	step := nextVoterStep(wanted, f.state.Voters, withoutStopped(f))
	var err error
	switch {
	case step.add != nil:
		err = f.admin.AddVoter(ctx, *step.add, address(f.rs, int32(step.add.ID), specs.PortController))
	case step.remove != nil:
		err = f.admin.RemoveVoter(ctx, *step.remove)
	default:
		return step
	}
	var refused *cluster.RefusedError
	switch {
	case errors.As(err, &refused):
		step.reason = hwv1alpha1.ReasonVoterChangeBlocked
	case err != nil && step.add != nil:
		step.reason = hwv1alpha1.ReasonVoterCatchingUp
	case err == nil:
		log.FromContext(ctx).Info("changed the voter set", "add", step.add, "remove", step.remove)
		return step
	}
	step.message += "; the request failed: " + lasting(err)
	return step
}

// withoutStopped returns the quorum with the nodes whose pods are not ready marked as behind. The leader takes several
// seconds to notice that a node has stopped.
func withoutStopped(f *facts) cluster.QuorumState {
	quorum := *f.quorum
	quorum.Voters, quorum.Observers = slices.Clone(quorum.Voters), slices.Clone(quorum.Observers)
	for _, replicas := range [][]cluster.ReplicaState{quorum.Voters, quorum.Observers} {
		for i := range replicas {
			id := int32(replicas[i].ID)
			if _, managed := f.node(id); managed && !isReady(f.found.pods[id]) {
				replicas[i].Lag = -1
			}
		}
	}
	return quorum
}

// ownPort is the near end of a connection in an error of the net package.
var ownPort = regexp.MustCompile(`(\[[0-9a-fA-F:.%\w]+\]|[0-9.]+):[0-9]+->`)

// lasting is an error's text without what is another one at each attempt: a condition whose message has it would be
// written, and bring the next attempt, for as long as the error lasts.
func lasting(err error) string { return ownPort.ReplaceAllString(err.Error(), "") }

// candidates are the nodes that the spec wants to vote. One whose claim is gone stays as it is in the quorum: the claim
// may come back.
func candidates(f facts) []candidate {
	var wanted []candidate
	for _, node := range specs.Nodes(f.rs) {
		if !node.Role.Votes() {
			continue
		}
		c, has := f.found.claims[node.ID]
		if !has || !c.DeletionTimestamp.IsZero() {
			i := slices.IndexFunc(f.state.Voters, func(v cluster.Voter) bool { return v.ID == ident.NodeID(node.ID) })
			if i >= 0 {
				wanted = append(wanted, candidate{Voter: f.state.Voters[i]})
			}
			continue
		}
		wanted = append(wanted, candidate{
			Voter: voterOf(c.Identity), pod: specs.PodName(f.rs, node.ID), formatted: c.Formatted, listens: listensAsVoter(f.found.pods[node.ID]),
		})
	}
	return wanted
}

func sameVoters(wanted []candidate, actual []cluster.Voter) bool {
	return len(wanted) == len(actual) && !slices.ContainsFunc(wanted, func(c candidate) bool { return !slices.Contains(actual, c.Voter) })
}

// listensAsVoter says whether the pod was made as a voter's.
func listensAsVoter(pod *corev1.Pod) bool {
	return pod != nil && slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == specs.PortController })
	})
}
