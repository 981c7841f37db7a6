package kafkaapi

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/wire"
)

// splitTopics separates the topics of a request on which the client may perform op from the others.
func splitTopics[T any](req *wire.Request, op wire.Operation, topics []T, name func(*T) string) (allowed, denied []T) {
	allowed = slices.DeleteFunc(topics, func(t T) bool {
		if mayUseTopic(req, op, name(&t)) {
			return false
		}
		denied = append(denied, t)
		return true
	})
	return allowed, denied
}

func (b *Broker) offsetCommit(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetCommitRequest)
	var denied []kmsg.OffsetCommitRequestTopic
	body.Topics, denied = splitTopics(req, wire.OpRead, body.Topics, func(t *kmsg.OffsetCommitRequestTopic) string { return t.Topic })
	reply := func(resp *kmsg.OffsetCommitResponse, code *kerr.Error) {
		deniedCode := kerr.TopicAuthorizationFailed
		if code == kerr.GroupAuthorizationFailed {
			deniedCode = code
		}
		if code != nil {
			resp = &kmsg.OffsetCommitResponse{Topics: failedCommits(body.Topics, code)}
		}
		resp.Topics = append(resp.Topics, failedCommits(denied, deniedCode)...)
		req.Reply(resp)
	}
	if code := b.withGroup(req, wire.OpRead, body.Group, func(s *group.Shard, now group.Time) { s.OffsetCommitFrom(now, groupClient(req), body, reply) }); code != nil {
		reply(nil, code)
	}
}

func failedCommits(topics []kmsg.OffsetCommitRequestTopic, code *kerr.Error) (failed []kmsg.OffsetCommitResponseTopic) {
	for _, t := range topics {
		topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code.Code})
		}
		failed = append(failed, topic)
	}
	return failed
}

func (b *Broker) offsetDelete(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetDeleteRequest)
	var denied []kmsg.OffsetDeleteRequestTopic
	body.Topics, denied = splitTopics(req, wire.OpRead, body.Topics, func(t *kmsg.OffsetDeleteRequestTopic) string { return t.Topic })
	reply := func(resp *kmsg.OffsetDeleteResponse, code *kerr.Error) {
		if code != nil {
			req.Reply(&kmsg.OffsetDeleteResponse{ErrorCode: code.Code})
			return
		}
		for _, t := range denied {
			topic := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.TopicAuthorizationFailed.Code})
			}
			resp.Topics = append(resp.Topics, topic)
		}
		req.Reply(resp)
	}
	if code := b.withGroup(req, wire.OpDelete, body.Group, func(s *group.Shard, now group.Time) { s.OffsetDelete(now, body, reply) }); code != nil {
		reply(nil, code)
	}
}

// offsetFetch serves every version in the form of version 8, which names any number of groups (KIP-709).
func (b *Broker) offsetFetch(req *wire.Request) {
	body := req.Body.(*kmsg.OffsetFetchRequest)
	groups := body.Groups
	if body.Version < 8 {
		groups = []kmsg.OffsetFetchRequestGroup{singleGroup(body)}
	}
	var bytes int64
	for i := range groups {
		bytes += b.groupBytes(req, groups[i].Group, func(s *group.Shard) int64 { return s.OffsetFetchBytes(&groups[i]) })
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
		b.fetchGroupOffsets(req, &groups[i], body.RequireStable, &resp.Groups[i], done)
	}
	done()
}

func (b *Broker) fetchGroupOffsets(req *wire.Request, asked *kmsg.OffsetFetchRequestGroup, stable bool, result *kmsg.OffsetFetchResponseGroup, done func()) {
	var denied []kmsg.OffsetFetchRequestGroupTopic
	asked.Topics, denied = splitTopics(req, wire.OpDescribe, asked.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) string { return t.Topic })
	reply := func(fetched *kmsg.OffsetFetchResponseGroup, code *kerr.Error) {
		defer done()
		if result.Group = asked.Group; code != nil {
			result.ErrorCode = code.Code
			return
		}
		result.Topics = slices.DeleteFunc(fetched.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return !maySeeTopic(req, t.Topic) })
		for _, t := range denied {
			result.Topics = append(result.Topics, unfetched(t.Topic, t.Partitions, kerr.TopicAuthorizationFailed.Code))
		}
	}
	fetch := (*group.Shard).OffsetFetch
	if stable {
		fetch = (*group.Shard).StableOffsetFetch
	}
	if code := b.withGroup(req, wire.OpDescribe, asked.Group, func(s *group.Shard, now group.Time) { fetch(s, now, asked, reply) }); code != nil {
		reply(nil, code)
	}
}

func unfetched(name string, partitions []int32, code int16) kmsg.OffsetFetchResponseGroupTopic {
	topic := kmsg.OffsetFetchResponseGroupTopic{Topic: name}
	for _, p := range partitions {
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
		for _, t := range body.Topics {
			g.Topics = append(g.Topics, unfetched(t.Topic, t.Partitions, g.ErrorCode))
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
