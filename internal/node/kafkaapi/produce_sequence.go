package kafkaapi

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/replication"
)

func (op *produceOp) stream(index int, h batch.Header) producerStream {
	p := &op.partitions[index]
	topic := &op.resp.Topics[p.topicIndex]
	return producerStream{Topic: topic.Topic, TopicID: topic.TopicID, Partition: p.result.Partition, Producer: h.ProducerID, Epoch: h.ProducerEpoch}
}

// noteRejected records a batch that was not appended. It must be called before the handler returns, and so before the
// producer's next batch is read. A duplicate may be recorded too: the log checks the batches of a producer that it knows.
func (op *produceOp) noteRejected(index int, records []byte) {
	if h, err := batch.ParseHeader(records); err == nil && h.HasProducer() && h.BaseSequence >= 0 {
		op.handler.sequences.Rejected(op.stream(index, h), h.BaseSequence)
	}
}

// CheckSequence implements replicas.SequenceChecker.
func (op *produceOp) CheckSequence(index int, b replicas.UncheckedBatch) (replication.Code, string) {
	h := b.Header
	switch op.handler.sequences.Check(sequencedBatch{
		Stream: op.stream(index, h), Sequence: h.BaseSequence, Topic: b.Topic, Foreign: !op.handler.producerIDs.own(h.ProducerID),
		EmptyLog: b.EmptyLog, Elected: b.Elected, NewLeader: b.Elected && b.LeaderFor < leaderChangeWindow,
	}) {
	case OutOfOrder:
		return exec.OutOfOrderSequenceNumber, fmt.Sprintf("the partition is empty, so producer %d must begin with sequence 0, not %d", h.ProducerID, h.BaseSequence)
	case Retry:
		// Every client retries this code without resetting its sequence numbers, which is why KIP-890 reuses it too.
		return replication.Code(kerr.NotEnoughReplicas.Code),
			fmt.Sprintf("the partition has no record of the batch of producer %d before sequence %d; retry from the oldest unacknowledged batch", h.ProducerID, h.BaseSequence)
	default:
		return replication.None, ""
	}
}
