package kafkaapi

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// newProducerTest returns a broker without topics, and a producer id that its cluster has allocated.
func newProducerTest(t *testing.T) (*testBroker, int64) {
	b := newTestBroker(t)
	b.Register(1)
	id := b.producerIDs.allocated.first
	b.Apply(&metadata.ProducerIDsRecord{NextProducerID: id + 1000})
	return b, id
}

func (b *testBroker) createOrders(id ident.UUID) {
	b.Apply(nodetest.TopicRecords("orders", id, 1, func(p *metadata.PartitionRecord) { p.LeaderEpoch = 0 })...)
}

func (b *testBroker) expectSequence(id int64, sequence int32, want error) {
	b.T.Helper()
	raw := batch.NewBuilder(0, -1, 1000).Producer(id, 0, sequence).Append(nil, []byte("v")).Build()
	if got := kerr.ErrorForCode(b.WriteBatch("orders", 0, nodetest.OrdersID, raw).ErrorCode); got != want { //nolint:errorlint // both are nil or kerr's values
		b.T.Fatalf("sequence %d: %v, want %v", sequence, got, want)
	}
}

func TestEmptyPartitionInsistsOnSequenceZero(t *testing.T) {
	b, id := newProducerTest(t)
	b.createOrders(nodetest.OrdersID)
	b.expectSequence(id, 1, kerr.OutOfOrderSequenceNumber)
	b.expectSequence(id, 0, nil)
	b.expectSequence(id, 1, nil)
	b.expectSequence(id+1, 70, nil) // with records, it may have forgotten a producer
}

func TestBatchDoesNotOvertakeOneThatThisBrokerRejected(t *testing.T) {
	b, id := newProducerTest(t)
	b.expectSequence(id, 0, kerr.UnknownTopicOrPartition)
	b.createOrders(nodetest.OrdersID)
	b.MustWrite("orders", 0, nodetest.OrdersID, "of another producer")
	b.expectSequence(id, 1, kerr.NotEnoughReplicas)
	b.expectSequence(id, 0, nil)
	b.expectSequence(id, 1, nil)

	// The Java client splits a batch that is too large, and resends the parts with their sequence numbers.
	large := batch.NewBuilder(0, -1, 1000).Producer(id+1, 0, 0).Append(nil, make([]byte, 2<<20)).Build()
	if code := b.WriteBatch("orders", 0, nodetest.OrdersID, large).ErrorCode; code != kerr.MessageTooLarge.Code {
		t.Fatalf("error code %d", code)
	}
	b.expectSequence(id+1, 1, kerr.NotEnoughReplicas)
	b.expectSequence(id+1, 0, nil)
}

func TestBatchDoesNotOvertakeOneInFlightToThePreviousLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, id := newProducerTest(t)
		b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...) // in leader epoch 1
		b.MustWrite("orders", 0, nodetest.OrdersID, "of another producer")
		b.expectSequence(id, 1, kerr.NotEnoughReplicas)
		b.expectSequence(id, 0, nil)
		virtualtime.Sleep(leaderChangeWindow)
		b.expectSequence(id+1, 70, nil)
	})
}

// OUT_OF_ORDER_SEQUENCE_NUMBER would stop a librdkafka producer for good.
func TestProducerContinuesInANewTopicOrCluster(t *testing.T) {
	b, id := newProducerTest(t)
	b.createOrders(nodetest.OrdersID)
	for _, foreign := range []int64{7, 5_000_000_000, id - 1<<50, id + 1<<50} {
		b.expectSequence(foreign, 70, kerr.NotEnoughReplicas)
	}
	b.expectSequence(7, 70, nil)

	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	b.createOrders(ident.UUID{0: 3, 15: 2})
	b.expectSequence(id, 70, kerr.NotEnoughReplicas)
	b.expectSequence(id, 70, nil)
}
