package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteGroup deletes an empty group and its offsets.
func (s *Shard) DeleteGroup(now Time, id string, reply Reply[kmsg.DeleteGroupsResponseGroup]) {
	s.now = now
	switch g := s.groups[id]; {
	case g == nil:
		reject(s, reply, kerr.GroupIDNotFound)
	case !g.empty():
		reject(s, reply, kerr.NonEmptyGroup)
	case s.busy():
		reject(s, reply, kerr.CoordinatorNotAvailable)
	default:
		s.remove(g)
		respond(s, g.written, reply, &kmsg.DeleteGroupsResponseGroup{Group: id})
		s.settle(g)
	}
}

// OffsetDelete deletes offsets of topics to which no member subscribes (KIP-496).
func (s *Shard) OffsetDelete(now Time, req *kmsg.OffsetDeleteRequest, reply Reply[kmsg.OffsetDeleteResponse]) {
	s.now = now
	switch g := s.groups[req.Group]; {
	case req.Group == "":
		reject(s, reply, kerr.InvalidGroupID)
	case g == nil:
		reject(s, reply, kerr.GroupIDNotFound)
	case !g.empty() && g.protocolType() != consumerProtocolType:
		reject(s, reply, kerr.NonEmptyGroup)
	case s.busy():
		reject(s, reply, kerr.CoordinatorNotAvailable)
	default:
		resp := s.deleteRequested(g, req.Topics)
		respond(s, g.offsetsWritten, reply, resp)
		s.settle(g)
	}
}

func (s *Shard) deleteRequested(g *group, topics []kmsg.OffsetDeleteRequestTopic) *kmsg.OffsetDeleteResponse {
	subscribed, known := g.subscribed(s.topics)
	resp := kmsg.NewPtrOffsetDeleteResponse()
	for _, t := range topics {
		topic, _ := s.topics.ByName(t.Topic)
		results := make([]kmsg.OffsetDeleteResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i].Partition = p.Partition
			switch {
			case p.Partition < 0 || p.Partition >= topic.Partitions:
				results[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
			case !known || subscribed[t.Topic]:
				results[i].ErrorCode = kerr.GroupSubscribedToTopic.Code
			default:
				s.eraseOffset(g, t.Topic, p.Partition)
				s.journal.Seal(s.now.Monotonic)
			}
		}
		resp.Topics = append(resp.Topics, kmsg.OffsetDeleteResponseTopic{Topic: t.Topic, Partitions: results})
	}
	return resp
}
