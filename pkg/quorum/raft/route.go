package raft

import "github.com/highwater-io/highwater/pkg/ident"

// handleRequest passes a request to the role that serves it. Every rejection names the leader and epoch that this node
// knows, which is how the sender finds the leader.
func (n *Node) handleRequest(r Request) {
	switch m := r.Msg.(type) {
	case *VoteRequest:
		code, granted := n.handleVote(m)
		n.out.reply(r.Token, &VoteResponse{Code: code, Granted: granted, Current: n.leaderInfo()})
	case *BeginQuorumEpochRequest:
		code := n.handleBeginQuorumEpoch(m)
		n.out.reply(r.Token, &BeginQuorumEpochResponse{Code: code, Current: n.leaderInfo()})
	case *EndQuorumEpochRequest:
		code := n.handleEndQuorumEpoch(m)
		n.out.reply(r.Token, &EndQuorumEpochResponse{Code: code, Current: n.leaderInfo()})
	case *FetchRequest:
		if code := n.checkLeads(m.ClusterID, m.Epoch); code != None {
			n.rejectFetch(r.Token, code)
			return
		}
		n.leader.handleFetch(r.Token, m)
	case *FetchSnapshotRequest:
		if code := n.checkLeads(m.ClusterID, m.Epoch); code != None {
			n.out.reply(r.Token, n.fetchSnapshotResponse(m, code))
			return
		}
		n.leader.handleFetchSnapshot(r.Token, m)
	case *AddVoterRequest:
		if n.admitVoterChange(r.Token, m.ClusterID) {
			n.leader.changes.add(r.Token, m)
		}
	case *RemoveVoterRequest:
		if n.admitVoterChange(r.Token, m.ClusterID) {
			n.leader.changes.remove(r.Token, m)
		}
	case *UpdateVoterRequest:
		if code := n.state.checkEpoch(m.Epoch); n.leader != nil && code != None {
			n.rejectVoterChange(r.Token, code, "the epoch is %d", n.state.Epoch)
		} else if n.admitVoterChange(r.Token, m.ClusterID) {
			n.leader.changes.update(r.Token, m)
		}
	case *KRaftVersionsRequest:
		n.out.reply(r.Token, &KRaftVersionsResponse{Max: KRaftVersion})
	default:
		n.fatal("unexpected request %T", r.Msg)
	}
}

// checkLeads returns None if this node leads the given cluster in the given epoch.
func (n *Node) checkLeads(clusterID string, epoch ident.Epoch) Code {
	switch {
	case n.isOtherCluster(clusterID):
		return InconsistentClusterID
	case n.leader == nil:
		return NotLeaderOrFollower
	}
	return n.state.checkEpoch(epoch)
}

// admitVoterChange reports whether this node may change the voter set now. If not, it rejects the request.
func (n *Node) admitVoterChange(token uint64, clusterID string) bool {
	switch {
	case n.isOtherCluster(clusterID):
		n.rejectVoterChange(token, InconsistentClusterID, "this is not cluster %s", clusterID)
	case n.leader == nil:
		n.rejectVoterChange(token, NotLeaderOrFollower, "this node does not lead the quorum")
	case !n.leader.epochCommitted:
		// VoterChangeAlone: until then, an earlier leader's change that this log lacks could still be committed.
		n.rejectVoterChange(token, RequestTimedOut, "the leader of epoch %d has not committed anything yet; try again", n.state.Epoch)
	default:
		return n.leader.changes.admit(token)
	}
	return false
}

// handleResponse passes a response to the part that sent the request. A transition discards all requests in flight, so
// a response from before it matches none and is ignored.
func (n *Node) handleResponse(r Response) {
	if r.Correlation == noRequest {
		return
	}
	if sent, ok := n.fetcher.window.complete(r.Correlation); ok {
		n.handleFetchResponse(sent, r)
		return
	}
	switch n.state.role {
	case Prospective, Candidate:
		if request := n.election.requests.complete(r.Correlation); request != nil {
			n.handleVoteResponse(request, r)
		}
	case Leader:
		n.learnFrom(n.leader.handleResponse(r))
	case Follower:
		n.learnFrom(n.follower.update.handleResponse(r))
	case Resigned:
		n.learnFrom(n.resigned.handleResponse(r))
	}
}

// learnFrom applies the leader and epoch of a response, if it had any.
func (n *Node) learnFrom(info *LeaderInfo) {
	if info != nil {
		n.learn(*info)
	}
}

// handleFetchResponse handles the response to a Fetch or FetchSnapshot. It learns the responder's leader and epoch first.
// The data is used only if the node then follows the responder, in the epoch in which it sent the request (LogMatching).
func (n *Node) handleFetchResponse(sent sentFetch, r Response) {
	if r.Err != nil {
		n.fetcher.requestFailed(sent, r)
		return
	}
	switch m := r.Msg.(type) {
	case *FetchResponse:
		n.fetcher.size.grow(sent, n.timers.now, len(m.Records))
		transitioned := n.learn(m.Current)
		switch {
		case m.Code != None:
			n.fetcher.rejected(sent, m, transitioned)
		case n.state.follows(sent.to, sent.epoch):
			n.follower.handleFetchResponse(sent, m)
		default:
			n.fetcher.backOff()
		}
	case *FetchSnapshotResponse:
		n.fetcher.size.grow(sent, n.timers.now, len(m.Bytes))
		n.learn(m.Current)
		n.installer.abortIfLeaderChanged()
		if n.state.follows(sent.to, sent.epoch) {
			n.follower.handleSnapshotChunk(sent, m)
		} else {
			n.fetcher.backOff()
		}
	default:
		n.fatal("unexpected response %T to a fetch", r.Msg)
	}
}
