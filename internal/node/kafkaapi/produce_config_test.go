package kafkaapi

import (
	"bytes"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func (b *testBroker) configureOrders(name, value string) {
	b.Apply(&metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: name, Value: &value})
}

func gzipped(t *testing.T, builder *batch.Builder) []byte {
	raw, err := new(batch.Rewriter).Compress(builder.Build(), batch.Gzip)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

func TestLeaderStoresBatchesInTheTopicsCodec(t *testing.T) {
	b := newFetchTest(t)
	b.Apply(&metadata.ProducerIDsRecord{NextProducerID: 1000})
	value := bytes.Repeat([]byte("value"), 100)
	for offset, c := range []struct {
		config string
		want   batch.Compression
	}{
		{"producer", batch.Gzip}, {"uncompressed", batch.None}, {"snappy", batch.Snappy}, {"lz4", batch.LZ4}, {"zstd", batch.Zstd}, {"gzip", batch.Gzip},
	} {
		b.configureOrders(topicconfig.CompressionType, c.config)
		for range 2 { // the second is a retry
			raw := gzipped(t, batch.NewBuilder(0, -1, 1000).Producer(7, 0, int32(offset)).Append(nil, value))
			if got := b.WriteBatch("orders", 0, nodetest.OrdersID, raw); got.ErrorCode != 0 || got.BaseOffset != int64(offset) {
				t.Fatalf("%s: %+v", c.config, got)
			}
		}
		fetched := (<-b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, 0, 0, int64(offset)))).(*kmsg.FetchResponse)
		stored := fetched.Topics[0].Partitions[0].RecordBatches
		if h, _ := batch.ParseHeader(stored); batch.Verify(stored) != nil || h.Compression() != c.want || h.ProducerID != 7 {
			t.Errorf("%s: stored %+v, %v", c.config, h, batch.Verify(stored))
		}
		for record, err := range batch.Records(stored) {
			if err != nil || record.Timestamp != 1000 || !bytes.Equal(record.Value, value) {
				t.Errorf("%s: record %+v, %v", c.config, record, err)
			}
		}
		if used := b.memory.Decompression.Used(); used != 0 {
			t.Errorf("%s: %d bytes remain reserved", c.config, used)
		}
	}
}

func TestMaxMessageBytesAppliesAfterRecompression(t *testing.T) {
	b := newFetchTest(t)
	b.configureOrders(topicconfig.CompressionType, "uncompressed")
	b.configureOrders(topicconfig.MaxMessageBytes, "1000")
	got := b.WriteBatch("orders", 0, nodetest.OrdersID, gzipped(t, batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, 1000))))
	if got.ErrorCode != kerr.MessageTooLarge.Code {
		t.Errorf("%+v", got)
	}
}

func TestRecompressionWaitsOutsideTheReplicaLock(t *testing.T) {
	b := newFetchTest(t)
	b.configureOrders(topicconfig.CompressionType, "zstd")
	pool := b.memory.Decompression
	pool.TryAcquire(pool.Largest())
	offset := make(chan int64)
	go func() {
		offset <- b.WriteBatch("orders", 0, nodetest.OrdersID, batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, 512<<10)).Build()).BaseOffset
	}()
	nodetest.Eventually(t, "the batch waits for memory", func() bool { return pool.Waiting() == 1 })
	b.configureOrders(topicconfig.CompressionType, "producer")
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	pool.Release(pool.Largest())
	if got := <-offset; got != 1 {
		t.Fatalf("offset %d, want 1", got)
	}
}

func TestTimestampBeforeMaxRejectsOldRecords(t *testing.T) {
	b := newFetchTest(t)
	b.configureOrders(topicconfig.MessageTimestampBeforeMaxMs, "86400000")
	for age, want := range map[time.Duration]int16{time.Hour: 0, 48 * time.Hour: kerr.InvalidTimestamp.Code} {
		raw := batch.NewBuilder(0, -1, time.Now().Add(-age).UnixMilli()).Append(nil, nil).Build()
		if got := b.WriteBatch("orders", 0, nodetest.OrdersID, raw); got.ErrorCode != want {
			t.Errorf("%s old: error code %d, want %d", age, got.ErrorCode, want)
		}
	}
}

func TestMaxDecompressedMessageBytesLimitsEachCompressedRecord(t *testing.T) {
	b := newFetchTest(t)
	b.configureOrders(topicconfig.MaxDecompressedMessageBytes, "1000")
	const otherFields = 7 // attributes, 2 deltas, 3 bytes of lengths and the header count
	records := func(bytes int) *batch.Builder {
		return batch.NewBuilder(0, -1, 1000).Append(nil, make([]byte, 900)).Append(nil, make([]byte, bytes-otherFields))
	}
	for name, c := range map[string]struct {
		raw  []byte
		want int16
	}{
		"at the limit":    {gzipped(t, records(1000)), 0},
		"above the limit": {gzipped(t, records(1001)), kerr.InvalidRecord.Code},
		"uncompressed":    {records(1001).Build(), 0},
	} {
		if got := b.WriteBatch("orders", 0, nodetest.OrdersID, c.raw); got.ErrorCode != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
