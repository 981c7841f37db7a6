package kafkaapi

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// oneTxnShard coordinates all transactional ids, commits each record immediately and sends no markers.
type oneTxnShard struct {
	shard *txn.Shard
	// verify is the result of Verify for every partition.
	verify *kerr.Error
	// verified counts the calls of Verify, and during runs within each.
	verified int
	during   func()
}

type quotaMemory struct{ *membudget.Quota }

func (m quotaMemory) Fits(_ string, bytes int64, _ txn.Purpose) bool {
	return m.Used()+bytes <= m.Capacity()
}
func (m quotaMemory) Charge(_ string, ids, open int64) { m.Overdraw(ids + open) }

func newOneTxnShard(memory *membudget.Budget) *oneTxnShard {
	next := int64(0)
	shard := txn.NewShard(txn.Config{
		Memory: quotaMemory{memory.Transactions}, Observe: func(txn.EventKind, string) {},
		NewProducerID: func() (int64, bool) { next++; return next, true },
	})
	shard.Activate(txn.Time{}, txn.Settings{Level: txn.TV2, MaxTimeout: time.Hour, IDExpiration: time.Hour})
	return &oneTxnShard{shard: shard}
}

func (o *oneTxnShard) Find(*metadata.Image, string) (ident.NodeID, bool) { return 0, true }

func (o *oneTxnShard) Do(_ string, f func(*txn.Shard, txn.Time)) *kerr.Error {
	for f(o.shard, txn.Time{}); o.shard.NextWrite(txn.Time{}) != nil; {
		o.shard.Committed()
	}
	for _, reply := range o.shard.TakeReplies() {
		reply()
	}
	return nil
}

func (o *oneTxnShard) Each(f func(*txn.Shard, txn.Time)) int {
	_ = o.Do("", f)
	return 0
}

func (o *oneTxnShard) Add(_ context.Context, r txn.Request, partitions []txn.Partition) (code *kerr.Error) {
	_ = o.Do("", func(s *txn.Shard, now txn.Time) {
		s.AddPartitions(now, r, partitions, func(_ *struct{}, err *kerr.Error) { code = err })
	})
	return code
}

func (o *oneTxnShard) Verify(_ context.Context, _ txn.Request, partitions []txn.Partition) map[txn.Partition]*kerr.Error {
	if o.verified++; o.during != nil {
		o.during()
	}
	failed := map[txn.Partition]*kerr.Error{}
	for _, p := range partitions {
		failed[p] = o.verify
	}
	return failed
}

// markerRequest ends the transaction of producer 1 at epoch 0 in partition 0 of orders.
func markerRequest(commit bool) *kmsg.WriteTxnMarkersRequest {
	return &kmsg.WriteTxnMarkersRequest{Version: 2, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: 1, Committed: commit, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "orders", Partitions: []int32{0}}},
	}}}
}

// txnBroker leads orders-0 in a cluster with transactions.
type txnBroker struct {
	*testBroker
	coordinator *oneTxnShard
}

func newTxnBroker(t *testing.T, partition func(*metadata.PartitionRecord)) txnBroker {
	b := newTestBroker(t)
	b.Register(1)
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, partition),
		&metadata.FeatureLevelRecord{Name: metadata.FeatureTransaction, FeatureLevel: 2}, &metadata.ProducerIDsRecord{NextProducerID: 1000})...)
	return txnBroker{b, b.options.Transactions.(*oneTxnShard)}
}

func transactionalProduce(version int16, sequence int32) *kmsg.ProduceRequest {
	records := batch.NewBuilder(0, -1, time.Now().UnixMilli()).Producer(1, 0, sequence).Transactional().Append(nil, []byte("v")).Build()
	return &kmsg.ProduceRequest{Version: version, TransactionID: new("t"), Acks: 1, TimeoutMillis: 1000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "orders", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}},
	}}}
}

// expectProduce sends a batch of producer 1 at epoch 0.
func (b txnBroker) expectProduce(version int16, sequence int32, want *kerr.Error) {
	b.T.Helper()
	resp := (<-b.Send(b.T.Context(), transactionalProduce(version, sequence))).(*kmsg.ProduceResponse)
	if got := kerr.TypedErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); got != want {
		b.T.Fatalf("Produce v%d with sequence %d: %v, want %v", version, sequence, got, want)
	}
}

func (b txnBroker) mustMark(commit bool) {
	b.T.Helper()
	if resp := <-b.Send(b.T.Context(), markerRequest(commit)); !hasCode(resp, &kerr.Error{}) {
		b.T.Fatalf("%+v", resp)
	}
}

func (b txnBroker) fetchCommitted(wait time.Duration) chan kmsg.Response {
	req := nodetest.FetchRequest(nodetest.OrdersID, wait, 1, 0)
	req.IsolationLevel = readCommitted
	return b.Send(b.T.Context(), req)
}

// KAFKA-14561
func TestOnlyTheFirstBatchOfATransactionIsVerified(t *testing.T) {
	b := newTxnBroker(t, nil)
	b.expectProduce(11, 0, nil)
	b.expectProduce(11, 1, nil)
	if b.coordinator.verified != 1 {
		t.Errorf("%d verifications for one transaction", b.coordinator.verified)
	}
	b.mustMark(false)
	b.coordinator.verify = kerr.TransactionAbortable
	b.expectProduce(11, 2, kerr.TransactionAbortable)
	b.expectProduce(10, 2, kerr.InvalidTxnState)
	got := nodetest.FetchedPartitions(t, <-b.fetchCommitted(0))[0]
	if got.LastStableOffset != 3 || len(got.AbortedTransactions) != 1 || got.AbortedTransactions[0].ProducerID != 1 {
		t.Errorf("last stable offset %d, aborted %+v", got.LastStableOffset, got.AbortedTransactions)
	}
}

// KAFKA-14884
func TestMarkerBetweenVerificationAndAppendRejectsTheBatch(t *testing.T) {
	b := newTxnBroker(t, nil)
	b.coordinator.during = func() { b.mustMark(false) }
	b.expectProduce(11, 0, kerr.NotEnoughReplicas)
	if got := nodetest.FetchedPartitions(t, <-b.fetchCommitted(0))[0]; got.LastStableOffset != 1 || got.HighWatermark != 1 {
		t.Errorf("last stable offset %d and high watermark %d, want only the marker", got.LastStableOffset, got.HighWatermark)
	}
}

func TestPreviousTV2MarkerDuringVerificationDoesNotRejectTheBatch(t *testing.T) {
	b := newTxnBroker(t, nil)
	previous := markerRequest(true)
	previous.Markers[0].TransactionVersion = int8(txn.TV2)
	repeatPrevious := func() { <-b.Send(t.Context(), previous) }
	// Flink ends a TV2 transaction in the old protocol.
	b.coordinator.during = func() { repeatPrevious(); b.mustMark(true); repeatPrevious() }
	b.expectProduce(12, 0, kerr.NotEnoughReplicas)

	b = newTxnBroker(t, nil)
	b.coordinator.during = func() { repeatPrevious(); repeatPrevious() }
	b.expectProduce(12, 0, nil)
	if got := nodetest.FetchedPartitions(t, <-b.fetchCommitted(0))[0]; got.LastStableOffset != 2 {
		t.Errorf("last stable offset %d, want the batch to follow 2 markers", got.LastStableOffset)
	}
}

func TestBatchBehindAnUnverifiedOneIsNotAppended(t *testing.T) {
	for version, errors := range map[int16][2]*kerr.Error{
		11: {kerr.NotEnoughReplicas, kerr.NotEnoughReplicas},
		12: {kerr.ConcurrentTransactions, kerr.OutOfOrderSequenceNumber},
	} {
		b := newTxnBroker(t, nil)
		b.mustMark(true) // the log knows the producer, but no sequence number
		b.coordinator.verify = kerr.ConcurrentTransactions
		b.expectProduce(version, 0, errors[0])
		b.coordinator.verify = nil
		b.expectProduce(version, 1, errors[1])
		b.expectProduce(version, 0, nil)
		b.expectProduce(version, 1, nil)
	}
}

// KAFKA-9807, Redpanda 10097
func TestReadCommittedFetchWaitsUntilTheMarkerIsReplicated(t *testing.T) {
	b := newTxnBroker(t, nodetest.WithNode1)
	replicate := func(end int64) {
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 0, end)
		req.ReplicaID, req.ReplicaState.ID = 1, 1
		<-b.Send(t.Context(), req)
	}
	b.expectProduce(11, 0, nil)
	fetched := b.fetchCommitted(time.Minute)
	replicate(1)
	marked := b.Send(t.Context(), markerRequest(true))
	b.MustWrite("orders", 0, nodetest.OrdersID, "uncommitted")
	if got := nodetest.FetchedPartitions(t, <-b.fetchCommitted(0))[0]; len(got.RecordBatches) > 0 || got.LastStableOffset != 0 || got.HighWatermark != 1 {
		t.Fatalf("before the marker is replicated: %+v", got)
	}
	replicate(2)
	<-marked
	if got := nodetest.FetchedPartitions(t, <-fetched)[0]; len(got.RecordBatches) == 0 || got.LastStableOffset != 2 {
		t.Errorf("after the marker is replicated: %+v", got)
	}
}

func TestExistingClusterRejectsTransactionsUntilItsLevelIsRaised(t *testing.T) {
	b := newTxnBroker(t, nil)
	find := &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorType: coordinatortopic.TransactionKey, CoordinatorKeys: []string{"t"}}
	b.Apply(&metadata.FeatureLevelRecord{Name: metadata.FeatureTransaction})
	b.expectProduce(11, 0, kerr.TransactionalIDNotFound)
	for _, req := range []kmsg.Request{find, &kmsg.InitProducerIDRequest{TransactionalID: new("t"), ProducerID: -1, ProducerEpoch: -1}} {
		if resp := <-b.Send(t.Context(), req); !hasCode(resp, kerr.UnsupportedVersion) {
			t.Errorf("%+v", resp)
		}
	}
	// librdkafka, which uses this version, retries every other error.
	find = &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: coordinatortopic.TransactionKey, CoordinatorKey: "t"}
	if resp := <-b.Send(t.Context(), find); !hasCode(resp, kerr.TransactionalIDAuthorizationFailed) {
		t.Errorf("%+v", resp)
	}
	if resp := <-b.Send(t.Context(), markerRequest(false)); !hasCode(resp, kerr.UnknownTopicOrPartition) {
		t.Errorf("%+v", resp)
	}
	b.Apply(nodetest.TopicRecords(txn.Topic, ident.UUID{9}, 1, nil)...) // as in Kafka's data directory at level 0
	toState := markerRequest(false)
	toState.Markers[0].Topics[0].Topic = txn.Topic
	if resp := <-b.Send(t.Context(), toState); !hasCode(resp, kerr.InvalidTopicException) {
		t.Errorf("%+v", resp)
	}
	b.expectProduce(11, 0, nil)
}

// only allows one operation on one resource.
type only struct {
	op       wire.Operation
	resource wire.Resource
}

func (o only) Authorize(_ wire.Principal, op wire.Operation, on wire.Resource) bool {
	return o == only{op, on}
}

func (b txnBroker) as(allowed only, req kmsg.Request) kmsg.Response {
	return roundTrip(b.T.(*testing.T), Backends{Broker: b.Broker, Authorizer: allowed}, wire.External, wire.Anonymous, req)
}

func TestMarkersNeedAlterOrClusterAction(t *testing.T) {
	b := newTxnBroker(t, nil)
	for op, allowed := range map[wire.Operation]bool{wire.OpAlter: true, wire.OpClusterAction: true, wire.OpWrite: false} {
		if resp := b.as(only{op, wire.ClusterResource}, markerRequest(false)); hasCode(resp, kerr.ClusterAuthorizationFailed) == allowed {
			t.Errorf("with %v: %+v", op, resp)
		}
	}
}

func TestTransactionalProduceNeedsWriteOnItsID(t *testing.T) {
	b := newTxnBroker(t, nil)
	if resp := b.as(only{wire.OpWrite, topicResource("orders")}, transactionalProduce(11, 0)); !hasCode(resp, kerr.TransactionalIDAuthorizationFailed) {
		t.Errorf("%+v", resp)
	}
}

func TestListTransactionsFilters(t *testing.T) {
	b := newTxnBroker(t, nil)
	for _, id := range []string{"a", "ab", "b"} {
		_ = b.coordinator.Do(id, func(s *txn.Shard, now txn.Time) {
			s.Init(now, txn.InitRequest{ID: id, TimeoutMillis: 1, Current: txn.NoProducer}, func(*txn.Producer, *kerr.Error) {})
		})
	}
	_ = b.coordinator.Add(t.Context(), txn.Request{ID: "b", Producer: txn.Producer{ID: 3}}, []txn.Partition{{Topic: "orders"}})
	expect := func(resp kmsg.Response, want ...string) {
		t.Helper()
		var got []string
		for _, s := range resp.(*kmsg.ListTransactionsResponse).TransactionStates {
			got = append(got, s.TransactionalID)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("listed %q, want %q", got, want)
		}
	}
	list := func(req kmsg.ListTransactionsRequest) kmsg.Response {
		req.Version, req.DurationFilterMillis = 2, -1
		return <-b.Send(t.Context(), &req)
	}
	expect(list(kmsg.ListTransactionsRequest{}), "a", "ab", "b")
	expect(list(kmsg.ListTransactionsRequest{StateFilters: []string{"Ongoing", "Unknown"}}), "b")
	expect(list(kmsg.ListTransactionsRequest{StateFilters: []string{"ongoing"}}))
	expect(list(kmsg.ListTransactionsRequest{ProducerIDFilters: []int64{2}}), "ab")
	expect(list(kmsg.ListTransactionsRequest{TransactionalIDPattern: new("a|ab")}), "a", "ab")
	expect(list(kmsg.ListTransactionsRequest{TransactionalIDPattern: new("b")}), "b")
	expect(b.as(only{wire.OpDescribe, transactionResource("ab")}, kmsg.NewPtrListTransactionsRequest()), "ab")
	if resp := list(kmsg.ListTransactionsRequest{TransactionalIDPattern: new("(")}); !hasCode(resp, kerr.InvalidRegularExpression) {
		t.Errorf("an invalid pattern: %+v", resp)
	}
}
