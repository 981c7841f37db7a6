package kafkaapi

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

// LogBounds queries the leaders of a group's partitions, as coordinator.LogBounds does.
type LogBounds func(req *wire.Request, g group.Summary) func(topic string, index int32) (start int64, tail nodeapi.Tail, known bool)

type (
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// describeShareGroupOffsets blocks its connection while it waits for the leaders. It works while share groups are
// disabled, because they keep their positions, which a Mirror of this cluster must copy.
func (h *shareGroupHandler) describeShareGroupOffsets(req *wire.Request) {
	body := req.Body.(*kmsg.DescribeShareGroupOffsetsRequest)
	ids := make([]string, len(body.Groups))
	for i, g := range body.Groups {
		ids[i] = g.GroupID
	}
	if !reserveDescriptions(h.groups, req, ids) {
		return
	}
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	positions := make([]map[namedPartition]group.SharePosition, len(ids))
	var started group.Summary
	for i, asked := range body.Groups {
		var stored []group.SharePosition
		result := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: asked.GroupID}
		if code := withGroup(h.groups, req, wire.OpDescribe, asked.GroupID, func(s *group.Shard, _ group.Time) {
			stored = s.SharePositions(asked.GroupID)
		}); code != nil {
			result.ErrorCode, result.ErrorMessage = codeAndMessage(code)
		} else {
			result.Topics = h.selectShareOffsets(req, asked.Topics, stored)
			if brokerconfig.ShareGroup(h.image(), asked.GroupID).ReadCommitted {
				nodeapi.SetReadCommitted(&result)
			}
		}
		resp.Groups, positions[i] = append(resp.Groups, result), map[namedPartition]group.SharePosition{}
		for _, p := range stored {
			if positions[i][namedPartition{p.Topic.Name, p.Partition}] = p; p.Start >= 0 && req.Version >= 1 && len(result.Topics) > 0 {
				started.Positions = append(started.Positions, group.Position{Topic: p.Topic.Name, Partition: p.Partition})
			}
		}
	}
	boundsOf, image := h.logBounds(req, started), h.image()
	for i, g := range resp.Groups {
		// The reservation covers each archive once, but a request can repeat a partition for 4 bytes.
		described := map[namedPartition]bool{}
		for _, t := range g.Topics {
			for j := range t.Partitions {
				result := &t.Partitions[j]
				id := namedPartition{t.Topic, result.Partition}
				p, stored := positions[i][id]
				if !stored || result.ErrorCode != 0 {
					continue
				}
				start, tail, known := boundsOf(t.Topic, p.Partition)
				if !described[id] {
					described[id] = true
					p.Archive.From(ident.Offset(start)).Describe(result)
				}
				if p.Start < 0 {
					continue
				}
				_, epoch, _ := leaderOf(image, ident.TopicPartition{Topic: p.Topic.ID, Index: p.Partition})
				result.StartOffset, result.LeaderEpoch = int64(p.Start), int32(epoch)
				if known {
					end := tail.End(nodeapi.Cursor{Offset: result.StartOffset, Uncommitted: !nodeapi.IsReadCommitted(&g)})
					result.Lag = p.Unfinished(ident.Offset(start), ident.Offset(end))
				}
			}
		}
	}
	req.Reply(resp)
}

type namedPartition struct {
	topic string
	index int32
}

// selectShareOffsets returns an entry without offsets for each requested partition, or else for each stored one that the
// client may see.
func (h *shareGroupHandler) selectShareOffsets(
	req *wire.Request, asked []kmsg.DescribeShareGroupOffsetsRequestGroupTopic, stored []group.SharePosition,
) (topics []shareOffsetsTopic) {
	if asked == nil {
		for _, p := range stored {
			if n := len(asked); n > 0 && asked[n-1].Topic == p.Topic.Name {
				asked[n-1].Partitions = append(asked[n-1].Partitions, p.Partition)
			} else if maySeeTopic(req, p.Topic.Name) {
				asked = append(asked, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{
					Topic: p.Topic.Name, Partitions: []int32{p.Partition},
				})
			}
		}
	}
	for _, t := range asked {
		result, entry := shareOffsetsTopic{Topic: t.Topic}, shareOffsetsPartition{StartOffset: -1, Lag: -1}
		if !mayUseTopic(req, wire.OpDescribe, t.Topic) {
			entry.ErrorCode = kerr.TopicAuthorizationFailed.Code
		} else if topic, exists := h.image().Topic(t.Topic); exists {
			result.TopicID = topic.ID
		}
		for _, entry.Partition = range t.Partitions {
			result.Partitions = append(result.Partitions, entry)
		}
		topics = append(topics, result)
	}
	return topics
}

func (h *shareGroupHandler) alterShareGroupOffsets(req *wire.Request) {
	body := req.Body.(*kmsg.AlterShareGroupOffsetsRequest)
	if records, redriven := share.ParseRedriven(body); redriven {
		h.removeRedriven(req, body.GroupID, records)
		return
	}
	var denied []kmsg.AlterShareGroupOffsetsResponseTopic
	body.Topics = slices.DeleteFunc(body.Topics, func(t kmsg.AlterShareGroupOffsetsRequestTopic) bool {
		if mayUseTopic(req, wire.OpRead, t.Topic) {
			return false
		}
		result := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result.Partitions = append(result.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: kerr.TopicAuthorizationFailed.Code,
			})
		}
		denied = append(denied, result)
		return true
	})
	fail := func(err error) {
		resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
		resp.ErrorCode, resp.ErrorMessage = codeAndMessage(err)
		req.Reply(resp)
	}
	if err := h.withShareGroup(req, wire.OpRead, body.GroupID, func(s *group.Shard, now group.Time) {
		s.AlterShareOffsets(now, groupClient(req), body, func(resp *kmsg.AlterShareGroupOffsetsResponse, code *kerr.Error) {
			if code != nil {
				fail(code)
				return
			}
			resp.Topics = append(resp.Topics, denied...)
			req.Reply(resp)
		})
	}); err != nil {
		fail(err)
	}
}

// removeRedriven needs the same ACLs as accepting the records.
func (h *shareGroupHandler) removeRedriven(req *wire.Request, id string, records []share.Archived) {
	var err error
	denied := func(r share.Archived) bool {
		topic, exists := h.image().TopicByID(r.Topic)
		return !exists || !mayUseTopic(req, wire.OpRead, topic.Name)
	}
	switch {
	case len(records) > share.MaxRedriven:
		err = fmt.Errorf("%w: remove at most %d archived records at a time", kerr.InvalidRequest, share.MaxRedriven)
	case slices.ContainsFunc(records, denied):
		err = kerr.TopicAuthorizationFailed
	default:
		err = h.withShareGroup(req, wire.OpRead, id, func(s *group.Shard, now group.Time) {
			s.RemoveRedriven(now, id, records, replyOr(req, func(code int16) *kmsg.AlterShareGroupOffsetsResponse {
				return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: code}
			}))
		})
	}
	if err != nil {
		resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
		resp.ErrorCode, resp.ErrorMessage = codeAndMessage(err)
		req.Reply(resp)
	}
}

func (h *shareGroupHandler) deleteShareGroupOffsets(req *wire.Request) {
	body := req.Body.(*kmsg.DeleteShareGroupOffsetsRequest)
	var denied []kmsg.DeleteShareGroupOffsetsResponseTopic
	body.Topics = slices.DeleteFunc(body.Topics, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) bool {
		if mayUseTopic(req, wire.OpRead, t.Topic) {
			return false
		}
		denied = append(denied,
			kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code})
		return true
	})
	fail := func(err error) {
		resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
		resp.ErrorCode, resp.ErrorMessage = codeAndMessage(err)
		req.Reply(resp)
	}
	if err := h.withShareGroup(req, wire.OpDelete, body.GroupID, func(s *group.Shard, now group.Time) {
		s.DeleteShareOffsets(now, body, func(resp *kmsg.DeleteShareGroupOffsetsResponse, code *kerr.Error) {
			if code != nil {
				fail(code)
				return
			}
			resp.Topics = append(resp.Topics, denied...)
			req.Reply(resp)
		})
	}); err != nil {
		fail(err)
	}
}
