package security

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
)

// absentProducer is a producer id that no transactional id has.
const absentProducer = 1 << 40

// transactionProbes covers transactions. Concurrent callers would fence each other, so requests that need a producer name
// one that the coordinator rejects, which it does only after the authorization.
func (s scene) transactionProbes() map[string]probe {
	id, wrongProducer := s.transactions.read, kerr.InvalidProducerIDMapping
	markers := func(commit bool) kmsg.Request {
		return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
			ProducerID: absentProducer, Committed: commit, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topicMarked, Partitions: []int32{0}}},
		}}}
	}
	return map[string]probe{
		"FindCoordinator transactional": send(&kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKey: id, CoordinatorKeys: []string{id}}).from(1),
		"InitProducerID transactional": send(&kmsg.InitProducerIDRequest{
			TransactionalID: &s.transactions.created, TransactionTimeoutMillis: 1000, ProducerID: -1, ProducerEpoch: -1,
		}, kerr.ConcurrentTransactions),
		"Produce transactional": send(&kmsg.ProduceRequest{TransactionID: &id, Acks: -1, TimeoutMillis: requestTimeoutMs, Topics: []kmsg.ProduceRequestTopic{{
			Topic: topicWritten, TopicID: s.topicIDs[topicWritten], Partitions: []kmsg.ProduceRequestTopicPartition{{Records: s.transactionalBatch}},
		}}}, wrongProducer),
		"AddPartitionsToTxn": send(&kmsg.AddPartitionsToTxnRequest{
			TransactionalID: id, ProducerID: absentProducer, Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topicWritten, Partitions: []int32{0}}},
		}, wrongProducer).upTo(3),
		"AddPartitionsToTxn as broker": send(&kmsg.AddPartitionsToTxnRequest{Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{
			TransactionalID: id, ProducerID: absentProducer, Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: topicWritten, Partitions: []int32{0}}},
		}}}, wrongProducer).from(4),
		"AddOffsetsToTxn": send(&kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: absentProducer, Group: s.groups.committed}, wrongProducer),
		"TxnOffsetCommit": send(&kmsg.TxnOffsetCommitRequest{
			TransactionalID: id, ProducerID: absentProducer, Group: s.groups.committed, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{
				Topic: topicRead, TopicID: s.topicIDs[topicRead],
				Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 9, LeaderEpoch: -1}},
			}},
		}, wrongProducer),
		"EndTxn":                 send(&kmsg.EndTxnRequest{TransactionalID: id, ProducerID: absentProducer}, wrongProducer),
		"WriteTxnMarkers abort":  send(markers(false)),
		"WriteTxnMarkers commit": send(markers(true)),
		"DescribeTransactions":   send(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{id}}).revealing("Empty"),
		"ListTransactions":       send(&kmsg.ListTransactionsRequest{DurationFilterMillis: -1}).revealing(id),
	}
}

// createTransactions chooses ids that the broker coordinates, and initializes the one that the requests read.
func (m *matrix) createTransactions(ctx context.Context, cl *kgo.Client) {
	admin, candidate := kadm.NewClient(cl), 0
	for _, id := range []*string{&m.transactions.read, &m.transactions.created} {
		Eventually(ctx, func() int32 {
			candidate++
			*id = fmt.Sprintf("%stransaction-%03d", scratchPrefix, candidate)
			if found := admin.FindTxnCoordinators(ctx, *id)[*id]; found.Err == nil {
				return found.NodeID
			}
			return -1
		}).Should(Equal(m.broker))
	}
	request := &kmsg.InitProducerIDRequest{TransactionalID: &m.transactions.read, TransactionTimeoutMillis: 1000, ProducerID: -1, ProducerEpoch: -1}
	Eventually(ctx, func() (*kmsg.InitProducerIDResponse, error) { return request.RequestWith(ctx, cl) }).Should(HaveField("ErrorCode", BeZero()))
	m.transactionalBatch = batch.NewBuilder(0, -1, time.Now().UnixMilli()).Producer(absentProducer, 0, 0).Transactional().Append(nil, []byte(canary)).Build()
}
