package replicas

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/kafka/tenantlimit"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// tenantTable is a broker with a compacted topic whose tenant has a size limit of 2 MiB.
type tenantTable struct{ *testBroker }

func newTenantTable(t *testing.T) tenantTable {
	b := tenantTable{newTestBroker(t, vfs.NewMem())}
	b.Register()
	b.limit(2 << 20)
	b.Apply(append(nodetest.TopicRecords("shop.prices", nodetest.OrdersID, 1, nil),
		topicConfigs("shop.prices", "cleanup.policy", "compact", "retention.bytes", "2097152")...)...)
	return b
}

func (b tenantTable) limit(bytes int64) {
	update := tenantlimit.Update(b.env.Image(), map[string]tenantlimit.Limits{"shop.": {PartitionBytes: bytes}})
	b.Apply(marks.Records(nil, &update.Resources[0])...)
}

// mark gives the topic the quota of one that a client has created.
func (b tenantTable) mark() {
	b.Apply(&metadata.ConfigRecord{
		ResourceType: metadata.ResourceBroker, ResourceName: tenantlimit.MarksResourceName, Name: nodetest.OrdersID.String(), Value: new("2097152"),
	})
}

// put reports whether a record was accepted, and fails the test for any other error than a full partition.
func (b tenantTable) put(key string, value []byte) bool {
	b.T.Helper()
	builder := batch.NewBuilder(0, -1, 1000)
	builder.Append([]byte(key), value)
	p := b.WriteBatch("shop.prices", 0, nodetest.OrdersID, builder.Build())
	if p.ErrorCode != 0 && (p.ErrorCode != kerr.KafkaStorageError.Code || !strings.Contains(*p.ErrorMessage, "maxRetentionSize")) {
		b.T.Fatalf("got %+v", p)
	}
	return p.ErrorCode == 0
}

// quarterMiB is a value of which 8 fill the table.
var quarterMiB = make([]byte, 256<<10)

func (b tenantTable) fill(key func(int) string) {
	b.T.Helper()
	for i := range 9 {
		if accepted := b.put(key(i), quarterMiB); accepted != (i < 8) {
			b.T.Fatalf("record %d: accepted is %t", i, accepted)
		}
	}
}

func TestAFullTableRejectsWritesAndKeepsItsKeys(t *testing.T) {
	b := newTenantTable(t)
	b.fill(func(i int) string { return fmt.Sprint("sku", i) })
	r := b.hostedReplica(nodetest.OrdersID, 0)
	b.env.Clock.SetWallOffset(8 * 24 * time.Hour)
	b.maintenance.retain(t.Context(), r)
	b.compactDue()
	if keys := len(b.records(r)); keys != 8 || b.put("sku8", quarterMiB) {
		t.Fatalf("after 8 days, %d of 8 keys are left, or the table is no longer full", keys)
	}
	if !b.put("sku0", nil) {
		t.Fatal("a tombstone was rejected")
	}
	if b.compactDue(); !b.put("sku8", quarterMiB) || b.put("sku9", quarterMiB) {
		t.Fatal("deleting 1 key did not make room for exactly 1")
	}
	if b.limit(4 << 20); !b.put("sku9", quarterMiB) {
		t.Fatal("a higher limit made no room")
	}
}

func TestSupersededRecordsDoNotKeepATableFull(t *testing.T) {
	b := newTenantTable(t)
	b.fill(func(i int) string { return fmt.Sprint("sku", min(i, 6)) })
	if b.compactDue(); !b.put("sku6", quarterMiB) {
		t.Fatal("compaction made no room")
	}
}

func TestTombstonesExceedAQuotaOnlyUpToTwiceItsSize(t *testing.T) {
	b := newTenantTable(t)
	for i := range 17 {
		if accepted := b.put(fmt.Sprint(i, string(quarterMiB)), nil); accepted != (i < 16) {
			t.Fatalf("tombstone %d: accepted is %t", i, accepted)
		}
	}
}

func TestAFullPartitionIsReportedUntilItHasRoom(t *testing.T) {
	for _, policy := range []string{"compact", "delete"} {
		b := tenantTable{newTestBroker(t, vfs.NewMem())}
		b.Register()
		b.limit(2 << 20)
		b.mark()
		b.Apply(append(nodetest.TopicRecords("shop.prices", nodetest.OrdersID, 1, nil), topicConfigs("shop.prices", "cleanup.policy", policy)...)...)
		b.fill(func(i int) string { return fmt.Sprint("sku", i) })
		expect := func(want ...nodeapi.FullPartition) {
			t.Helper()
			b.full.survey()
			if metric := (partitionCollector{b.env, b.hosted, b.assigner}).see().atSizeLimit; !slices.Equal(b.full.list(), want) || metric != len(want) {
				t.Fatalf("%s: the report is %+v and the metric %d, want %+v", policy, b.full.list(), metric, want)
			}
		}
		expect(nodeapi.FullPartition{TopicID: nodetest.OrdersID, LimitBytes: 2 << 20})
		b.limit(4 << 20)
		expect()
	}
}

func TestAFullPartitionAcknowledgesTheRetryOfAStoredBatch(t *testing.T) {
	b := newTenantTable(t)
	b.Apply(&metadata.ProducerIDsRecord{NextProducerID: 1000})
	write := func(sequence int32) int16 {
		records := batch.NewBuilder(0, -1, 1000).Producer(7, 0, sequence).Append(fmt.Append(nil, sequence), quarterMiB).Build()
		return b.WriteBatch("shop.prices", 0, nodetest.OrdersID, records).ErrorCode
	}
	for sequence := range int32(8) {
		write(sequence)
	}
	if retry, next := write(7), write(8); retry != 0 || next != kerr.KafkaStorageError.Code {
		t.Fatalf("the retry got code %d, and the next batch %d", retry, next)
	}
}

func TestDeleteRecordsMakesRoomInAnActiveSegmentAboveTheLimit(t *testing.T) {
	b := tenantTable{newTestBroker(t, vfs.NewMem())}
	b.Register()
	b.Apply(append(nodetest.TopicRecords("shop.prices", nodetest.OrdersID, 1, nil), topicConfigs("shop.prices", "retention.ms", "-1")...)...)
	for range 9 {
		b.put("sku", quarterMiB)
	}
	b.mark()
	if b.limit(2 << 20); b.put("sku", quarterMiB) {
		t.Fatal("the limit does not apply")
	}
	wantDeleted(t, <-b.DeleteRecords("shop.prices", 0, 9, time.Minute), nil, 9)
	if b.maintenance.retain(t.Context(), b.hostedReplica(nodetest.OrdersID, 0)); !b.put("sku", quarterMiB) {
		t.Fatal("an empty partition is still full")
	}
}
