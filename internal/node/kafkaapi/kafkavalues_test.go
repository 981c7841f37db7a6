package kafkaapi

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
)

// The expected values in this file are the responses of Apache Kafka 4.1.2, unless noted.

func TestFetchEdgeCasesMatchKafka(t *testing.T) {
	b := newFetchTest(t)
	for range 2 {
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
		b.MustWrite("orders", 1, nodetest.OrdersID, "v")
	}
	fetch := func(edit func(*kmsg.FetchRequest, *kmsg.FetchRequestTopicPartition)) *kmsg.FetchResponse {
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0, 0)
		edit(req, &req.Topics[0].Partitions[0])
		return (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse)
	}
	type request = kmsg.FetchRequest
	type partition = kmsg.FetchRequestTopicPartition

	all := fetch(func(*request, *partition) {})
	if p := all.Topics[0].Partitions[0]; p.AbortedTransactions != nil {
		t.Errorf("read_uncommitted: aborted transactions %v, want null", p.AbortedTransactions)
	}
	if p := fetch(func(r *request, _ *partition) { r.IsolationLevel = 1 }).Topics[0].Partitions[0]; p.AbortedTransactions == nil {
		t.Error("read_committed: aborted transactions are null, want an empty list")
	}
	if p := fetch(func(_ *request, p *partition) { p.Partition = 9 }).Topics[0].Partitions[0]; p.AbortedTransactions == nil {
		t.Error("unknown partition: aborted transactions are null, want an empty list")
	}
	oneBatch := []int{partitionBytes(all)[0] / 2, 0}
	if got := partitionBytes(fetch(func(r *request, _ *partition) { r.MaxBytes = 0 })); !slices.Equal(got, oneBatch) {
		t.Errorf("response limit 0: got %v bytes, want %v", got, oneBatch)
	}
	if p := fetch(func(_ *request, p *partition) { p.FetchOffset = 3 }).Topics[0].Partitions[0]; p.ErrorCode != kerr.OffsetOutOfRange.Code || p.LogStartOffset != -1 {
		t.Errorf("offset out of range: code %d, log start %d, want -1", p.ErrorCode, p.LogStartOffset)
	}
	if p := fetch(func(_ *request, p *partition) { p.CurrentLeaderEpoch, p.LastFetchedEpoch = -2, -2 }).Topics[0].Partitions[0]; p.ErrorCode != 0 || len(p.RecordBatches) == 0 {
		t.Errorf("epochs -2: %+v, want records", p)
	}
	// Kafka rejects this one with UNKNOWN_SERVER_ERROR.
	if code := fetch(func(r *request, _ *partition) { r.IsolationLevel = 2 }).ErrorCode; code != kerr.InvalidRequest.Code {
		t.Errorf("unknown isolation level: code %d", code)
	}
}

func TestListOffsetsChecksTheRequestBeforeTheTopic(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	if got := b.ListOffsets(10, replicas.TimestampLatest, replicas.TimestampLatest); len(got) != 1 || got[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("duplicate partition: %+v", got)
	}
	if got := b.ListOffsets(10, -9)[0]; got.ErrorCode != kerr.UnsupportedVersion.Code {
		t.Errorf("unknown timestamp: %+v", got)
	}
}

func TestDeleteRecordsUsesTheLastOffsetOfADuplicatePartition(t *testing.T) {
	b := newFetchTest(t)
	for range 3 {
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	}
	req := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "orders", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 3}, {Offset: 1}}},
	}}
	got := (<-b.Send(t.Context(), req)).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions
	if len(got) != 1 || got[0].ErrorCode != 0 || got[0].LowWatermark != 1 {
		t.Errorf("got %+v, want one entry with low watermark 1", got)
	}
	b.ExpectOffset(replicas.TimestampEarliest, 1, nil)
}

func TestInitProducerIDRejectsInconsistentRequests(t *testing.T) {
	b := newTestBroker(t)
	for name, req := range map[string]*kmsg.InitProducerIDRequest{
		"empty transactional id": {Version: 5, TransactionalID: new(""), ProducerID: -1, ProducerEpoch: -1},
		"id without epoch":       {Version: 5, ProducerID: 7, ProducerEpoch: -1},
		"epoch without id":       {Version: 5, ProducerID: -1, ProducerEpoch: 3},
	} {
		if code := (<-b.Send(t.Context(), req)).(*kmsg.InitProducerIDResponse).ErrorCode; code != kerr.InvalidRequest.Code {
			t.Errorf("%s: code %d, want INVALID_REQUEST", name, code)
		}
	}
}

func TestInternalTopicIsMarkedAndKeepsItsRecords(t *testing.T) {
	const name = "__transaction_state"
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords(name, nodetest.OrdersID, 1, nil)...)
	req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 10, Topics: []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: name}, {Topic: "no spaces!"}}}
	got := (<-b.Send(t.Context(), req)).(*kmsg.DescribeTopicPartitionsResponse).Topics
	if !got[0].IsInternal || got[0].AuthorizedOperations != 3576 || got[1].ErrorCode != kerr.InvalidTopicException.Code {
		t.Errorf("DescribeTopicPartitions: %+v", got)
	}
	if code := (<-b.DeleteRecords(name, 0, 0, 0)).ErrorCode; code != kerr.InvalidTopicException.Code {
		t.Errorf("DeleteRecords: code %d, want INVALID_TOPIC_EXCEPTION", code)
	}
}
