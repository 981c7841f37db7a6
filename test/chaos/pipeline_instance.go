package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/highwater-io/highwater/test/history"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	transactionTimeout  = 10 * time.Second
	transactionInterval = 100 * time.Millisecond
	maxTransactionSize  = 100 // inputs
)

// pipeline is one application. Its name is also that of its group.
type pipeline struct {
	*clients
	name          string
	groupProtocol workload.Protocol
	old           bool // it uses the protocol from before KIP-890

	aborts, fenced, abandoned, failures atomic.Int64
	lastFailure                         atomic.Value // a string
	addedPartitions                     atomic.Bool
	abandonAll                          atomic.Bool
}

func (p *pipeline) add(op history.PipelineOp) uint64 {
	op.Pipeline = p.name
	return p.record.addPipelineOp(op)
}

// instance is one client of a pipeline.
type instance struct {
	*pipeline
	session *kgo.GroupTransactSession
	id      string
	close   func()
	// unanswered is set once a request may be executed late.
	unanswered atomic.Bool
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (i *instance) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key == kmsg.AddPartitionsToTxn.Int16() {
		i.addedPartitions.Store(true)
	}
	if e2e.Err() != nil && (key == kmsg.EndTxn.Int16() || key == kmsg.TxnOffsetCommit.Int16()) {
		i.unanswered.Store(true)
	}
}

// newInstance returns a client that has fenced its predecessors. It is closed when ctx ends.
func (p *pipeline) newInstance(ctx context.Context, id string) (_ *instance, err error) {
	i := &instance{pipeline: p, id: id}
	options := slices.Concat(p.options(), workload.Member{Group: p.name, Topic: inputTopic, Protocol: p.groupProtocol}.Options(), []kgo.Opt{
		kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout), kgo.WithHooks(i),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.ProduceRequestTimeout(4 * time.Second),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(10 * time.Second),
	})
	if p.old {
		options = append(options, kgo.MaxVersions(kversion.V3_7_0()))
	}
	if i.session, err = kgo.NewGroupTransactSession(options...); err != nil {
		return nil, err
	}
	closeOnce := sync.OnceFunc(i.session.Close)
	release := context.AfterFunc(ctx, closeOnce) // a producer ignores ctx for records in flight
	i.close = func() {
		release()
		closeOnce()
	}
	if _, _, err := i.session.Client().ProducerID(ctx); err != nil {
		i.close()
		return nil, fmt.Errorf("initialize the producer: %w", err)
	}
	return i, nil
}

// errAbandoned ends an instance that leaves its transaction open.
var errAbandoned = errors.New("the transaction was abandoned")

// runInstances keeps an instance with a transactional id running, and replaces it after any error.
func (p *pipeline) runInstances(ctx context.Context, id string, random *rand.Rand) {
	var current *instance
	var err error
	for n := 1; rest(ctx, transactionInterval); {
		if current == nil {
			current, err = p.newInstance(ctx, id)
		} else {
			current, err = current.transact(ctx, p.endingOf(n, random))
			n++
		}
		switch {
		case errors.Is(err, errAbandoned):
			rest(ctx, transactionTimeout*3/2) // the coordinator aborts it meanwhile
		case err != nil && ctx.Err() == nil:
			p.failures.Add(1)
			p.lastFailure.Store(err.Error())
		}
	}
	if current != nil {
		current.close()
	}
}

// ending is what an instance does after it has written a transaction's records.
type ending int

const (
	commitIt ending = iota
	abortIt
	commitFenced // start the successor, and then try to commit
	abandonIt
)

// endingOf draws the ending of an id's nth transaction. The first few are fixed, so that a short run has them too.
func (p *pipeline) endingOf(n int, random *rand.Rand) ending {
	switch draw := random.IntN(200); {
	case p.abandonAll.Load():
		return abandonIt
	case n == 2 || draw < 30:
		return abortIt
	case n == 4 || draw < 34:
		return commitFenced
	case draw < 35:
		return abandonIt
	}
	return commitIt
}

// transact runs one transaction, and returns the instance for the next: i, its successor, or nil with an error.
func (i *instance) transact(ctx context.Context, how ending) (next *instance, err error) {
	defer func() {
		if next != i {
			i.close()
		}
	}()
	inputs := i.pollInputs(ctx)
	if err := errors.Join(ctx.Err(), i.session.Begin()); err != nil {
		return nil, err
	}
	txn, outcome := i.add(history.PipelineOp{Kind: history.TxnBegin, Inputs: inputs}), history.Unknown
	defer func() { i.add(history.PipelineOp{Kind: history.TxnEnd, Txn: txn, Outcome: outcome}) }()
	if err := i.session.ProduceSync(ctx, i.transform(txn, inputs, how != commitIt)...).FirstErr(); err != nil {
		return nil, fmt.Errorf("produce: %w", err)
	}
	if how == commitIt {
		i.add(history.PipelineOp{Kind: history.TxnCommit, Txn: txn})
	} else if err := i.sendOffsets(ctx, txn, inputs); err != nil {
		return nil, fmt.Errorf("send offsets: %w", err)
	}
	switch how {
	case abandonIt:
		i.abandoned.Add(1)
		return nil, errAbandoned
	case commitFenced:
		if next, err = i.newInstance(ctx, i.id); err != nil {
			return nil, err
		}
		i.fenced.Add(1)
		if outcome = history.Failed; i.session.Client().EndTransaction(ctx, kgo.TryCommit) == nil {
			outcome = history.OK
		}
		return next, nil
	case abortIt:
		i.aborts.Add(1)
	case commitIt:
	}
	committed, err := i.session.End(kgo.PreTxnCommitFnContext(ctx, labelOffsets(txn)), how == commitIt)
	if err != nil {
		return nil, fmt.Errorf("end the transaction: %w", err)
	}
	if outcome = history.Failed; committed {
		outcome = history.OK
	}
	// The old protocol keeps the epoch, so a delayed request could apply to the next transaction (KAFKA-17754).
	if i.old && i.unanswered.Load() {
		return nil, errors.New("an EndTxn or TxnOffsetCommit had no response")
	}
	return i, nil
}

// pollInputs waits for records, and returns none only when ctx has ended.
func (i *instance) pollInputs(ctx context.Context) (inputs []history.InputRange) {
	for len(inputs) == 0 && ctx.Err() == nil {
		i.session.PollRecords(ctx, maxTransactionSize).EachRecord(func(r *kgo.Record) {
			if at := slices.IndexFunc(inputs, func(in history.InputRange) bool { return in.Partition == r.Partition }); at >= 0 {
				inputs[at].To = r.Offset + 1
			} else {
				inputs = append(inputs, history.InputRange{Partition: r.Partition, From: r.Offset, To: r.Offset + 1})
			}
		})
	}
	return inputs
}

// outputFormat is a record's value: the pipeline, the transaction and the input.
const outputFormat = "%s %d %d"

// transform returns a transaction's records. The poison of a doomed one reveals a cleaner that lets an aborted record
// replace a committed one, which the retry of the same inputs would hide.
func (i *instance) transform(txn uint64, inputs []history.InputRange, doomed bool) (records []*kgo.Record) {
	add := func(topic string, partition int32, input int64) {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: partition,
			Key: fmt.Appendf(nil, "%s %d", i.name, history.TableKey(input)), Value: fmt.Appendf(nil, outputFormat, i.name, txn, input),
		})
	}
	for _, r := range inputs {
		for input := r.From; input < r.To; input++ {
			add(logTopic, r.Partition, input)
			add(tableTopic, r.Partition, input)
		}
		if doomed {
			add(tableTopic, r.Partition, history.Poison)
		}
	}
	return records
}

// labelOffsets names the transaction in the metadata of its offsets.
func labelOffsets(txn uint64) func(*kmsg.TxnOffsetCommitRequest) error {
	return func(request *kmsg.TxnOffsetCommitRequest) error {
		for _, t := range request.Topics {
			for p := range t.Partitions {
				t.Partitions[p].Metadata = new(strconv.FormatUint(txn, 10))
			}
		}
		return nil
	}
}

// sendOffsets adds offsets to a transaction that will not commit. franz-go sends them only as part of a commit.
func (i *instance) sendOffsets(ctx context.Context, txn uint64, inputs []history.InputRange) error {
	client := i.session.Client()
	producerID, epoch, err := client.ProducerID(ctx)
	if err != nil {
		return err
	}
	if i.old {
		added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: i.id, ProducerID: producerID, ProducerEpoch: epoch, Group: i.name}).RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(added.ErrorCode); err != nil {
			return err
		}
	}
	request := &kmsg.TxnOffsetCommitRequest{TransactionalID: i.id, ProducerID: producerID, ProducerEpoch: epoch, Group: i.name}
	request.MemberID, request.Generation = client.GroupMetadata()
	topic := kmsg.TxnOffsetCommitRequestTopic{Topic: inputTopic}
	if topic.TopicID, err = lookupTopicID(ctx, client, inputTopic); err != nil {
		return err
	}
	for _, r := range inputs {
		topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{
			Partition: r.Partition, Offset: r.To, LeaderEpoch: -1, Metadata: new(strconv.FormatUint(txn, 10)),
		})
	}
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}
