package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/share"
)

// The leaders of a share group's partitions send these two requests. They do not depend on the feature level, so that
// acknowledgements in flight are stored.

func (h *shareGroupHandler) readShareGroupState(req *wire.Request) {
	body := req.Body.(*kmsg.ReadShareGroupStateRequest)
	reply := replyOr(req, func(code int16) *kmsg.ReadShareGroupStateResponse {
		return rejectedShareRead(body, kerr.TypedErrorForCode(code)).(*kmsg.ReadShareGroupStateResponse)
	})
	if code := h.groups.Do(body.GroupID, func(s *group.Shard, now group.Time) { s.ReadShareStates(now, body, reply) }); code != nil {
		reply(nil, code)
	}
}

func (h *shareGroupHandler) writeShareGroupState(req *wire.Request) {
	body := req.Body.(*kmsg.WriteShareGroupStateRequest)
	reply := replyOr(req, func(code int16) *kmsg.WriteShareGroupStateResponse {
		return rejectedShareWrite(body, kerr.TypedErrorForCode(code)).(*kmsg.WriteShareGroupStateResponse)
	})
	if code := h.groups.Do(body.GroupID, func(s *group.Shard, now group.Time) { s.WriteShareStates(now, body, reply) }); code != nil {
		reply(nil, code)
	}
}

func rejectedShareReminder(_ *kmsg.InitializeShareGroupStateRequest, code *kerr.Error) kmsg.Response {
	return &kmsg.InitializeShareGroupStateResponse{Topics: []kmsg.InitializeShareGroupStateResponseTopic{{
		Partitions: []kmsg.InitializeShareGroupStateResponseTopicPartition{{ErrorCode: code.Code}},
	}}}
}

func rejectedShareRead(body *kmsg.ReadShareGroupStateRequest, code *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrReadShareGroupStateResponse()
	for _, t := range body.Topics {
		topic := kmsg.ReadShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, share.ReadResult{Partition: p.Partition, ErrorCode: code.Code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func rejectedShareWrite(body *kmsg.WriteShareGroupStateRequest, code *kerr.Error) kmsg.Response {
	resp := kmsg.NewPtrWriteShareGroupStateResponse()
	for _, t := range body.Topics {
		topic := kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions,
				kmsg.WriteShareGroupStateResponseTopicPartition{Partition: p.Partition, ErrorCode: code.Code})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}
