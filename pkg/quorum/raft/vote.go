package raft

import (
	"errors"

	"github.com/highwater-io/highwater/pkg/ident"
)

// This file handles the 3 requests of an election: Vote, BeginQuorumEpoch and EndQuorumEpoch. They can arrive in any role
// and cause a transition, so their handlers belong to Node.

// handleVote decides a vote or a pre-vote.
func (n *Node) handleVote(m *VoteRequest) (code Code, granted bool) {
	switch {
	case n.isOtherCluster(m.ClusterID):
		return InconsistentClusterID, false
	case m.Candidate.ID < 0 || m.Candidate.ID == n.cfg.Self.ID || m.EndOffset < 0 || m.LastEpoch < 0:
		return InvalidRequest, false
	case m.LastEpoch > m.Epoch, m.LastEpoch == m.Epoch && !m.PreVote: // An epoch has no records before its election.
		return InvalidRequest, false
	case m.Epoch < n.state.Epoch:
		return FencedLeaderEpoch, false
	}
	if m.Epoch > n.state.Epoch {
		n.becomeUnattached(m.Epoch)
	}
	if !m.Voter.addresses(n.cfg.Self) {
		return InvalidVoterKey, false
	}

	// LeaderCompleteness: a majority has each committed record, and any majority of votes includes one of its members.
	upToDate := !n.log.isAheadOf(m.EndOffset, m.LastEpoch)
	if m.PreVote {
		return None, upToDate && !n.hasWorkingLeader()
	}
	return None, n.grantVote(m.Candidate, upToDate)
}

// hasWorkingLeader reports whether this node leads, or has reason to believe that its leader does. It then rejects
// pre-votes, which keeps Undisturbed (KIP-996).
func (n *Node) hasWorkingLeader() bool {
	return n.leader != nil || n.follower != nil && n.follower.hasFetched && !n.follower.leaderGone
}

// grantVote keeps VoteOnce. Any 2 majorities share a voter, so it also keeps SingleLeader.
func (n *Node) grantVote(candidate ReplicaKey, upToDate bool) bool {
	switch {
	case n.state.role != Unattached && n.state.role != Prospective:
		return false
	case n.state.Voted == candidate: // The candidate is retrying.
		return true
	case n.state.Voted != NoReplica:
		return false
	case n.state.hasLeader() || !upToDate:
		return false
	}
	n.transition(Unattached, VoteState{Epoch: n.state.Epoch, Leader: ident.NoNode, Voted: candidate})
	n.timers.restartElection()
	return true
}

// handleVoteResponse counts a vote. After an error, the election retries the request.
func (n *Node) handleVoteResponse(request *voterRequest, r Response) {
	if r.Err != nil {
		if n.election.preVote && errors.Is(r.Err, ErrUnsupportedVersion) {
			// A voter that does not support pre-vote must not block the election (KIP-996).
			n.election.record(request, true)
			n.countVotes()
		}
		return
	}
	m, ok := r.Msg.(*VoteResponse)
	if !ok {
		n.fatal("unexpected response %T to Vote", r.Msg)
		return
	}
	transitioned := n.learn(m.Current)
	if !transitioned && m.Code == None {
		n.election.record(request, m.Granted)
		n.countVotes()
	}
}

// handleBeginQuorumEpoch follows the sender. Like a fetch response, the request shows that the leader is alive.
func (n *Node) handleBeginQuorumEpoch(m *BeginQuorumEpochRequest) Code {
	if code := n.checkLeaderRequest(m.ClusterID, m.Leader, m.Epoch); code != None {
		return code
	}
	if !m.Voter.addresses(n.cfg.Self) {
		return InvalidVoterKey
	}
	if n.state.role == Prospective && m.Epoch == n.state.Epoch {
		n.becomeFollower(m.Epoch, m.Leader, m.Endpoints)
		return None
	}
	n.learn(LeaderInfo{Leader: m.Leader, Epoch: m.Epoch, Endpoints: m.Endpoints})
	if n.follower != nil {
		n.follower.leaderAnnounced()
	}
	return None
}

// handleEndQuorumEpoch starts the next election without waiting for the fetch timeout.
func (n *Node) handleEndQuorumEpoch(m *EndQuorumEpochRequest) Code {
	if code := n.checkLeaderRequest(m.ClusterID, m.Leader, m.Epoch); code != None {
		return code
	}
	n.learn(LeaderInfo{Leader: m.Leader, Epoch: m.Epoch})
	if n.follower != nil {
		n.follower.leaderResigned(m.Successors)
	}
	return None
}

// checkLeaderRequest validates a request whose sender claims to be the leader of an epoch.
func (n *Node) checkLeaderRequest(clusterID string, leader ident.NodeID, epoch ident.Epoch) Code {
	switch {
	case n.isOtherCluster(clusterID):
		return InconsistentClusterID
	case leader < 0 || leader == n.cfg.Self.ID:
		return InvalidRequest
	case epoch < n.state.Epoch:
		return FencedLeaderEpoch
	case epoch == n.state.Epoch && n.state.hasLeader() && n.state.Leader != leader: // SingleLeader
		return InvalidRequest
	}
	return None
}
