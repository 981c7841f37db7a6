package raft

import "slices"

// election is the state of a Prospective or a Candidate: one round of pre-votes or votes.
//
// Both rounds send the same Vote request. A pre-vote (KIP-996) only asks whether the voter would grant its vote, and
// carries the sender's current epoch. A voter that was isolated therefore returns with its old epoch, and the leader
// keeps leading (Undisturbed).
type election struct {
	*localReplica
	preVote  bool
	requests broadcast
	// granted and rejected are the other voters that have decided. The node's own vote is implied.
	granted, rejected []ReplicaKey
}

func newElection(local *localReplica) *election {
	e := &election{localReplica: local, preVote: local.state.role == Prospective}
	e.requests = newBroadcast(local, e.voteRequest)
	return e
}

func (e *election) voteRequest(voter ReplicaKey) Message {
	return &VoteRequest{
		ClusterID: e.cfg.ClusterID,
		Voter:     voter,
		Candidate: e.cfg.Self,
		Epoch:     e.state.Epoch,
		LastEpoch: e.log.lastEpoch(),
		EndOffset: e.log.EndOffset(),
		PreVote:   e.preVote,
	}
}

// record counts a voter's decision. The voter gets no further request, so it is counted once.
func (e *election) record(request *voterRequest, granted bool) {
	request.done = true
	if granted {
		e.granted = append(e.granted, request.voter)
	} else {
		e.rejected = append(e.rejected, request.voter)
	}
}

func (e *election) won() bool { return 1+len(e.granted) >= e.voters.current().Majority() }

// lost reports whether too few voters remain for a majority.
func (e *election) lost() bool {
	voters := e.voters.current()
	return len(voters)-len(e.rejected) < voters.Majority()
}

// grantingVoters returns this node, and then the voters that voted for it in the order of their ids.
func (e *election) grantingVoters() []ReplicaKey {
	slices.SortFunc(e.granted, ReplicaKey.Compare)
	return append([]ReplicaKey{e.cfg.Self}, e.granted...)
}
