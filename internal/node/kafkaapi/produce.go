package kafkaapi

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/node/sequence"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/topicname"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

// produceHandler serves Produce.
type produceHandler struct {
	replicas     Replicas
	clock        loop.Clock
	tenancy      tenancy
	quotas       *quota.Limiter
	metrics      *Metrics
	zones        *zoneTraffic
	transactions transactionVerifier
	producerIDs  *allocatedIDs
	sequences    *sequence.Guard
}

// produceOp is one Produce request on its way: its partitions complete one by one.
type produceOp struct {
	handler *produceHandler
	req     *wire.Request
	acks    int16
	timeout time.Duration
	job     *compression.Job
	// resp is begun with the topics; the request's body is gone by the time it is sent.
	resp *kmsg.ProduceResponse

	mu        sync.Mutex
	remaining int
	parts     []producePart

	// validated is the number of leading parts whose batches are validated before the first append.
	validated int
	// timedOut is set by the handler once a batch was rejected after a wait. Later batches do not wait for metadata.
	timedOut bool
	// transactional is set if the request has a transactional id.
	transactional bool
	// recordErrors counts towards maxRecordErrors.
	recordErrors int
}

type producePart struct {
	topic   int // index into the response's topics
	part    kmsg.ProduceResponseTopicPartition
	id      ident.TopicPartition
	hasHint bool

	// What is to be appended where, until it is.
	name         string // of the topic
	replica      *replicas.Replica
	records      []byte
	valid        batch.Validated
	verification exec.Verification
}

// forgetBatch drops the references to the request's body, which serves another request once it is released.
func (p *producePart) forgetBatch() { p.replica, p.records, p.valid = nil, nil, batch.Validated{} }

// handle appends what it may before it returns, so that requests of one connection are appended in their order;
// with acks=all the answer comes when the in-sync replicas have the records. At a node that may be about to lead it waits
// for that, see leaderWait and Replica.Append. A batch that begins a transaction waits for its coordinator.
func (h *produceHandler) handle(req *wire.Request) {
	body := req.Body.(*kmsg.ProduceRequest)
	op := &produceOp{handler: h, req: req, acks: body.Acks, resp: kmsg.NewPtrProduceResponse(), remaining: 1}
	op.resp.ThrottleMillis = throttleProduce(h.quotas, req)
	op.timeout = time.Duration(body.TimeoutMillis) * time.Millisecond
	op.job = h.tenancy.decompressionJob(h.replicas, req)
	h.metrics.produces.Inc()
	image, wait := h.replicas.Image(), newLeaderWait(h.replicas, h.clock, op.timeout)
	op.transactional = body.TransactionID != nil
	denied := admitTransactional(req, body, image)
	partitions := 0
	for t := range body.Topics {
		partitions += len(body.Topics[t].Partitions)
	}
	op.parts = make([]producePart, 0, partitions)
	op.resp.Topics = make([]kmsg.ProduceResponseTopic, 0, len(body.Topics))
	for t := range body.Topics {
		topic := &body.Topics[t]
		answer := kmsg.NewProduceResponseTopic()
		answer.Topic, answer.TopicID = topic.Topic, topic.TopicID
		op.resp.Topics = append(op.resp.Topics, answer)
		found, code := authorizedTopic(req, wire.OpWrite, image, body.Version >= 13, topic.Topic, topic.TopicID)
		for p := range topic.Partitions {
			asked := &topic.Partitions[p]
			part := kmsg.NewProduceResponseTopicPartition()
			part.Partition = asked.Partition
			part.BaseOffset, part.LogStartOffset = -1, -1
			entry := producePart{topic: t, part: part}
			switch {
			case denied != nil:
				entry.part.ErrorCode = denied.Code
			case code != nil:
				entry.part.ErrorCode = code.Code
			case topicname.IsInternal(found.Name) && asked.Partition >= 0 && int(asked.Partition) < found.NumPartitions():
				entry.part.ErrorCode = kerr.InvalidTopicException.Code
				entry.part.ErrorMessage = new("cannot append to internal topic " + found.Name)
			default:
				entry.id = ident.TopicPartition{Topic: found.ID, Index: asked.Partition}
				r, code := wait.hosted(req.Context(), found, asked.Partition)
				if code != nil {
					entry.part.ErrorCode = code.Code
					entry.hasHint = code == kerr.NotLeaderForPartition
				} else {
					entry.name, entry.replica, entry.records = found.Name, r, asked.Records
					op.remaining++
				}
			}
			op.parts = append(op.parts, entry)
			if entry.replica == nil && code != kerr.TopicAuthorizationFailed && denied == nil {
				op.noteRejected(len(op.parts)-1, asked.Records)
			}
		}
	}
	op.validateAhead()
	if op.transactional {
		op.verifyTransaction(*body.TransactionID)
	}
	loop.Run(op)
}

// coalesceBytes is how much a request appends before the followers that it has woken are served concurrently.
const coalesceBytes = 1 << 20

// Run appends the batches. It implements loop.Task. The followers are served after the last append, so that they receive
// all partitions in one response, unless they would have to wait for a validation, which can take long.
func (op *produceOp) Run(in *loop.Inline) {
	opts := replicas.AppendOptions{Acks: op.acks, Timeout: op.timeout, Inline: in, Sequences: op}
	bytes := 0
	for i := range op.parts {
		r, records, valid := op.parts[i].replica, op.parts[i].records, op.parts[i].valid
		if r == nil {
			continue
		}
		op.parts[i].forgetBatch()
		if bytes >= coalesceBytes || i >= op.validated {
			in.Spill()
		}
		if i >= op.validated {
			var err error
			if valid, err = op.validate(records, op.rules(r)); err != nil {
				op.reject(i, records, err)
				continue
			}
		}
		opts.Verification = op.parts[i].verification
		if r.Append(op.req.Context(), &opts, valid, op, i) {
			op.handler.metrics.appended(valid)
			bytes += len(valid.Bytes())
		} else {
			op.noteRejected(i, records)
		}
		valid.Release()
	}
	op.handler.zones.produced.Add(float64(bytes))
	op.req.ReleaseBody()
	op.finishOne(in)
	op.req.Flush() // with acks=1, the response does not wait until the followers are served
}

// Appended implements replicas.AppendWaiter.
func (op *produceOp) Appended(index int, result exec.Produced, in *loop.Inline) {
	if result.Code == replication.RequestTimedOut {
		op.handler.metrics.produceExpired.Inc()
	}
	op.complete(index, result, in)
}

func (op *produceOp) complete(index int, result exec.Produced, in *loop.Inline) {
	op.mu.Lock()
	entry := &op.parts[index]
	entry.part.ErrorCode = int16(result.Code)
	entry.part.BaseOffset = int64(result.Base)
	entry.part.LogStartOffset = int64(result.LogStart)
	entry.part.LogAppendTime = result.LogAppendTime
	if result.Message != "" {
		entry.part.ErrorMessage = kmsg.StringPtr(result.Message)
	}
	entry.hasHint = result.Code == replication.NotLeaderOrFollower
	op.mu.Unlock()
	op.finishOne(in)
}

func (op *produceOp) finishOne(in *loop.Inline) {
	op.mu.Lock()
	op.remaining--
	last := op.remaining == 0
	op.mu.Unlock()
	if last {
		op.reply(in)
	}
}

func (op *produceOp) reply(in *loop.Inline) {
	op.handler.metrics.produced(op.parts)
	if op.acks == 0 {
		// Nobody reads an answer; a producer learns of a failure only by losing its connection, as in Kafka.
		for i := range op.parts {
			if code := op.parts[i].part.ErrorCode; code != 0 {
				op.req.Fail(fmt.Errorf("produce with acks=0 failed: %w", kerr.ErrorForCode(code)))
				return
			}
		}
		op.req.NoReply()
		return
	}
	image := op.handler.replicas.Image()
	hinted := map[ident.NodeID]bool{}
	for i := range op.parts {
		entry := &op.parts[i]
		if entry.hasHint && op.req.Version >= 10 {
			if leader, epoch, ok := leaderOf(image, entry.id); ok {
				entry.part.CurrentLeader.LeaderID, entry.part.CurrentLeader.LeaderEpoch = int32(leader), int32(epoch)
				hinted[leader] = true
			}
		}
		topic := &op.resp.Topics[entry.topic]
		topic.Partitions = append(topic.Partitions, entry.part)
	}
	for _, e := range leaderEndpoints(image, op.req, hinted) {
		broker := kmsg.NewProduceResponseBroker()
		broker.NodeID, broker.Host, broker.Port, broker.Rack = int32(e.id), e.host, e.port, e.rack
		op.resp.Brokers = append(op.resp.Brokers, broker)
	}
	if in != nil { // one follower fetch often completes several requests of a connection, which then share a write
		op.req.HoldResponse()
		defer in.Go(flushResponse{op.req})
	}
	op.req.Reply(op.resp)
}

// flushResponse is the task of sending a held response.
type flushResponse struct{ req *wire.Request }

// Run implements loop.Task.
func (f flushResponse) Run(*loop.Inline) { f.req.Flush() }

// leaderOf returns who leads a partition by an image (KIP-951).
func leaderOf(image *metadata.Image, id ident.TopicPartition) (ident.NodeID, ident.Epoch, bool) {
	p, ok := image.Partition(id)
	if !ok {
		return ident.NoNode, ident.UnknownEpoch, false
	}
	return p.Leader, p.LeaderEpoch, true
}
