package kafkaapi

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// shareGroupHandler is the coordinator's side of share groups (KIP-932): their membership, offsets and stored state.
type shareGroupHandler struct {
	image     func() *metadata.Image
	groups    Groups
	logBounds LogBounds
}

var errSharesDisabled = fmt.Errorf("%w: share groups are not enabled; set spec.queues.enabled of the ReplicaSet, "+
	"or the feature %s to %d", kerr.UnsupportedVersion, share.Feature, share.Level)

// withShareGroup is withGroup for a cluster that has share groups.
func (h *shareGroupHandler) withShareGroup(req *wire.Request, op wire.Operation, id string, f func(*group.Shard, group.Time)) error {
	switch {
	case !req.Authorize(op, groupResource(id)):
		return kerr.GroupAuthorizationFailed
	case !share.Enabled(h.image()):
		return errSharesDisabled
	}
	if code := h.groups.Do(id, f); code != nil {
		return code
	}
	return nil
}

func (h *shareGroupHandler) shareGroupHeartbeat(req *wire.Request) {
	body := req.Body.(*kmsg.ShareGroupHeartbeatRequest)
	reply := replyOr(req, func(code int16) *kmsg.ShareGroupHeartbeatResponse {
		return &kmsg.ShareGroupHeartbeatResponse{ErrorCode: code}
	})
	denied := func(topic string) bool { return !mayUseTopic(req, wire.OpDescribe, topic) }
	if req.Permits(wire.OpRead, groupResource(body.GroupID)) && slices.ContainsFunc(body.SubscribedTopicNames, denied) {
		reply(nil, kerr.TopicAuthorizationFailed)
		return
	}
	if err := h.withShareGroup(req, wire.OpRead, body.GroupID, func(s *group.Shard, now group.Time) {
		s.ShareGroupHeartbeat(now, groupClient(req), body, reply)
	}); err != nil {
		resp := kmsg.NewPtrShareGroupHeartbeatResponse()
		resp.ErrorCode, resp.ErrorMessage = codeAndMessage(err)
		req.Reply(resp)
	}
}

func (h *shareGroupHandler) shareGroupDescribe(req *wire.Request) {
	body := req.Body.(*kmsg.ShareGroupDescribeRequest)
	if !reserveDescriptions(h.groups, req, body.GroupIDs) {
		return
	}
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	for _, id := range body.GroupIDs {
		var d kmsg.ShareGroupDescribeResponseGroup
		err := h.withShareGroup(req, wire.OpDescribe, id, func(s *group.Shard, _ group.Time) { d = s.DescribeShareGroup(id) })
		for _, m := range d.Members {
			for _, t := range m.Assignment.TopicPartitions {
				if err == nil && !mayUseTopic(req, wire.OpDescribe, t.Topic) {
					err = kerr.TopicAuthorizationFailed
				}
			}
		}
		if err != nil {
			d = kmsg.NewShareGroupDescribeResponseGroup()
			d.GroupID = id
			d.ErrorCode, d.ErrorMessage = codeAndMessage(err)
		}
		if body.IncludeAuthorizedOperations && d.ErrorCode == 0 {
			d.AuthorizedOperations = groupOperations(req, id)
		}
		resp.Groups = append(resp.Groups, d)
	}
	req.Reply(resp)
}
