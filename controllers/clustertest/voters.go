package clustertest

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/controllers/cluster"
)

// admin serves the requests for the Raft layer, which the controller does not decide.
type admin struct {
	cluster.Admin
	*Cluster
}

func (a admin) Quorum(context.Context) (cluster.QuorumState, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cluster.QuorumState{
		Leader: a.quorum.Leader, Voters: slices.Clone(a.quorum.Voters), Observers: slices.Clone(a.quorum.Observers),
		HighWatermark: int64(a.offset) + 1,
	}, nil
}

func (a admin) AddVoter(_ context.Context, voter cluster.Voter, address string) error {
	if err := a.call(fmt.Sprintf("add voter %d %s at %s", voter.ID, voter.DirectoryID, address)); err != nil {
		return err
	}
	a.mu.Lock()
	i := slices.IndexFunc(a.quorum.Observers, func(o cluster.ReplicaState) bool { return o.Voter == voter })
	switch {
	case a.held != nil:
		defer a.mu.Unlock()
		return a.held
	case slices.ContainsFunc(a.quorum.Voters, func(v cluster.ReplicaState) bool { return v.ID == voter.ID }):
		defer a.mu.Unlock()
		return &cluster.RefusedError{Code: kerr.DuplicateVoter}
	case i < 0:
		defer a.mu.Unlock()
		return kerr.RequestTimedOut
	}
	a.quorum.Voters = append(slices.Clone(a.quorum.Voters), a.quorum.Observers[i])
	slices.SortFunc(a.quorum.Voters, func(x, y cluster.ReplicaState) int { return int(x.ID - y.ID) })
	a.quorum.Observers = slices.Delete(slices.Clone(a.quorum.Observers), i, i+1)
	a.commitVoters()
	a.mu.Unlock()
	a.tell(nil, false)
	return nil
}

func (a admin) RemoveVoter(_ context.Context, voter cluster.Voter) error {
	if err := a.call(fmt.Sprintf("remove voter %d %s", voter.ID, voter.DirectoryID)); err != nil {
		return err
	}
	a.mu.Lock()
	i := slices.IndexFunc(a.quorum.Voters, func(v cluster.ReplicaState) bool { return v.Voter == voter })
	if i >= 0 {
		a.quorum.Observers = append(slices.Clone(a.quorum.Observers), a.quorum.Voters[i])
		a.quorum.Voters = slices.Delete(slices.Clone(a.quorum.Voters), i, i+1)
		if a.quorum.Leader == voter.ID && len(a.quorum.Voters) > 0 {
			a.quorum.Leader = a.quorum.Voters[0].ID
			a.state.Leader, a.state.Epoch = a.quorum.Leader, a.state.Epoch+1
		}
		a.commitVoters()
	}
	a.mu.Unlock()
	a.tell(nil, false)
	return nil
}
