package raft

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Role is the state of a node. An observer is Unattached or a Follower; Node.IsVoter distinguishes it from a voter.
type Role int8

// The states of KRaft (KIP-595, KIP-996).
const (
	// Unattached does not know the leader of its epoch. It may have voted in that epoch.
	Unattached Role = iota
	// Prospective requests pre-votes, without increasing its epoch.
	Prospective
	// Candidate has voted for itself in a new epoch, and requests votes.
	Candidate
	// Leader appends records, serves fetches and advances the high watermark.
	Leader
	// Follower fetches from the leader of its epoch.
	Follower
	// Resigned was the leader of its epoch, and waits for the next one.
	Resigned
)

var roleNames = [...]string{"Unattached", "Prospective", "Candidate", "Leader", "Follower", "Resigned"}

func (r Role) String() string {
	if int(r) < len(roleNames) {
		return roleNames[r]
	}
	return fmt.Sprintf("Role(%d)", int8(r))
}

// start restores the role that the saved vote implies (KIP-595, "Leader election and voter states").
func (n *Node) start() {
	n.started = true
	n.timers.restartElection()
	if s, ok := n.log.LatestSnapshot(); ok {
		n.log.raiseHighWatermark(s.End) // A snapshot contains only committed records.
	}
	if last := n.log.lastEpoch(); last > n.state.Epoch {
		n.transition(Unattached, newEpoch(last))
	}

	switch saved := n.state.VoteState; {
	case saved.Leader == n.cfg.Self.ID:
		// SingleLeader: a crash may have lost records that followers have fetched. Leading the same epoch again would
		// write different records with the same offset and epoch (KAFKA-10661).
		n.becomeResigned(saved.Epoch, nil)
	case saved.Voted == n.cfg.Self && !saved.hasLeader() && n.isVoter():
		n.becomeCandidate(saved.Epoch)
	case saved.hasLeader():
		if _, ok := n.Voters().Find(saved.Leader); ok {
			n.becomeFollower(saved.Epoch, saved.Leader, nil)
		}
	}
	soleVoter := n.isVoter() && len(n.Voters()) == 1
	if soleVoter && n.state.role != Leader && n.state.role != Candidate {
		n.becomeProspective()
	}
}

// transition is the only function that changes the role or the vote. It discards the old role's state and requests; the
// caller creates the new role's.
func (n *Node) transition(role Role, vote VoteState) {
	old := n.state.VoteState
	if vote.Epoch < old.Epoch { // MonotonicEpoch
		n.fatal("epoch would go back to %d", vote.Epoch)
		return
	}
	if vote.Epoch > old.Epoch {
		n.timers.leaderlessEpochs++
	}
	if vote.Epoch != old.Epoch || vote.Leader != old.Leader {
		n.setLeaderEndpoints(nil)
	}
	n.state.role = role
	n.state.VoteState = vote
	if vote != old {
		saved := vote
		n.out.SaveVote = &saved // VoteDurable: the caller saves it before it sends any message of this step.
	}

	n.fetcher.reset()
	if n.leader != nil {
		n.leader.close() // Its rejections name the new leader, so this follows the change of state.
	}
	n.election = nil
	n.leader = nil
	n.follower = nil
	n.resigned = nil
}

// becomeUnattached enters a higher epoch whose leader is unknown. The running timeout carries over. Otherwise, a
// candidate that cannot win could delay every other election by repeatedly increasing the epoch.
func (n *Node) becomeUnattached(epoch ident.Epoch) {
	switch n.state.role {
	case Follower:
		n.timers.election = n.timers.fetch
	case Leader:
		n.timers.restartElection()
	}
	n.transition(Unattached, newEpoch(epoch))
}

// becomeProspective starts a pre-vote. The epoch and the vote do not change, so nothing is saved (Undisturbed).
func (n *Node) becomeProspective() {
	n.transition(Prospective, n.state.VoteState)
	n.startElection()
}

// becomeCandidate votes for itself in a new epoch, or resumes its candidacy after a restart.
func (n *Node) becomeCandidate(epoch ident.Epoch) {
	n.transition(Candidate, VoteState{Epoch: epoch, Leader: ident.NoNode, Voted: n.cfg.Self})
	n.startElection()
}

func (n *Node) startElection() {
	n.timers.restartElection()
	n.election = newElection(n.localReplica)
	n.countVotes() // A sole voter has already won.
}

// countVotes makes the transition that the votes so far allow. A Candidate that has lost waits for its election timeout,
// which serves as its backoff (KAFKA-18345).
func (n *Node) countVotes() {
	switch e := n.election; {
	case e.preVote && e.won():
		n.becomeCandidate(n.state.Epoch + 1)
	case e.preVote && e.lost():
		n.abandonPreVote()
	case e.won():
		n.becomeLeader(e.grantingVoters())
	}
}

// abandonPreVote returns to the leader of the epoch, which the other voters may still reach, or else to Unattached.
func (n *Node) abandonPreVote() {
	if n.state.hasLeader() && n.state.Leader != n.cfg.Self.ID {
		n.becomeFollower(n.state.Epoch, n.state.Leader, nil)
		return
	}
	n.transition(Unattached, n.state.VoteState)
	n.timers.restartElection()
}

func (n *Node) becomeLeader(granting []ReplicaKey) {
	n.transition(Leader, n.state.withLeader(n.state.Epoch, n.cfg.Self.ID))
	n.setLeaderEndpoints(n.cfg.Endpoints)
	n.leader = newLeader(n.localReplica)
	n.leader.startEpoch(granting)
}

// becomeFollower follows a leader. Empty endpoints leave the known ones unchanged.
func (n *Node) becomeFollower(epoch ident.Epoch, leader ident.NodeID, endpoints []Endpoint) {
	n.transition(Follower, n.state.withLeader(epoch, leader))
	if len(endpoints) > 0 {
		n.state.leaderEndpoints = endpoints
	}
	n.follower = newFollower(n.localReplica, n.fetcher, n.installer)
	n.timers.restartFetch()
}

// resign ends this node's leadership.
func (n *Node) resign() { n.becomeResigned(n.state.Epoch, n.leader.preferredSuccessors()) }

func (n *Node) becomeResigned(epoch ident.Epoch, successors []ReplicaKey) {
	n.transition(Resigned, n.state.withLeader(epoch, n.cfg.Self.ID))
	n.resigned = newResigned(n.localReplica, successors)
	n.timers.restartElection()
}

// learn applies what a message reports about the leadership: a higher epoch, the leader of the current epoch, or that
// leader's new endpoints. It reports whether it made a transition.
func (n *Node) learn(info LeaderInfo) (transitioned bool) {
	switch {
	case info.Epoch > n.state.Epoch:
		n.enterEpoch(info)
		return true
	case info.Epoch < n.state.Epoch || info.Leader < 0 || info.Leader == n.cfg.Self.ID:
		return false
	case n.state.acceptsLeader(info.Leader):
		n.becomeFollower(info.Epoch, info.Leader, info.Endpoints)
		return true
	}
	if n.state.follows(info.Leader, info.Epoch) && len(info.Endpoints) > 0 && !slices.Equal(n.state.leaderEndpoints, info.Endpoints) {
		n.setLeaderEndpoints(info.Endpoints)
	}
	return false
}

// enterEpoch moves to a higher epoch that another node has reported.
func (n *Node) enterEpoch(info LeaderInfo) {
	switch {
	case info.Leader == n.cfg.Self.ID:
		// SingleLeader: this node led an epoch that it does not remember, so its quorum-state file is out of date.
		n.becomeResigned(info.Epoch, nil)
	case info.Leader < 0:
		n.becomeUnattached(info.Epoch)
	default:
		n.becomeFollower(info.Epoch, info.Leader, info.Endpoints)
	}
}

// setLeaderEndpoints replaces the leader's advertised endpoints, and forgets where the fetcher reached it instead.
func (n *Node) setLeaderEndpoints(endpoints []Endpoint) {
	n.state.leaderEndpoints = endpoints
	n.fetcher.targets.detour = nil
}
