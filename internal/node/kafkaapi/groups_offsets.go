package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// The first versions that address topics by id instead of by name (KIP-848, KIP-1319).
const (
	offsetsByIDVersion    = 10
	txnOffsetsByIDVersion = 6
)

// rejectedTopic is a topic of a request that does not reach the coordinator.
type rejectedTopic[T any] struct {
	topic T
	code  *kerr.Error
}

// splitTopics separates the topics of a request that pass a check from the others.
func splitTopics[T any](topics []T, check func(*T) *kerr.Error) (passed []T, rejected []rejectedTopic[T]) {
	passed = topics[:0] // stays null if it was
	for i := range topics {
		if code := check(&topics[i]); code != nil {
			rejected = append(rejected, rejectedTopic[T]{topics[i], code})
		} else {
			passed = append(passed, topics[i])
		}
	}
	return passed, rejected
}

func authorizeTopic(req *wire.Request, op wire.Operation, name string) *kerr.Error {
	if !mayUseTopic(req, op, name) {
		return kerr.TopicAuthorizationFailed
	}
	return nil
}

// admitTopic is authorizeTopic for a topic that may be addressed by its id. It then sets the name.
func admitTopic(req *wire.Request, op wire.Operation, image *metadata.Image, byID bool, name *string, id ident.UUID) *kerr.Error {
	if byID {
		topic, exists := image.TopicByID(id)
		if !exists {
			return kerr.UnknownTopicID
		}
		*name = topic.Name
	}
	return authorizeTopic(req, op, *name)
}

func (h *groupHandler) offsetCommit(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetCommitRequest)
	var rejected []rejectedTopic[kmsg.OffsetCommitRequestTopic]
	body.Topics, rejected = splitTopics(body.Topics, func(t *kmsg.OffsetCommitRequestTopic) *kerr.Error {
		return admitTopic(req, wire.OpRead, h.image(), body.Version >= offsetsByIDVersion, &t.Topic, t.TopicID)
	})
	reply := func(resp *kmsg.OffsetCommitResponse, code *kerr.Error) {
		if code != nil {
			resp = &kmsg.OffsetCommitResponse{}
			for _, t := range body.Topics {
				resp.Topics = append(resp.Topics, failedCommit(t, code))
			}
		}
		for _, r := range rejected {
			if code == kerr.GroupAuthorizationFailed {
				r.code = code
			}
			resp.Topics = append(resp.Topics, failedCommit(r.topic, r.code))
		}
		req.Reply(resp)
	}
	if code := withGroup(h.groups, req, wire.OpRead, body.Group, func(s *group.Shard, now group.Time) { s.OffsetCommitFrom(now, groupClient(req), body, reply) }); code != nil {
		reply(nil, code)
	}
}

func failedCommit(t kmsg.OffsetCommitRequestTopic, code *kerr.Error) kmsg.OffsetCommitResponseTopic {
	topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
	for _, p := range t.Partitions {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitResponseTopicPartition{
			Partition: p.Partition, ErrorCode: code.Code,
		})
	}
	return topic
}

func (h *groupHandler) offsetDelete(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetDeleteRequest)
	var rejected []rejectedTopic[kmsg.OffsetDeleteRequestTopic]
	body.Topics, rejected = splitTopics(body.Topics, func(t *kmsg.OffsetDeleteRequestTopic) *kerr.Error {
		return authorizeTopic(req, wire.OpRead, t.Topic)
	})
	reply := func(resp *kmsg.OffsetDeleteResponse, code *kerr.Error) {
		if code != nil {
			req.Reply(&kmsg.OffsetDeleteResponse{ErrorCode: code.Code})
			return
		}
		for _, r := range rejected {
			topic := kmsg.OffsetDeleteResponseTopic{Topic: r.topic.Topic}
			for _, p := range r.topic.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetDeleteResponseTopicPartition{
					Partition: p.Partition, ErrorCode: r.code.Code,
				})
			}
			resp.Topics = append(resp.Topics, topic)
		}
		req.Reply(resp)
	}
	if code := withGroup(h.groups, req, wire.OpDelete, body.Group, func(s *group.Shard, now group.Time) { s.OffsetDelete(now, body, reply) }); code != nil {
		reply(nil, code)
	}
}

// offsetFetch serves every version in the form of version 8, which names any number of groups (KIP-709).
func (h *groupHandler) offsetFetch(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetFetchRequest)
	groups := body.Groups
	if body.Version < 8 {
		groups = []kmsg.OffsetFetchRequestGroup{singleGroup(body)}
	}
	var bytes int64
	rejected := make([][]rejectedTopic[kmsg.OffsetFetchRequestGroupTopic], len(groups))
	admit := func(t *kmsg.OffsetFetchRequestGroupTopic) *kerr.Error {
		return admitTopic(req, wire.OpDescribe, h.image(), body.Version >= offsetsByIDVersion, &t.Topic, t.TopicID)
	}
	for i := range groups {
		groups[i].Topics, rejected[i] = splitTopics(groups[i].Topics, admit)
		bytes += groupBytes(h.groups, req, groups[i].Group, func(s *group.Shard) int64 { return s.OffsetFetchBytes(&groups[i]) })
	}
	if !reserveForState(req, bytes) {
		return
	}
	resp := &kmsg.OffsetFetchResponse{Groups: make([]kmsg.OffsetFetchResponseGroup, len(groups))}
	done := countdown(len(groups)+1, func() {
		if body.Version < 8 {
			flattenOffsets(resp, body)
		}
		req.Reply(resp)
	})
	for i := range groups {
		h.fetchGroupOffsets(req, &groups[i], rejected[i], &resp.Groups[i], done)
	}
	done()
}

func (h *groupHandler) fetchGroupOffsets(
	req *wire.Request, asked *kmsg.OffsetFetchRequestGroup, rejected []rejectedTopic[kmsg.OffsetFetchRequestGroupTopic],
	result *kmsg.OffsetFetchResponseGroup, done func(),
) {
	reply := func(fetched *kmsg.OffsetFetchResponseGroup, code *kerr.Error) {
		defer done()
		if result.Group = asked.Group; code != nil {
			result.ErrorCode = code.Code
			return
		}
		result.Topics = slices.DeleteFunc(fetched.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
			deleted := req.Version >= offsetsByIDVersion && t.TopicID == [16]byte{} // the response could not identify it
			return deleted || !maySeeTopic(req, t.Topic)
		})
		for _, r := range rejected {
			result.Topics = append(result.Topics, unfetched(r.topic, r.code.Code))
		}
	}
	fetch := (*group.Shard).OffsetFetch
	if req.Body.(*kmsg.OffsetFetchRequest).RequireStable {
		fetch = (*group.Shard).StableOffsetFetch
	}
	if code := withGroup(h.groups, req, wire.OpDescribe, asked.Group, func(s *group.Shard, now group.Time) { fetch(s, now, asked, reply) }); code != nil {
		reply(nil, code)
	}
}

func unfetched(t kmsg.OffsetFetchRequestGroupTopic, code int16) kmsg.OffsetFetchResponseGroupTopic {
	topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
	for _, p := range t.Partitions {
		topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: code})
	}
	return topic
}

func singleGroup(body *kmsg.OffsetFetchRequest) kmsg.OffsetFetchRequestGroup {
	g := kmsg.OffsetFetchRequestGroup{Group: body.Group, MemberEpoch: -1}
	if body.Topics != nil || body.Version < 2 { // null selects all topics
		g.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range body.Topics {
		g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	return g
}

// flattenOffsets moves the only group's result to the fields of versions 1 to 7.
func flattenOffsets(resp *kmsg.OffsetFetchResponse, body *kmsg.OffsetFetchRequest) {
	g := resp.Groups[0]
	if resp.ErrorCode = g.ErrorCode; g.ErrorCode != 0 && body.Version < 2 { // it has no top-level error
		for _, t := range singleGroup(body).Topics {
			g.Topics = append(g.Topics, unfetched(t, g.ErrorCode))
		}
	}
	for _, t := range g.Topics {
		topic := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, topic)
	}
}
