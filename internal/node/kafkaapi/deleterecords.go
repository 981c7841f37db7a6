package kafkaapi

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/logposition"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/replication"
)

// logHandler serves the admin APIs that act on this broker's logs: DeleteRecords, DescribeProducers, DescribeLogDirs and
// AlterReplicaLogDirs.
type logHandler struct {
	replicas Replicas
	clock    loop.Clock
	metrics  *Metrics
}

// deleteOp is one DeleteRecords request in progress. Its partitions complete independently.
type deleteOp struct {
	handler *logHandler
	req     *wire.Request
	resp    *kmsg.DeleteRecordsResponse

	mu        sync.Mutex
	remaining int
	parts     []deletePart
}

type deletePart struct {
	topic int // index into the response's topics
	part  kmsg.DeleteRecordsResponseTopicPartition
}

// deleteRecords advances the log start offsets of partitions that this broker leads. A partition completes once its live
// and electable replicas have stored the offset, or after the timeout. The broker writes log-start-offset-checkpoint before it
// reports success. Kafka writes it periodically, so a crash there can bring deleted records back.
//
// A partition with logposition.AcceptedLoss deletes nothing, so every kind of topic allows it.
func (h *logHandler) deleteRecords(req *wire.Request) {
	body := req.Body.(*kmsg.DeleteRecordsRequest)
	op := &deleteOp{handler: h, req: req, resp: kmsg.NewPtrDeleteRecordsResponse(), remaining: 1}
	timeout := time.Duration(body.TimeoutMillis) * time.Millisecond
	image, wait := h.replicas.Image(), newLeaderWait(h.replicas, h.clock, time.Duration(body.TimeoutMillis)*time.Millisecond)
	type work struct {
		replica *replicas.Replica
		index   int
		asked   kmsg.DeleteRecordsRequestTopicPartition
	}
	var todo []work
	// As in Kafka, the last offset for a partition counts.
	last := map[log.TopicIndex]kmsg.DeleteRecordsRequestTopicPartition{}
	for _, t := range body.Topics {
		for _, p := range t.Partitions {
			last[log.TopicIndex{Topic: t.Topic, Index: p.Partition}] = p
		}
	}
	for t := range body.Topics {
		asked := &body.Topics[t]
		answer := kmsg.NewDeleteRecordsResponseTopic()
		answer.Topic = asked.Topic
		op.resp.Topics = append(op.resp.Topics, answer)
		topic, code := authorizedTopic(req, wire.OpDelete, image, false, asked.Topic, [16]byte{})
		for _, p := range asked.Partitions {
			key := log.TopicIndex{Topic: asked.Topic, Index: p.Partition}
			entry, pending := last[key]
			if !pending {
				continue
			}
			delete(last, key)
			part := kmsg.NewDeleteRecordsResponseTopicPartition()
			part.Partition, part.LowWatermark = p.Partition, -1
			r, failure := (*replicas.Replica)(nil), code
			if _, loss := logposition.AcceptedLoss(&entry); failure == nil && !loss && topicname.IsInternal(asked.Topic) {
				failure = kerr.InvalidTopicException
			}
			if failure == nil {
				r, failure = wait.hosted(req.Context(), topic, p.Partition)
			}
			if failure != nil {
				part.ErrorCode = failure.Code
			} else {
				todo = append(todo, work{r, len(op.parts), entry})
			}
			op.parts = append(op.parts, deletePart{topic: t, part: part})
		}
	}
	h.metrics.deletes.Inc()
	op.remaining += len(todo)
	for _, w := range todo {
		op.start(w.replica, w.index, &w.asked, timeout)
	}
	op.finishOne()
}

// start hands one partition to its replica.
func (op *deleteOp) start(r *replicas.Replica, index int, asked *kmsg.DeleteRecordsRequestTopicPartition, timeout time.Duration) {
	if offsets, loss := logposition.AcceptedLoss(asked); loss {
		op.done(index, replication.Deletion{Code: r.AcceptLoss(offsets), LowWatermark: ident.UnknownOffset})
		return
	}
	r.DeleteRecords(ident.Offset(asked.Offset), timeout, func(result replication.Deletion) { op.done(index, result) })
}

// done records one partition's result; it may be called from any goroutine, without locks of a replica.
func (op *deleteOp) done(index int, result replication.Deletion) {
	op.mu.Lock()
	part := &op.parts[index].part
	part.ErrorCode, part.LowWatermark = int16(result.Code), int64(result.LowWatermark)
	op.mu.Unlock()
	op.finishOne()
}

func (op *deleteOp) finishOne() {
	op.mu.Lock()
	op.remaining--
	last := op.remaining == 0
	op.mu.Unlock()
	switch {
	case !last:
	case slices.ContainsFunc(op.parts, func(p deletePart) bool { return p.part.ErrorCode == 0 }):
		op.handler.replicas.PersistLogStarts(op.reply)
	default:
		op.reply(nil)
	}
}

// reply sends the response. If the checkpoint could not be written, no partition reports success.
func (op *deleteOp) reply(checkpointErr error) {
	defer op.handler.metrics.deletes.Dec()
	for i := range op.parts {
		if part := &op.parts[i].part; checkpointErr != nil && part.ErrorCode == 0 {
			part.ErrorCode, part.LowWatermark = kerr.KafkaStorageError.Code, -1
		}
		topic := &op.resp.Topics[op.parts[i].topic]
		topic.Partitions = append(topic.Partitions, op.parts[i].part)
	}
	op.req.Reply(op.resp)
}
