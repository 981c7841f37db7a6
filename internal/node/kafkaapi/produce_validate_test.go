package kafkaapi

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestValidationErrorsReachTheProducer(t *testing.T) {
	b := newFetchTest(t)
	first := b.producerIDs.allocated.first
	b.Apply(&metadata.ProducerIDsRecord{NextProducerID: first + 1000})
	for want, raw := range map[*kerr.Error][]byte{
		kerr.InvalidTimestamp:                   nodetest.BatchHiding(time.Now().Add(48 * time.Hour)),
		kerr.UnknownProducerID:                  nodetest.FirstBatchOf(first + 1<<30).Build(),
		kerr.TransactionalIDAuthorizationFailed: nodetest.FirstBatchOf(1).Transactional().Build(),
	} {
		got := b.WriteBatch("orders", 0, nodetest.OrdersID, raw)
		if got.ErrorCode != want.Code || got.ErrorMessage == nil {
			t.Errorf("%+v, want %s", got, want.Message)
		}
		if want == kerr.InvalidTimestamp && (len(got.ErrorRecords) != 1 || got.ErrorRecords[0].RelativeOffset != 1) {
			t.Errorf("record errors %+v, want index 1", got.ErrorRecords)
		}
	}
	if got := b.WriteBatch("orders", 0, nodetest.OrdersID, nodetest.FirstBatchOf(999).Build()); got.ErrorCode != 0 || got.BaseOffset != 0 {
		t.Errorf("a valid batch after the rejected ones: %+v", got)
	}
}

func TestValidationWaitsOutsideTheReplicaLock(t *testing.T) {
	b := newFetchTest(t)
	raw, err := new(batch.Rewriter).Compress(batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, 8<<20)).Build(), batch.Snappy)
	if err != nil {
		t.Fatal(err)
	}
	pool := b.memory.Decompression
	pool.TryAcquire(pool.Largest())
	offset := make(chan int64)
	go func() { offset <- b.WriteBatch("orders", 0, nodetest.OrdersID, raw).BaseOffset }()
	nodetest.Eventually(t, "the batch waits for memory", func() bool { return pool.Waiting() == 1 })
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	pool.Release(pool.Largest())
	if got := <-offset; got != 1 {
		t.Fatalf("offset %d, want 1", got)
	}
}

func TestUnseenProducerIDWaitsForMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ids allocatedIDs
		result := make(chan error)
		go func() { result <- ids.check(t.Context(), 1500, true) }()
		for _, end := range []int64{1000, 2000} {
			synctest.Wait()
			ids.advance(end)
		}
		if err := <-result; err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		for id := range int64(10) {
			if e, ok := errors.AsType[*produceError](ids.check(t.Context(), 2000+id, id == 0)); !ok || !e.code.Retriable {
				t.Fatalf("id %d: %v, want a retriable error", 2000+id, e)
			}
		}
		if waited := time.Since(start); waited != producerIDWait {
			t.Fatalf("10 unallocated ids waited %s", waited)
		}
	})
}

func TestForeignProducerIDIsAcceptedOnceTheControllerCannotAllocateIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const foreign = 1500
		ids := newTestBroker(t).producerIDs
		blocks := []int64{0, ids.allocated.first, ids.allocated.first + 1000} // the first from an earlier release's controller
		ids.askBlock = func(context.Context) (first int64, n int32, err error) {
			first, blocks = blocks[0], blocks[1:]
			return first, 1000, nil
		}
		if e, ok := errors.AsType[*produceError](ids.allocated.check(t.Context(), foreign, true)); !ok || !e.code.Retriable {
			t.Fatalf("an id that the controller may still allocate: %v, want a retriable error", e)
		}
		if err := ids.allocated.check(t.Context(), foreign, true); err != nil {
			t.Fatal(err)
		}
		if id, err := ids.allocate(t.Context()); err != nil || id != ids.allocated.first+1000 {
			t.Errorf("allocated id %d, %v; want the first after the skipped blocks", id, err)
		}
	})
}

func TestResponseListsInvalidRecordsUpToItsLimit(t *testing.T) {
	b := newFetchTest(t)
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: "cleanup.policy", Value: new("compact")})
	topic := kmsg.ProduceRequestTopic{Topic: "orders"}
	for _, keyless := range []int{3, 1500, 1500, 1500} {
		builder := batch.NewBuilder(0, -1, 1000).Append([]byte("k"), nil)
		for range keyless {
			builder.Append(nil, nil)
		}
		topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Records: builder.Build()})
	}
	response := <-b.Send(t.Context(), &kmsg.ProduceRequest{Version: 12, Acks: 1, Topics: []kmsg.ProduceRequestTopic{topic}})
	var listed []int
	for _, p := range response.(*kmsg.ProduceResponse).Topics[0].Partitions {
		listed = append(listed, len(p.ErrorRecords))
		for i, record := range p.ErrorRecords {
			if p.ErrorCode != kerr.InvalidRecord.Code || int(record.RelativeOffset) != i+1 || record.ErrorMessage == nil {
				t.Fatalf("error code %d, entry %d: %+v", p.ErrorCode, i, record)
			}
		}
	}
	if want := []int{3, 1000, 1000, 1}; !slices.Equal(listed, want) {
		t.Errorf("listed %v records, want %v", listed, want)
	}
}
