package group

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// memberGroup returns the group that a classic member names.
func (s *Shard) memberGroup(id string) (*group, *kerr.Error) {
	if id == "" {
		return nil, kerr.InvalidGroupID
	}
	if g := s.groups[id]; g != nil {
		return g, nil
	}
	return nil, kerr.UnknownMemberID
}

// current returns the sender of a request if it is a member of the current generation.
func (c *classicGroup) current(id string, instance *string, generation int32) (*classicMember, *kerr.Error) {
	m, code := c.identify(id, instance)
	if code == nil && generation != c.generation {
		return nil, kerr.IllegalGeneration
	}
	return m, code
}

// SyncGroup stores the leader's assignment, and replies to each member with its part once that is committed.
func (s *Shard) SyncGroup(now Time, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) {
	s.now = now
	g, code := s.memberGroup(req.Group)
	switch {
	case req.Version >= 5 && (req.ProtocolType == nil || req.Protocol == nil):
		code = kerr.InconsistentGroupProtocol
	case code != nil:
	case g.consumer != nil:
		code = s.syncConsumerGroup(g, req, reply)
	default:
		code = s.syncClassic(g, req, reply)
		s.settle(g)
	}
	if code != nil {
		reject(s, reply, code)
	}
}

// sameProtocol reports whether a SyncGroup request agrees with the group's protocol (KIP-559).
func sameProtocol(req *kmsg.SyncGroupRequest, protocolType, protocol string) bool {
	return (req.ProtocolType == nil || *req.ProtocolType == protocolType) && (req.Protocol == nil || *req.Protocol == protocol)
}

func syncResponse(protocolType, protocol string, assignment []byte) *kmsg.SyncGroupResponse {
	return &kmsg.SyncGroupResponse{ProtocolType: &protocolType, Protocol: &protocol, MemberAssignment: assignment}
}

func (s *Shard) syncClassic(g *group, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) *kerr.Error {
	c := g.classic
	m, code := c.current(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != nil:
		return code
	case !sameProtocol(req, c.protocolType, c.protocol):
		return kerr.InconsistentGroupProtocol
	case c.state == statePreparing:
		return kerr.RebalanceInProgress
	case c.state == stateCompleting && m.id == c.leader:
		if code := s.assignClassic(g, req.GroupAssignment); code != nil {
			s.rebalance(g)
			return code
		}
	}
	s.failMember(m, kerr.RebalanceInProgress) // the client has given up on an earlier request
	m.sync, m.mustSync = reply, false
	if c.state == stateStable {
		s.sendAssignment(g, m)
	}
	return nil
}

// assignClassic makes the group stable with the leader's assignment. A member that it omits receives an empty one.
func (s *Shard) assignClassic(g *group, list []kmsg.SyncGroupRequestGroupAssignment) *kerr.Error {
	c := g.classic
	assignments := make(map[string][]byte, len(c.members))
	for _, a := range list {
		assignments[a.MemberID] = a.MemberAssignment
	}
	var growth int64
	for id, m := range c.members {
		growth += int64(len(assignments[id]) - len(m.assignment))
	}
	if s.busy() {
		return kerr.CoordinatorNotAvailable
	}
	if !s.updateFits(g, growth) {
		return kerr.GroupMaxSizeReached
	}
	for id, m := range c.members {
		m.assignment = bytes.Clone(assignments[id])
	}
	s.setState(c, stateStable)
	s.storeClassic(g)
	s.observe(Rebalanced, g.id, "generation %d has %d members", c.generation, len(c.members))
	for _, m := range c.sorted() {
		if m.sync != nil {
			s.sendAssignment(g, m)
		}
	}
	return nil
}

func (s *Shard) sendAssignment(g *group, m *classicMember) {
	respond(s, g.written, m.sync, syncResponse(g.classic.protocolType, g.classic.protocol, m.assignment))
	m.sync = nil
	s.keepAlive(g, m)
}

// Heartbeat extends the session of a classic member. The result reveals no assignment, so it never waits for a write, and
// stable groups keep consuming while the partition cannot commit.
func (s *Shard) Heartbeat(now Time, client Client, req *kmsg.HeartbeatRequest) *kerr.Error {
	s.begin(now, client, req.Group)
	g, code := s.memberGroup(req.Group)
	if code != nil {
		return code
	}
	if g.consumer != nil {
		defer s.settle(g)
		return s.heartbeatToConsumerGroup(g, client, req)
	}
	m, code := g.classic.current(req.MemberID, req.InstanceID, req.Generation)
	if code != nil {
		return code
	}
	s.keepAlive(g, m)
	if g.classic.state == statePreparing {
		return kerr.RebalanceInProgress
	}
	return nil
}

// LeaveGroup removes members. An administrator can also remove members that use the consumer protocol this way.
func (s *Shard) LeaveGroup(now Time, req *kmsg.LeaveGroupRequest, reply Reply[kmsg.LeaveGroupResponse]) {
	s.now = now
	if req.Group == "" {
		reject(s, reply, kerr.InvalidGroupID)
		return
	}
	leaving := req.Members
	if req.Version < 3 {
		leaving = []kmsg.LeaveGroupRequestMember{{MemberID: req.MemberID}}
	}
	g := s.groups[req.Group]
	resp, changed := kmsg.NewPtrLeaveGroupResponse(), false
	for _, member := range leaving {
		code := s.leave(g, member.MemberID, member.InstanceID)
		changed = changed || code == nil
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{
			MemberID: member.MemberID, InstanceID: member.InstanceID, ErrorCode: errorCode(code),
		})
	}
	if req.Version < 3 {
		resp.ErrorCode = resp.Members[0].ErrorCode
	}
	if !changed {
		respond(s, 0, reply, resp)
		return
	}
	if g.consumer != nil {
		s.membersLeft(g)
	} else if !g.empty() {
		s.rebalance(g)
	}
	respond(s, g.written, reply, resp)
	s.settle(g)
}

// leave removes one member from a group that may be nil.
func (s *Shard) leave(g *group, id string, instance *string) *kerr.Error {
	if g == nil {
		return kerr.UnknownMemberID
	}
	if g.consumer != nil {
		m, code := g.consumer.identifyLeaving(id, instance)
		if code == nil {
			s.removeMember(g, m)
		}
		return code
	}
	if _, pending := g.classic.pending[id]; pending {
		delete(g.classic.pending, id)
		g.usage.stale = true
		return nil
	}
	m, code := g.classic.identifyLeaving(id, instance)
	if code == nil {
		s.evict(g, m)
	}
	return code
}
