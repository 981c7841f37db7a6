package voters

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
)

// candidate is a node that is to be a voter.
type candidate struct {
	cluster.Voter
	pod string
	// formatted means that its PVC is marked as formatted, and listens that its pod has the controller listener.
	formatted, listens bool
}

// Step is the next change of the voter set, and why the set differs from the spec. It is zero if there is nothing to
// do.
type Step struct {
	// At most one of Add and Remove is set. The change may have taken effect even if its request failed.
	Add, Remove *cluster.Voter
	// Reason and Message are for the Progressing condition.
	Reason, Message string
}

// nextVoterStep chooses one change from the committed voter set and the leader's view. A voter whose volume was
// replaced is removed first, because an ID cannot appear twice. Then missing voters are added, each once it has caught
// up. Then surplus voters are removed, lagging ones first and the leader last. A change is made only if a majority of
// the resulting set is caught up.
func nextVoterStep(wanted []candidate, actual []cluster.Voter, quorum cluster.QuorumState) Step {
	wants := func(v cluster.Voter) bool {
		return slices.ContainsFunc(wanted, func(c candidate) bool { return c.ID == v.ID })
	}
	has := func(id ident.NodeID) bool {
		return slices.ContainsFunc(actual, func(v cluster.Voter) bool { return v.ID == id })
	}
	waits := Step{}
	for _, v := range actual {
		if i := slices.IndexFunc(wanted, func(c candidate) bool { return c.ID == v.ID }); i >= 0 && wanted[i].DirectoryID != v.DirectoryID {
			step := removal(v, actual, quorum, fmt.Sprintf("voter %d has lost its volume: removing its old directory id from the quorum so that it can rejoin", v.ID))
			if step.Remove != nil {
				return step
			}
			waits = step // Adding another voter may make the removal safe.
			break
		}
	}
	for _, c := range wanted {
		if has(c.ID) {
			continue
		}
		step := addition(c, actual, quorum)
		if step.Add != nil {
			return step
		}
		if waits.Reason == "" {
			waits = step
		}
	}
	if waits.Reason != "" {
		return waits
	}
	var leaving []cluster.Voter
	for _, v := range actual {
		if !wants(v) {
			leaving = append(leaving, v)
		}
	}
	if len(leaving) == 0 {
		return Step{}
	}
	slices.SortFunc(leaving, func(a, b cluster.Voter) int {
		switch {
		case a.ID == quorum.Leader:
			return 1
		case b.ID == quorum.Leader:
			return -1
		case quorum.CaughtUp(a) != quorum.CaughtUp(b):
			if quorum.CaughtUp(a) {
				return 1
			}
			return -1 // Removing a lagging voter lowers the majority without losing a vote.
		}
		return int(b.ID - a.ID)
	})
	return removal(leaving[0], actual, quorum, fmt.Sprintf("removing voters one at a time: %s", observed.ListVoters(leaving)))
}

func addition(c candidate, actual []cluster.Voter, quorum cluster.QuorumState) Step {
	switch {
	case !c.formatted:
		return Step{Reason: hwv1alpha1.ReasonVotersChanging, Message: fmt.Sprintf("voter %d is being created; it joins the quorum when it has caught up", c.ID)}
	case !c.listens:
		return Step{Reason: hwv1alpha1.ReasonVotersChanging, Message: fmt.Sprintf(
			"node %d joins the quorum when pod %s has been restarted with the controller listener", c.ID, c.pod)}
	case !quorum.CaughtUp(c.Voter):
		return Step{Reason: hwv1alpha1.ReasonVoterCatchingUp, Message: fmt.Sprintf("voter %d is replicating the metadata log and joins the quorum when it has caught up", c.ID)}
	}
	after := append(slices.Clone(actual), c.Voter)
	if n := countCaughtUp(quorum, after); n < majority(after) {
		return blocked("cannot add voter %d", c.ID, n, after)
	}
	return Step{Add: &c.Voter, Reason: hwv1alpha1.ReasonVotersChanging, Message: fmt.Sprintf("adding voter %d to the quorum", c.ID)}
}

func removal(v cluster.Voter, actual []cluster.Voter, quorum cluster.QuorumState, message string) Step {
	after := without(actual, v)
	if n := countCaughtUp(quorum, after); len(after) == 0 || n < majority(after) {
		return blocked("cannot remove voter %d", v.ID, n, after)
	}
	return Step{Remove: &v, Reason: hwv1alpha1.ReasonVotersChanging, Message: message}
}

func blocked(what string, id ident.NodeID, n int, after []cluster.Voter) Step {
	return Step{Reason: hwv1alpha1.ReasonVoterChangeBlocked, Message: fmt.Sprintf(
		what+": of the resulting %d voters (%s), %d are caught up and %d are required", id, len(after), observed.ListVoters(after), n, majority(after))}
}

func without(voters []cluster.Voter, gone cluster.Voter) []cluster.Voter {
	return slices.DeleteFunc(slices.Clone(voters), func(v cluster.Voter) bool { return v == gone })
}

func majority(voters []cluster.Voter) int { return len(voters)/2 + 1 }

func countCaughtUp(quorum cluster.QuorumState, voters []cluster.Voter) int {
	n := 0
	for _, v := range voters {
		if quorum.CaughtUp(v) {
			n++
		}
	}
	return n
}
