package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
)

// requestsCopy reports whether a fetch is that of a replica which repairs corrupt records. Only brokers send one.
func requestsCopy(req *wire.Request) bool {
	return req.Listener == wire.Internal && fetchstream.CopyRequested(&req.Body.(*kmsg.FetchRequest).UnknownTags)
}

// serveCopy responds to such a fetch, which has one partition, no session and no wait time. It blocks.
func (h *fetchHandler) serveCopy(req *wire.Request) {
	body := req.Body.(*kmsg.FetchRequest)
	if len(body.Topics) != 1 || len(body.Topics[0].Partitions) != 1 {
		req.Reply(rejectedFetch(body, kerr.InvalidRequest))
		return
	}
	asked := &body.Topics[0].Partitions[0]
	topic, known := h.replicas.Image().TopicByID(body.Topics[0].TopicID)
	if !known {
		req.Reply(rejectedFetch(body, kerr.UnknownTopicID))
		return
	}
	replica, code := h.replicas.Hosted(topic, asked.Partition)
	if code != nil {
		req.Reply(rejectedFetch(body, code))
		return
	}
	if _, err := req.ReserveResponse(2 * replicas.CopyBytes); err != nil {
		req.Fail(err)
		return
	}
	resp := kmsg.NewPtrFetchResponse()
	resp.Topics = []kmsg.FetchResponseTopic{{
		Topic: topic.Name, TopicID: topic.ID, Partitions: []kmsg.FetchResponseTopicPartition{replica.ServeCopy(req.Context(), asked)},
	}}
	req.Reply(resp)
}
