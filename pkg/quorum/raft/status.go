package raft

import "github.com/highwater-io/highwater/pkg/ident"

// Role returns the current role.
func (n *Node) Role() Role { return n.state.role }

// Epoch returns the current epoch.
func (n *Node) Epoch() ident.Epoch { return n.state.Epoch }

// Vote returns the current vote state, which is the latest Effects.SaveVote.
func (n *Node) Vote() VoteState { return n.state.VoteState }

// HighWatermark returns the end of the records that this node knows to be committed, or ident.UnknownOffset.
func (n *Node) HighWatermark() ident.Offset { return n.log.highWatermark }

// LastEpoch returns the epoch of the last record in the log or its snapshot, and 0 if there is none.
func (n *Node) LastEpoch() ident.Epoch { return n.log.lastEpoch() }

// Voters returns the current voter set, which may be uncommitted.
func (n *Node) Voters() VoterSet { return n.voters.current() }

// VotersBelow returns the voter set for a snapshot that ends at the given offset.
func (n *Node) VotersBelow(end ident.Offset) VotersAt { return n.voters.below(end) }

// IsVoter reports whether this replica is in the current voter set.
func (n *Node) IsVoter() bool { return n.isVoter() }

// Endpoints returns where to reach a node. For the leader, that is where it last responded, or else what it advertises.
// For another voter, it is the entry in the voter set.
func (n *Node) Endpoints(id ident.NodeID) []Endpoint { return n.fetcher.targets.endpoints(id) }

// Leadership returns the current epoch, and its leader if this node is that leader or follows it.
func (n *Node) Leadership() Leadership {
	l := Leadership{Leader: ident.NoNode, Epoch: n.state.Epoch}
	if n.leader != nil || n.follower != nil {
		l.Leader = n.state.Leader
		l.Endpoints = n.Endpoints(l.Leader)
	}
	return l
}

// LiveLeader returns this node if it leads, its leader if that responded within the fetch timeout, and otherwise
// ident.NoNode. Unlike Leadership, it does not report a leader that is only remembered.
func (n *Node) LiveLeader() ident.NodeID {
	if n.leader != nil || n.follower != nil && n.follower.hasFetched {
		return n.state.Leader
	}
	return ident.NoNode
}

// CaughtUp reports whether this node leads, or fetches successfully and has reached the leader's last high watermark.
func (n *Node) CaughtUp() bool {
	if n.follower == nil {
		return n.leader != nil
	}
	target := n.fetcher.leaderHighWatermark
	return n.follower.hasFetched && n.fetcher.err == nil && target >= 0 && n.log.highWatermark >= target
}

// FetchError returns why the last fetch failed, or nil if a fetch has succeeded or the role has changed since.
func (n *Node) FetchError() error { return n.fetcher.err }

// Install returns the progress of the current or previous snapshot install.
func (n *Node) Install() Install { return n.installer.status }

// Description is the leader's view of the quorum, for DescribeQuorum.
type Description struct {
	Leader        ident.NodeID
	Epoch         ident.Epoch
	HighWatermark ident.Offset
	Voters        []ReplicaState
	// Observers have fetched within Config.ObserverTimeout.
	Observers []ReplicaState
}

// ReplicaState is the leader's view of one replica. Only fetches from a prefix of the leader's log count.
type ReplicaState struct {
	Key ReplicaKey
	// LogEndOffset is the offset of the last fetch, or ident.UnknownOffset.
	LogEndOffset ident.Offset
	// Fetched is true if the replica has fetched in this epoch, most recently at LastFetch.
	Fetched   bool
	LastFetch ident.Instant
	// CaughtUp is true if it has had the leader's whole log in this epoch, most recently at LastCaughtUp.
	CaughtUp     bool
	LastCaughtUp ident.Instant
}

// Describe returns the state of the quorum. If this node does not lead, it returns false with only the leader and epoch.
func (n *Node) Describe(now ident.Instant) (Description, bool) {
	d := Description{Leader: n.leaderInfo().Leader, Epoch: n.state.Epoch, HighWatermark: ident.UnknownOffset}
	if n.leader == nil {
		return d, false
	}
	d.HighWatermark = n.leader.advertisedHighWatermark()
	d.Observers = n.leader.progress.observers(now, n.Voters())
	for _, v := range n.Voters() {
		if v.Key == n.cfg.Self {
			d.Voters = append(d.Voters, ReplicaState{
				Key: v.Key, LogEndOffset: n.log.EndOffset(), Fetched: true, LastFetch: now, CaughtUp: true, LastCaughtUp: now,
			})
		} else if p := n.leader.progress.find(v.Key); p != nil {
			d.Voters = append(d.Voters, p.ReplicaState)
		}
	}
	return d, true
}
