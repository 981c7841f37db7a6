package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
)

// JoinGroup and SyncGroup wait for other members for as long as the client chooses. The shard accounts for what it keeps
// of them, so their handlers release the request's memory.

func (h *groupHandler) joinGroup(req *wire.Request) {
	body := req.Body.(*kmsg.JoinGroupRequest)
	memberID := body.MemberID
	reply := replyOr(req, func(code int16) *kmsg.JoinGroupResponse {
		if code == kerr.GroupAuthorizationFailed.Code { // Kafka omits the member id here
			return &kmsg.JoinGroupResponse{ErrorCode: code, Generation: -1}
		}
		return &kmsg.JoinGroupResponse{ErrorCode: code, Generation: -1, MemberID: memberID}
	})
	if code := withGroup(h.groups, req, wire.OpRead, body.Group, func(s *group.Shard, now group.Time) { s.JoinGroup(now, groupClient(req), body, reply) }); code != nil {
		reply(nil, code)
	}
	req.ReleaseMemory()
}

func (h *groupHandler) syncGroup(req *wire.Request) {
	body := req.Body.(*kmsg.SyncGroupRequest)
	reply := replyOr(req, func(code int16) *kmsg.SyncGroupResponse { return &kmsg.SyncGroupResponse{ErrorCode: code} })
	code := withGroup(h.groups, req, wire.OpRead, body.Group, func(s *group.Shard, now group.Time) { s.SyncGroup(now, body, reply) })
	if code == kerr.CoordinatorLoadInProgress {
		code = kerr.RebalanceInProgress // clients do not expect the former here
	}
	if code != nil {
		reply(nil, code)
	}
	req.ReleaseMemory()
}

func (h *groupHandler) heartbeat(req *wire.Request) {
	body := req.Body.(*kmsg.HeartbeatRequest)
	var result *kerr.Error
	code := withGroup(h.groups, req, wire.OpRead, body.Group, func(s *group.Shard, now group.Time) { result = s.Heartbeat(now, groupClient(req), body) })
	if code != nil && code != kerr.CoordinatorLoadInProgress { // members get a new session once loading ends
		result = code
	}
	resp := kmsg.NewPtrHeartbeatResponse()
	if result != nil {
		resp.ErrorCode = result.Code
	}
	req.Reply(resp)
}

func (h *groupHandler) leaveGroup(req *wire.Request) {
	body := req.Body.(*kmsg.LeaveGroupRequest)
	reply := replyOr(req, func(code int16) *kmsg.LeaveGroupResponse { return &kmsg.LeaveGroupResponse{ErrorCode: code} })
	if code := withGroup(h.groups, req, wire.OpRead, body.Group, func(s *group.Shard, now group.Time) { s.LeaveGroup(now, body, reply) }); code != nil {
		reply(nil, code)
	}
}

func (h *groupHandler) consumerGroupHeartbeat(req *wire.Request) {
	body := req.Body.(*kmsg.ConsumerGroupHeartbeatRequest)
	reply := replyOr(req, func(code int16) *kmsg.ConsumerGroupHeartbeatResponse {
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: code}
	})
	var code *kerr.Error
	switch {
	case !req.Authorize(wire.OpRead, groupResource(body.Group)):
		code = kerr.GroupAuthorizationFailed
	case slices.ContainsFunc(body.SubscribedTopicNames, func(topic string) bool { return !mayUseTopic(req, wire.OpDescribe, topic) }):
		code = kerr.TopicAuthorizationFailed
	default:
		code = h.groups.Do(body.Group, func(s *group.Shard, now group.Time) { s.ConsumerGroupHeartbeat(now, groupClient(req), body, reply) })
	}
	if code != nil {
		reply(nil, code)
	}
}
