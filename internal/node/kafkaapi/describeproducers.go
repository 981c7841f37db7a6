package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
)

const (
	// describedProducerBytes is the memory of one producer in a response: copied from the log, as a struct and encoded.
	describedProducerBytes = 160
	// spareProducers allows for producers that first write between the reservation and the response.
	spareProducers = 1024
)

// describeProducers handles DescribeProducers (KIP-664) on leaders and followers. Partitions that do not fit the response
// budget get POLICY_VIOLATION.
func (h *logHandler) describeProducers(req *wire.Request) {
	body := req.Body.(*kmsg.DescribeProducersRequest)
	image, wait := h.replicas.Image(), newLeaderWait(h.replicas, h.clock, maxLeaderWait)
	producers := int64(spareProducers)
	for _, t := range body.Topics {
		for _, index := range t.Partitions {
			if r, code := producersReplica(req, image, wait, t.Topic, index); code == nil {
				producers += int64(r.ProducerCount())
			}
		}
	}
	room, err := req.ReserveResponse(producers * describedProducerBytes)
	if err != nil {
		req.Fail(err)
		return
	}
	resp := kmsg.NewPtrDescribeProducersResponse()
	for _, t := range body.Topics {
		topic := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, index := range t.Partitions {
			part := kmsg.DescribeProducersResponseTopicPartition{Partition: index}
			switch r, code := producersReplica(req, image, wait, t.Topic, index); {
			case code != nil:
				part.ErrorCode = code.Code
			case int64(r.ProducerCount())*describedProducerBytes > room:
				part.ErrorCode, part.ErrorMessage = kerr.PolicyViolation.Code, new("response too large; describe fewer partitions per request")
			default:
				addProducers(&part, r)
				room -= int64(len(part.ActiveProducers)) * describedProducerBytes
			}
			topic.Partitions = append(topic.Partitions, part)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	req.Reply(resp)
}

// producersReplica authorizes before it resolves the topic, so that the error does not reveal whether the topic exists.
func producersReplica(req *wire.Request, image *metadata.Image, wait leaderWait, name string, index int32) (*replicas.Replica, *kerr.Error) {
	if topicname.Check(name) != nil {
		return nil, kerr.InvalidTopicException
	}
	if !mayUseTopic(req, wire.OpRead, name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	topic, ok := image.Topic(name)
	if !ok {
		return nil, kerr.UnknownTopicOrPartition
	}
	return wait.hosted(req.Context(), topic, index)
}

func addProducers(part *kmsg.DescribeProducersResponseTopicPartition, r *replicas.Replica) {
	states, open := r.Producers()
	if !open {
		part.ErrorCode = kerr.NotLeaderForPartition.Code
	}
	part.ActiveProducers = make([]kmsg.DescribeProducersResponseTopicPartitionActiveProducer, len(states))
	for i, s := range states {
		part.ActiveProducers[i] = kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: s.ID, ProducerEpoch: int32(s.Epoch), LastSequence: s.LastSequence, LastTimestamp: s.LastTimestamp,
			CoordinatorEpoch: s.CoordinatorEpoch, CurrentTxnStartOffset: int64(s.TransactionStart),
		}
	}
}
