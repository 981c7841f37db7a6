package raft

import (
	"fmt"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// KRaftVersion is the level of the kraft.version feature. At level 1, the voter set is stored in the log (KIP-853).
const KRaftVersion = 1

// voterChanger is the part of a leader that serves AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter (KIP-853).
//
// A change is one control record with the whole new voter set. Each node uses that set as soon as the record is in its
// log, so for a while, some nodes count the old set and others the new one. That is safe if the sets differ by 1 voter,
// because every majority of one then overlaps every majority of the other. With 2 changes in progress, the majorities
// could be disjoint and elect 2 leaders. This is the reason for VoterChangeAlone.
//
// An addition has 3 stages: probe the new voter's kraft.version, append, and commit. Other changes skip the probe.
type voterChanger struct {
	*localReplica
	progress *progressTracker
	// pending is the change in progress, or nil.
	pending *voterChange
}

type voterChange struct {
	// token identifies the request. It gets 1 response: at the commit, at the append with ackOnAppend, or at deadline.
	token       uint64
	responded   bool
	ackOnAppend bool
	deadline    ident.Instant
	// probe is set while the leader waits for the new voter's kraft.version.
	probe *voterProbe
	// offset is that of the control record, or ident.UnknownOffset until it is appended.
	offset ident.Offset
}

type voterProbe struct {
	voter       Voter
	correlation uint64
	// deadline is one request timeout away, because a lost probe blocks every other change.
	deadline ident.Instant
}

// busy reports whether a change is in progress, including one that an earlier leader appended.
func (c *voterChanger) busy() bool {
	return c.pending != nil || !c.voters.committed(c.log.highWatermark)
}

// admit reports whether a change may start. If not, it rejects the request.
func (c *voterChanger) admit(token uint64) bool {
	switch {
	case !c.voters.inLog():
		c.rejectVoterChange(token, UnsupportedVersion, "the voters are not in the log (kraft.version 0)")
	case c.busy(): // VoterChangeAlone
		c.rejectVoterChange(token, RequestTimedOut, "another voter change is not committed yet; try again")
	default:
		return true
	}
	return false
}

// add starts to promote an observer to a voter.
func (c *voterChanger) add(token uint64, m *AddVoterRequest) {
	key := m.Voter.Key
	switch existing, duplicate := c.voters.current().Find(key.ID); {
	case key.ID < 0 || key.DirectoryID.IsZero() || len(m.Voter.Endpoints) == 0:
		c.rejectVoterChange(token, InvalidRequest, "a new voter needs an id, a directory id and endpoints")
	case !c.sharesListener(m.Voter):
		c.rejectVoterChange(token, InvalidRequest, "a new voter needs an endpoint named %s", c.cfg.Endpoints[0].Name)
	case duplicate:
		c.rejectVoterChange(token, DuplicateVoter, "node %d is a voter already, as %s", key.ID, existing.Key)
	case !c.caughtUp(key):
		c.rejectVoterChange(token, RequestTimedOut, "%s", c.lagMessage(key))
	default:
		c.begin(token, m.Timeout)
		c.pending.ackOnAppend = m.AckAppended
		c.pending.probe = &voterProbe{
			voter:       m.Voter,
			correlation: c.out.send(key.ID, m.Voter.Endpoints, &KRaftVersionsRequest{}),
			deadline:    c.timers.now.Add(c.cfg.RequestTimeout),
		}
	}
}

// sharesListener reports whether a voter has the listener that this node uses for the quorum.
func (c *voterChanger) sharesListener(v Voter) bool {
	own := c.cfg.Endpoints
	return len(own) == 0 || slices.ContainsFunc(v.Endpoints, func(e Endpoint) bool { return e.Name == own[0].Name })
}

// caughtUp keeps NewVoterCaughtUp. A new voter can enlarge the majority, so commits might have to wait for it.
func (c *voterChanger) caughtUp(k ReplicaKey) bool {
	p := c.progress.find(k)
	return p != nil && p.CaughtUp && c.timers.now <= p.LastCaughtUp.Add(c.cfg.VoterLagMax)
}

func (c *voterChanger) lagMessage(k ReplicaKey) string {
	return fmt.Sprintf("replica %s has not been caught up with the metadata log within the last %v; try again when it is", k, c.cfg.VoterLagMax)
}

func (c *voterChanger) awaitsProbe(correlation uint64) bool {
	return c.pending != nil && c.pending.probe != nil && c.pending.probe.correlation == correlation
}

// handleProbeResponse appends the addition if the new voter supports the quorum's kraft.version and is still caught up.
func (c *voterChanger) handleProbeResponse(r Response) {
	voter := c.pending.probe.voter
	c.pending.probe = nil
	switch versions, ok := r.Msg.(*KRaftVersionsResponse); {
	case r.Err != nil:
		c.abort(RequestTimedOut, fmt.Sprintf("the new voter %s is unreachable: %v; try again when it responds", voter.Key, r.Err))
	case !ok:
		c.fatal("unexpected response %T to the probe of a new voter", r.Msg)
	case versions.Code != None:
		c.abort(RequestTimedOut, fmt.Sprintf("the new voter %s responded to ApiVersions with error %d", voter.Key, versions.Code))
	case versions.Min > KRaftVersion || versions.Max < KRaftVersion:
		c.abort(InvalidRequest, fmt.Sprintf("the new voter %s supports kraft.version %d to %d, but the quorum uses %d", voter.Key, versions.Min, versions.Max, KRaftVersion))
	case !c.caughtUp(voter.Key):
		c.abort(RequestTimedOut, c.lagMessage(voter.Key))
	default:
		c.appendVoters(append(c.voters.current().without(voter.Key), voter))
	}
}

// remove removes a voter. A leader may remove itself; see leader.isRemoved.
func (c *voterChanger) remove(token uint64, m *RemoveVoterRequest) {
	switch voters := c.voters.current(); {
	case m.Voter.ID < 0 || m.Voter.DirectoryID.IsZero():
		c.rejectVoterChange(token, InvalidRequest, "removing a voter needs its id and its directory id")
	case !voters.Has(m.Voter):
		c.rejectVoterChange(token, VoterNotFound, "%s is not a voter", m.Voter)
	case len(voters) == 1:
		c.rejectVoterChange(token, InvalidRequest, "%s is the last voter", m.Voter)
	default:
		c.begin(token, 0)
		c.appendVoters(voters.without(m.Voter))
	}
}

// update records a voter's new endpoints.
func (c *voterChanger) update(token uint64, m *UpdateVoterRequest) {
	voters := c.voters.current()
	switch existing, ok := voters.Find(m.Voter.Key.ID); {
	case !ok || existing.Key != m.Voter.Key:
		c.rejectVoterChange(token, VoterNotFound, "%s is not a voter", m.Voter.Key)
	case len(m.Voter.Endpoints) == 0:
		c.rejectVoterChange(token, InvalidRequest, "a voter needs endpoints")
	case slices.Equal(existing.Endpoints, m.Voter.Endpoints):
		c.out.reply(token, &ChangeVotersResponse{Current: c.leaderInfo()})
	default:
		c.begin(token, 0)
		c.appendVoters(append(voters.without(m.Voter.Key), m.Voter))
	}
}

// updateOwnEndpoints is update for the leader itself. Without it, observers could not find a sole voter that has moved.
func (c *voterChanger) updateOwnEndpoints() {
	if c.busy() || !c.voters.inLog() || !c.hasMoved() {
		return
	}
	c.pending = &voterChange{responded: true, offset: ident.UnknownOffset} // No request waits for it.
	self := Voter{Key: c.cfg.Self, Endpoints: c.cfg.Endpoints}
	c.appendVoters(append(c.voters.current().without(self.Key), self))
}

// begin starts a change. A timeout of 0 selects Config.ChangeVotersTimeout, which is also the maximum.
func (c *voterChanger) begin(token uint64, timeout time.Duration) {
	if timeout <= 0 || timeout > c.cfg.ChangeVotersTimeout {
		timeout = c.cfg.ChangeVotersTimeout
	}
	c.pending = &voterChange{token: token, offset: ident.UnknownOffset, deadline: c.timers.now.Add(timeout)}
}

// appendVoters appends the pending change's control record.
func (c *voterChanger) appendVoters(voters []Voter) {
	set, err := NewVoterSet(voters...)
	if err != nil {
		c.abort(InvalidRequest, err.Error())
		return
	}
	c.out.AppendVoters = &VotersChange{Epoch: c.state.Epoch, Voters: set}
}

// appended records the offset of the pending change, if it is among the appended voter sets.
func (c *voterChanger) appended(voters []VotersAt) {
	if c.pending == nil || c.pending.offset >= 0 || len(voters) == 0 {
		return
	}
	c.pending.offset = voters[len(voters)-1].Offset
	if c.pending.ackOnAppend {
		c.respond(None, "")
	}
}

func (c *voterChanger) completeIfCommitted() {
	if c.pending != nil && c.pending.offset >= 0 && c.pending.offset < c.log.highWatermark {
		c.respond(None, "")
		c.pending = nil
	}
}

// abort fails the pending change, if there is one. A record that is already appended may still be committed.
func (c *voterChanger) abort(code Code, message string) {
	if c.pending != nil {
		c.respond(code, message)
		c.pending = nil
	}
}

func (c *voterChanger) respond(code Code, message string) {
	if !c.pending.responded {
		c.pending.responded = true
		c.out.reply(c.pending.token, &ChangeVotersResponse{Code: code, Message: message, Current: c.leaderInfo()})
	}
}

func (c *voterChanger) deadline() ident.Instant {
	switch {
	case c.pending == nil || c.pending.responded:
		return ident.Never
	case c.pending.probe != nil:
		return min(c.pending.deadline, c.pending.probe.deadline)
	}
	return c.pending.deadline
}

// expire responds to a request that has timed out. An appended change cannot be withdrawn, so it remains pending.
func (c *voterChanger) expire() {
	switch {
	case c.timers.now < c.deadline():
	case c.pending.probe != nil:
		c.abort(RequestTimedOut, fmt.Sprintf("the new voter %s timed out; try again when it responds", c.pending.probe.voter.Key))
	default:
		c.respond(RequestTimedOut, "the voter change was appended, but not committed before the timeout")
	}
}
