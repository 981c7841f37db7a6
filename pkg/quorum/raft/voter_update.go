package raft

import "github.com/highwater-io/highwater/pkg/ident"

// voterUpdate is the part of a follower that sends UpdateRaftVoter (KIP-853). It repeats the request until the voter set
// in its own log has its configured endpoints, so it does not depend on the response.
type voterUpdate struct {
	*localReplica
	// correlation identifies the request in flight, which is abandoned at timeout. It is noRequest if there is none.
	correlation uint64
	timeout     ident.Instant
	retryAt     ident.Instant
}

func (u *voterUpdate) deadline() ident.Instant {
	switch {
	case !u.hasMoved():
		return ident.Never
	case u.correlation != noRequest:
		return u.timeout
	}
	return u.retryAt
}

// poll sends the request when it is due. Before the first fetch from the leader, the local voter set may be out of date.
func (u *voterUpdate) poll(hasFetched bool) {
	if u.timers.now < u.deadline() {
		return
	}
	u.retryAt = u.timers.now.Add(3 * u.cfg.FetchTimeout)
	if u.correlation != noRequest || !hasFetched {
		u.correlation = noRequest
		return
	}
	u.timeout = u.timers.now.Add(u.cfg.RequestTimeout)
	u.correlation = u.out.send(u.state.Leader, nil, &UpdateVoterRequest{
		ClusterID: u.cfg.ClusterID,
		Epoch:     u.state.Epoch,
		Voter:     Voter{Key: u.cfg.Self, Endpoints: u.cfg.Endpoints},
	})
}

// handleResponse returns the leader and epoch that the response to the request in flight reports, if any.
func (u *voterUpdate) handleResponse(r Response) *LeaderInfo {
	if r.Correlation != u.correlation {
		return nil
	}
	u.correlation = noRequest
	if m, ok := r.Msg.(*ChangeVotersResponse); ok && r.Err == nil {
		return &m.Current
	}
	return nil
}
