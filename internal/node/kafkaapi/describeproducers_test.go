package kafkaapi

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestDescribeProducersListsTheProducersOfLocalReplicas(t *testing.T) {
	b := newBrokerWithOrders(t)
	b.Apply(&metadata.ProducerIDsRecord{NextProducerID: 1000})
	for _, id := range []int64{9, 7} {
		if result := b.WriteBatch("orders", 0, nodetest.OrdersID, nodetest.FirstBatchOf(id).AppendAt(1000+id, nil, nil).Build()); result.ErrorCode != 0 {
			t.Fatalf("produce: error code %d", result.ErrorCode)
		}
	}
	b.MustWrite("orders", 0, nodetest.OrdersID, "not idempotent")
	resp := (<-b.Send(t.Context(), &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
		{Topic: "orders", Partitions: []int32{0, 1, 2}}, {Topic: "other", Partitions: []int32{0}}, {Topic: "a b", Partitions: []int32{0}},
	}})).(*kmsg.DescribeProducersResponse)

	var codes []int16
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			codes = append(codes, p.ErrorCode)
		}
	}
	if want := []int16{0, kerr.NotLeaderForPartition.Code, kerr.UnknownTopicOrPartition.Code, kerr.UnknownTopicOrPartition.Code, kerr.InvalidTopicException.Code}; !slices.Equal(codes, want) {
		t.Errorf("error codes %v, want %v", codes, want)
	}
	var got [][6]int64
	for _, p := range resp.Topics[0].Partitions[0].ActiveProducers {
		got = append(got, [6]int64{p.ProducerID, int64(p.ProducerEpoch), int64(p.LastSequence), p.LastTimestamp, int64(p.CoordinatorEpoch), p.CurrentTxnStartOffset})
	}
	if want := [][6]int64{{7, 0, 1, 1007, -1, -1}, {9, 0, 1, 1009, -1, -1}}; !slices.Equal(got, want) {
		t.Errorf("producers %v, want %v", got, want)
	}
}
