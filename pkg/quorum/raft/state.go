package raft

import "github.com/highwater-io/highwater/pkg/ident"

// VoteState is the election state that must survive a restart. It is the content of Kafka's quorum-state file.
type VoteState struct {
	Epoch ident.Epoch
	// Leader is the leader of Epoch, or ident.NoNode if it is unknown.
	Leader ident.NodeID
	// Voted is the candidate for which this node voted in Epoch, or NoReplica.
	Voted ReplicaKey
}

// NoVote returns the state of a node that has never been in an epoch.
func NoVote() VoteState { return newEpoch(0) }

func newEpoch(epoch ident.Epoch) VoteState {
	return VoteState{Epoch: epoch, Leader: ident.NoNode, Voted: NoReplica}
}

func (v VoteState) hasLeader() bool { return v.Leader >= 0 }

// withLeader returns the state after learning the leader of an epoch. Within an epoch, the vote is kept (VoteOnce).
func (v VoteState) withLeader(epoch ident.Epoch, leader ident.NodeID) VoteState {
	if epoch != v.Epoch {
		v = newEpoch(epoch)
	}
	v.Leader = leader
	return v
}

// quorumState is a node's role and vote, like Kafka's class of the same name. Only Node changes it.
type quorumState struct {
	role Role
	VoteState
	// leaderEndpoints are those that the leader advertises. They are empty until a message reports them.
	leaderEndpoints []Endpoint
}

// checkEpoch returns the error for a request from an epoch other than the current one.
func (s *quorumState) checkEpoch(epoch ident.Epoch) Code {
	switch {
	case epoch < s.Epoch:
		return FencedLeaderEpoch
	case epoch > s.Epoch:
		return UnknownLeaderEpoch
	}
	return None
}

func (s *quorumState) follows(leader ident.NodeID, epoch ident.Epoch) bool {
	return s.role == Follower && s.Leader == leader && s.Epoch == epoch
}

// acceptsLeader reports whether to follow a node that another node names as the leader of the current epoch. A
// Prospective that knows the leader has just lost contact with it, so a second-hand report does not end its pre-vote.
func (s *quorumState) acceptsLeader(leader ident.NodeID) bool {
	switch s.role {
	case Unattached, Candidate:
		return !s.hasLeader() || s.Leader == leader
	case Prospective:
		return !s.hasLeader()
	}
	return false
}
