package raft

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// localReplica is the state that a node has in every role. The role types embed it. They read state and voters, which
// only Node changes, and they have no reference to Node, so they cannot make a transition.
type localReplica struct {
	cfg    *Config
	state  quorumState
	log    replicatedLog
	voters voterHistory
	timers timers
	out    outbox
}

func (r *localReplica) isVoter() bool { return r.voters.current().Has(r.cfg.Self) }

// isOtherCluster reports whether a request names a cluster other than this node's. The id is optional.
func (r *localReplica) isOtherCluster(clusterID string) bool {
	return clusterID != "" && clusterID != r.cfg.ClusterID
}

// hasMoved reports whether the voter set lists this node at other endpoints than its configuration does.
func (r *localReplica) hasMoved() bool {
	v, ok := r.voters.current().Find(r.cfg.Self.ID)
	return ok && v.Key == r.cfg.Self && len(r.cfg.Endpoints) > 0 && !slices.Equal(v.Endpoints, r.cfg.Endpoints)
}

// advertisedEndpoints returns a node's endpoints from the voter set, unless it is the leader and has reported its own.
func (r *localReplica) advertisedEndpoints(id ident.NodeID) []Endpoint {
	if id == r.state.Leader && len(r.state.leaderEndpoints) > 0 {
		return r.state.leaderEndpoints
	}
	v, _ := r.voters.current().Find(id)
	return v.Endpoints
}

// leaderInfo returns the leader and epoch for a response. A resigned leader names no leader, so that no node follows it.
func (r *localReplica) leaderInfo() LeaderInfo {
	info := LeaderInfo{Leader: r.state.Leader, Epoch: r.state.Epoch}
	if r.state.role == Resigned {
		info.Leader = ident.NoNode
	}
	if info.Leader >= 0 {
		info.Endpoints = r.advertisedEndpoints(info.Leader)
	}
	return info
}

func (r *localReplica) rejectFetch(token uint64, code Code) {
	r.out.reply(token, &FetchResponse{
		Code:           code,
		Current:        r.leaderInfo(),
		HighWatermark:  ident.UnknownOffset,
		LogStartOffset: r.log.StartOffset(),
	})
}

func (r *localReplica) fetchSnapshotResponse(m *FetchSnapshotRequest, code Code) *FetchSnapshotResponse {
	return &FetchSnapshotResponse{Code: code, Current: r.leaderInfo(), Snapshot: m.Snapshot, Position: m.Position}
}

func (r *localReplica) rejectVoterChange(token uint64, code Code, format string, args ...any) {
	r.out.reply(token, &ChangeVotersResponse{Code: code, Message: fmt.Sprintf(format, args...), Current: r.leaderInfo()})
}

// fatal reports a broken invariant, which stops the node. The first report of a step is kept.
func (r *localReplica) fatal(format string, args ...any) {
	if r.out.Fatal == nil {
		prefix := fmt.Sprintf("node %s, epoch %d, %s: ", r.cfg.Self, r.state.Epoch, r.state.role)
		r.out.Fatal = &InvariantError{prefix + fmt.Sprintf(format, args...)}
	}
}

// noRequest is the correlation id that no request has.
const noRequest uint64 = 0

// outbox collects the effects of a step, and numbers the requests.
type outbox struct {
	// Effects is nil outside Node.Step.
	*Effects
	lastCorrelation uint64
}

func (o *outbox) reply(token uint64, m Message) {
	o.Replies = append(o.Replies, Reply{Token: token, Msg: m})
}

// send queues a request. With nil endpoints, the caller looks them up with Node.Endpoints.
func (o *outbox) send(to ident.NodeID, endpoints []Endpoint, m Message) (correlation uint64) {
	o.lastCorrelation++
	o.Sends = append(o.Sends, Send{To: to, Correlation: o.lastCorrelation, Msg: m, Endpoints: endpoints})
	return o.lastCorrelation
}
