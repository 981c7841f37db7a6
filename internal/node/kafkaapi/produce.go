package kafkaapi

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/quota"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/activity"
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
	zones        *zoneDirectory
	transactions transactionVerifier
	producerIDs  *allocatedIDs
	sequences    *sequenceGuard
	priority     *producerPriority
}

// produceOp is one Produce request in progress. It has these stages:
//
//  1. resolve authorizes each topic and finds the local replica of each partition.
//  2. validateAhead checks the batches, and verifyTransaction has the coordinator confirm those that begin a transaction.
//  3. Run appends the batches, and releases the request's body.
//  4. complete records the result of each partition. With acks=all that happens once the ISR has its batch, concurrently
//     with stage 3 and on any goroutine.
//  5. reply responds after the last partition is complete.
//
// A partition that fails in one stage skips the later ones. Stages 1 to 3 run in the handler.
type produceOp struct {
	handler *produceHandler
	req     *wire.Request
	acks    int16
	timeout time.Duration
	// transactional is set if the request has a transactional id.
	transactional bool
	// job is the decompression budget of all batches.
	job *compression.Job
	// resp gets its topics in stage 1, because the request's body is released before the response is sent.
	resp *kmsg.ProduceResponse

	// Only the handler uses these fields.

	// validated is the number of leading partitions whose batches are validated before the first append.
	validated int
	// timedOut is set once a batch was rejected after a wait. Later batches do not wait for metadata.
	timedOut bool
	// recordErrors counts towards maxRecordErrors.
	recordErrors int

	// mu guards pending and the partitions' results.
	mu sync.Mutex
	// pending counts the incomplete partitions, plus 1 until stage 3 ends, so that the response cannot precede that.
	pending    int
	partitions []producePartition
}

// producePartition is one partition of a Produce request.
type producePartition struct {
	id         ident.TopicPartition
	topicIndex int // in the response
	result     kmsg.ProduceResponseTopicPartition
	// usage has no name unless the client may write to the topic.
	usage activity.TopicUse
	// notLeader is set if the response should name the current leader (KIP-951).
	notLeader bool

	// These fields describe the append. replica is nil if the partition has failed, or its append has begun.
	replica      *replicas.Replica
	records      []byte
	valid        batch.Validated
	verification exec.Verification
}

// forgetBatch drops the references to the request's body, whose buffer is reused once it is released.
func (p *producePartition) forgetBatch() {
	p.replica = nil
	p.records = nil
	p.valid = batch.Validated{}
}

// handle validates and appends the batches before it returns, which keeps a connection's requests in order. With acks=all,
// it responds once the ISR has them. It blocks while this broker is about to become a partition's leader (see leaderWait
// and Replica.Append), and while a coordinator verifies a transaction.
func (h *produceHandler) handle(req *wire.Request) {
	body := req.Body.(*kmsg.ProduceRequest)
	op := &produceOp{
		handler: h, req: req, acks: body.Acks, timeout: time.Duration(body.TimeoutMillis) * time.Millisecond,
		transactional: body.TransactionID != nil, resp: kmsg.NewPtrProduceResponse(), pending: 1,
	}
	op.resp.ThrottleMillis = throttleProduce(h.quotas, req)
	op.job = h.tenancy.decompressionJob(h.replicas, req)
	h.metrics.produces.Inc()
	h.priority.extend(h.clock.Now())
	op.resolve(body)
	op.validateAhead()
	if op.transactional {
		op.verifyTransaction(*body.TransactionID)
	}
	loop.Run(op)
}

// resolve adds each partition of the request, with either its replica or an error.
func (op *produceOp) resolve(body *kmsg.ProduceRequest) {
	h, req := op.handler, op.req
	image := h.replicas.Image()
	wait := newLeaderWait(h.replicas, h.clock, op.timeout)
	requestErr := admitTransactional(req, body, image)
	count := 0
	for t := range body.Topics {
		count += len(body.Topics[t].Partitions)
	}
	op.partitions = make([]producePartition, 0, count)
	op.resp.Topics = make([]kmsg.ProduceResponseTopic, len(body.Topics))
	for t := range body.Topics {
		requested := &body.Topics[t]
		op.resp.Topics[t] = kmsg.ProduceResponseTopic{Topic: requested.Topic, TopicID: requested.TopicID}
		topic, topicErr := authorizedTopic(req, wire.OpWrite, image, body.Version >= 13, requested.Topic, requested.TopicID)
		authorized := requestErr == nil && topicErr != kerr.TopicAuthorizationFailed
		for i := range requested.Partitions {
			index, records := requested.Partitions[i].Partition, requested.Partitions[i].Records
			p := newProducePartition(t, index)
			switch {
			case requestErr != nil:
				p.result.ErrorCode = requestErr.Code
			case topicErr != nil:
				p.result.ErrorCode = topicErr.Code
			default:
				p.findReplica(req.Context(), wait, topic, records)
			}
			op.partitions = append(op.partitions, p)
			if p.replica != nil {
				op.pending++
			} else if authorized {
				op.noteRejected(len(op.partitions)-1, records)
			}
		}
	}
}

func newProducePartition(topicIndex int, index int32) producePartition {
	result := kmsg.NewProduceResponseTopicPartition()
	result.Partition = index
	result.BaseOffset = -1
	result.LogStartOffset = -1
	return producePartition{topicIndex: topicIndex, result: result}
}

// findReplica prepares the append to a topic that the client may write, or sets the partition's error.
func (p *producePartition) findReplica(ctx context.Context, wait leaderWait, topic *metadata.Topic, records []byte) {
	index := p.result.Partition
	p.usage = activity.TopicUse{Name: topic.Name, Write: true}
	if topicname.IsInternal(topic.Name) && index >= 0 && int(index) < topic.NumPartitions() {
		p.result.ErrorCode = kerr.InvalidTopicException.Code
		p.result.ErrorMessage = new("cannot append to internal topic " + topic.Name)
		return
	}
	p.id = ident.TopicPartition{Topic: topic.ID, Index: index}
	replica, code := wait.hosted(ctx, topic, index)
	if code != nil {
		p.result.ErrorCode = code.Code
		p.notLeader = code == kerr.NotLeaderForPartition
		return
	}
	p.replica = replica
	p.records = records
}

// coalesceBytes is how much a request appends before the followers that it has woken are served concurrently.
const coalesceBytes = 1 << 20

// Run appends the batches. It implements loop.Task. The followers are served after the last append, so that they receive
// all partitions in one response, unless they would have to wait for a validation, which can take long.
func (op *produceOp) Run(in *loop.Inline) {
	opts := replicas.AppendOptions{Acks: op.acks, Timeout: op.timeout, Inline: in, Sequences: op}
	appendedBytes := 0
	for i := range op.partitions {
		p := &op.partitions[i]
		replica, records, valid := p.replica, p.records, p.valid
		if replica == nil {
			continue
		}
		p.forgetBatch()
		if appendedBytes >= coalesceBytes || i >= op.validated {
			in.Spill()
		}
		if i >= op.validated {
			var err error
			if valid, err = op.validate(records, op.rules(replica)); err != nil {
				op.reject(i, records, err)
				continue
			}
		}
		opts.Verification = p.verification
		appended := replica.Append(op.req.Context(), &opts, valid, op, i)
		if appended {
			op.handler.metrics.appended(valid)
			p.usage.Bytes, p.usage.Records = int64(len(valid.Bytes())), int64(valid.Header().NumRecords)
			appendedBytes += len(valid.Bytes())
		} else {
			op.noteRejected(i, records)
		}
		valid.Release()
	}
	op.req.ReleaseBody()
	op.finishOne(in)
	op.req.Flush() // With acks=1, the response does not wait until the followers are served.
}

// Appended implements replicas.AppendWaiter.
func (op *produceOp) Appended(index int, produced exec.Produced, in *loop.Inline) {
	if produced.Code == replication.RequestTimedOut {
		op.handler.metrics.produceExpired.Inc()
	}
	op.complete(index, produced, in)
}

// complete records the result of a pending partition. It is called once for each.
func (op *produceOp) complete(index int, produced exec.Produced, in *loop.Inline) {
	op.mu.Lock()
	p := &op.partitions[index]
	p.result.ErrorCode = int16(produced.Code)
	p.result.BaseOffset = int64(produced.Base)
	// If an error has a log start beyond its last batch, franz-go assumes that retention has removed its state, and continues
	// with a new epoch. After a timeout has aborted its transaction, it would commit only the rest of it.
	if produced.Code == replication.None || !op.transactional {
		p.result.LogStartOffset = int64(produced.LogStart)
	}
	p.result.LogAppendTime = produced.LogAppendTime
	if produced.Message != "" {
		p.result.ErrorMessage = kmsg.StringPtr(produced.Message)
	}
	p.notLeader = produced.Code == replication.NotLeaderOrFollower
	op.mu.Unlock()
	op.finishOne(in)
}

func (op *produceOp) finishOne(in *loop.Inline) {
	op.mu.Lock()
	op.pending--
	last := op.pending == 0
	op.mu.Unlock()
	if last {
		op.reply(in)
	}
}

func (op *produceOp) reply(in *loop.Inline) {
	op.handler.metrics.produced(op.partitions)
	for i := range op.partitions {
		p := &op.partitions[i]
		p.usage.Failed = p.result.ErrorCode != 0
		op.handler.zones.countProduced(op.req, p.usage)
	}
	if op.acks == 0 {
		op.endWithoutResponse()
		return
	}
	image := op.handler.replicas.Image()
	leaders := map[ident.NodeID]bool{}
	for i := range op.partitions {
		p := &op.partitions[i]
		if p.notLeader && op.req.Version >= 10 {
			if leader, epoch, ok := leaderOf(image, p.id); ok {
				p.result.CurrentLeader.LeaderID = int32(leader)
				p.result.CurrentLeader.LeaderEpoch = int32(epoch)
				leaders[leader] = true
			}
		}
		topic := &op.resp.Topics[p.topicIndex]
		topic.Partitions = append(topic.Partitions, p.result)
	}
	for _, e := range leaderEndpoints(image, op.req, leaders) {
		op.resp.Brokers = append(op.resp.Brokers, kmsg.ProduceResponseBroker{NodeID: int32(e.id), Host: e.host, Port: e.port, Rack: e.rack})
	}
	if in != nil { // One follower fetch often completes several requests of a connection, which then share a write.
		op.req.HoldResponse()
		defer in.Go(flushResponse{op.req})
	}
	op.req.Reply(op.resp)
}

// endWithoutResponse ends a request with acks=0. As in Kafka, the producer learns of a failure by losing its connection.
func (op *produceOp) endWithoutResponse() {
	for i := range op.partitions {
		if code := op.partitions[i].result.ErrorCode; code != 0 {
			op.req.Fail(fmt.Errorf("produce with acks=0 failed: %w", kerr.ErrorForCode(code)))
			return
		}
	}
	op.req.NoReply()
}

// flushResponse is the task of sending a held response.
type flushResponse struct{ req *wire.Request }

// Run implements loop.Task.
func (f flushResponse) Run(*loop.Inline) { f.req.Flush() }

// leaderOf returns a partition's leader and leader epoch, for the hint in an error response (KIP-951).
func leaderOf(image *metadata.Image, id ident.TopicPartition) (ident.NodeID, ident.Epoch, bool) {
	p, ok := image.Partition(id)
	if !ok {
		return ident.NoNode, ident.UnknownEpoch, false
	}
	return p.Leader, p.LeaderEpoch, true
}
