package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// JoinGroup adds a classic member to a group or updates it. The reply waits until the other members have joined too.
func (s *Shard) JoinGroup(now Time, client Client, req *kmsg.JoinGroupRequest, reply Reply[kmsg.JoinGroupResponse]) {
	g := s.begin(now, client, req.Group)
	session := time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	var code *kerr.Error
	switch {
	case req.Group == "" || len(req.Group) > MaxIDBytes:
		code = kerr.InvalidGroupID
	case session < s.env.timing.MinSessionTimeout || session > s.env.timing.MaxSessionTimeout:
		code = kerr.InvalidSessionTimeout
	case len(req.MemberID) > MaxIDBytes || len(valueOf(req.InstanceID)) > MaxIDBytes:
		code = kerr.InvalidRequest
	case s.env.busy():
		code = kerr.CoordinatorNotAvailable
	case !g.exists && req.MemberID != "":
		code = kerr.UnknownMemberID
	default:
		code = g.protocol.join(g, newJoinRequest(client, req, reply))
	}
	if code != nil {
		respond(s.env, 0, reply, joinError(req.MemberID, code))
	}
	s.groups.settle(g)
}

// SyncGroup stores the leader's assignment, and replies to each member with its part once that is committed.
func (s *Shard) SyncGroup(now Time, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) {
	s.env.now = now
	g := s.groups.find(req.Group)
	code := checkMemberGroup(g)
	switch {
	case req.Version >= 5 && (req.ProtocolType == nil || req.Protocol == nil):
		code = kerr.InconsistentGroupProtocol
	case code == nil:
		code = g.protocol.sync(g, req, reply)
	}
	if code != nil {
		reject(s.env, reply, code)
	}
}

// Heartbeat extends the session of a classic member. The result reveals no assignment, so it never waits for a write,
// and stable groups keep consuming while the partition cannot commit.
func (s *Shard) Heartbeat(now Time, client Client, req *kmsg.HeartbeatRequest) *kerr.Error {
	g := s.begin(now, client, req.Group)
	if code := checkMemberGroup(g); code != nil {
		return code
	}
	return g.protocol.heartbeat(g, client, req)
}

// checkMemberGroup validates the group that a classic member names.
func checkMemberGroup(g *group) *kerr.Error {
	switch {
	case g.id == "":
		return kerr.InvalidGroupID
	case !g.exists:
		return kerr.UnknownMemberID
	}
	return nil
}

// LeaveGroup removes members. An administrator can also remove members that use the consumer protocol this way.
func (s *Shard) LeaveGroup(now Time, req *kmsg.LeaveGroupRequest, reply Reply[kmsg.LeaveGroupResponse]) {
	s.env.now = now
	if req.Group == "" {
		reject(s.env, reply, kerr.InvalidGroupID)
		return
	}
	leaving := req.Members
	if req.Version < 3 {
		leaving = []kmsg.LeaveGroupRequestMember{{MemberID: req.MemberID}}
	}
	g := s.groups.find(req.Group)
	resp, changed := kmsg.NewPtrLeaveGroupResponse(), false
	for _, member := range leaving {
		code := g.protocol.leave(g, member.MemberID, member.InstanceID)
		changed = changed || code == nil
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{
			MemberID: member.MemberID, InstanceID: member.InstanceID, ErrorCode: errorCode(code),
		})
	}
	if req.Version < 3 {
		resp.ErrorCode = resp.Members[0].ErrorCode
	}
	if !changed {
		respond(s.env, 0, reply, resp)
		return
	}
	g.protocol.membersLeft(g)
	respond(s.env, g.written, reply, resp)
	g.settle()
}

// ConsumerGroupHeartbeat joins, updates, reconciles or removes a member that uses the consumer protocol (KIP-848).
func (s *Shard) ConsumerGroupHeartbeat(
	now Time, client Client, req *kmsg.ConsumerGroupHeartbeatRequest, reply Reply[kmsg.ConsumerGroupHeartbeatResponse],
) {
	g := s.begin(now, client, req.Group)
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	rejected := validateHeartbeat(req)
	switch {
	case rejected != nil:
	case req.MemberEpoch == joinEpoch:
		rejected = joinConsumer(g, client, req, resp)
	default:
		rejected = continueConsumer(g, client, req, resp)
	}
	if rejected != nil {
		respond(s.env, 0, reply, &kmsg.ConsumerGroupHeartbeatResponse{
			ErrorCode: rejected.code.Code, ErrorMessage: &rejected.message,
		})
	} else {
		respond(s.env, g.written, reply, resp)
	}
	s.groups.settle(g)
}

// DeleteGroup deletes an empty group and its offsets.
func (s *Shard) DeleteGroup(now Time, id string, reply Reply[kmsg.DeleteGroupsResponseGroup]) {
	s.env.now = now
	switch g := s.groups.byID[id]; {
	case g == nil:
		reject(s.env, reply, kerr.GroupIDNotFound)
	case !g.protocol.empty():
		reject(s.env, reply, kerr.NonEmptyGroup)
	case s.env.busy():
		reject(s.env, reply, kerr.CoordinatorNotAvailable)
	default:
		s.groups.remove(g)
		respond(s.env, g.written, reply, &kmsg.DeleteGroupsResponseGroup{Group: id})
		g.settle()
	}
}
