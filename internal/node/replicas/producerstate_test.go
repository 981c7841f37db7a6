package replicas

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// newValidatingBroker leads 2 partitions of orders. It knows 1,000 producer ids and has room for the state of 100.
func newValidatingBroker(t *testing.T) *testBroker {
	b := newTestBroker(t, vfs.NewMem())
	b.env.Memory.ProducerState = membudget.NewQuota(100 * log.ProducerBytes)
	b.Register()
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil), &metadata.ProducerIDsRecord{NextProducerID: 1000})...)
	return b
}

func TestRetentionIgnoresWrongHeaders(t *testing.T) {
	b := newValidatingBroker(t)
	b.WriteBatch("orders", 0, nodetest.OrdersID, nodetest.BatchHiding(time.Now()))
	b.hostedReplica(nodetest.OrdersID, 1).do(func(_ ident.Instant, p *exec.Partition) {
		if _, err := p.Log().AppendAsLeader(nodetest.BatchHiding(time.Now()), 1); err != nil { // not validated
			t.Error(err)
		}
	})
	for index := range int32(2) {
		b.MustWrite("orders", index, nodetest.OrdersID, "advances the high watermark")
		r := b.hostedReplica(nodetest.OrdersID, index)
		for i, want := range []ident.Offset{0, 3} {
			b.env.Clock.SetWallOffset(time.Duration(i) * 8 * 24 * time.Hour)
			if b.maintenance.retain(t.Context(), r); r.partition.Log().StartOffset() != want {
				t.Errorf("partition %d after %d days: log start %d, want %d", index, 8*i, r.partition.Log().StartOffset(), want)
			}
		}
	}
}

func TestRetentionWaitsForASecondClock(t *testing.T) {
	const ahead = 8 * 24 * time.Hour
	b := newValidatingBroker(t)
	b.env.Clock = loop.NewNodeClock()
	b.WriteBatch("orders", 0, nodetest.OrdersID, nodetest.BatchHiding(time.Now()))
	r := b.hostedReplica(nodetest.OrdersID, 0)
	expectStart := func(when string, want ident.Offset) {
		t.Helper()
		b.maintenance.retain(t.Context(), r)
		if got := r.partition.Log().StartOffset(); got != want {
			t.Fatalf("%s: the log starts at %d, want %d", when, got, want)
		}
	}
	b.env.Clock.SetWallOffset(ahead)
	expectStart("without another clock", 0)
	b.env.Clock.Observe(7, b.env.Clock.Now(), time.Now().UnixMilli())
	expectStart("with a right clock", 0)
	b.env.Clock.Observe(7, b.env.Clock.Now(), time.Now().Add(ahead).UnixMilli())
	expectStart("with a clock that agrees", 2)
}

func TestProducerEvictionSparesOtherPartitions(t *testing.T) {
	b := newValidatingBroker(t)
	write := func(index int32, id int64) int64 {
		return b.WriteBatch("orders", index, nodetest.OrdersID, nodetest.FirstBatchOf(id).Build()).BaseOffset
	}
	write(0, 999)
	for id := range int64(200) {
		write(1, id)
	}
	if len(b.producers.full) == 0 {
		t.Fatal("no eviction was requested")
	}
	b.producers.evict()
	if kept := b.env.Memory.ProducerState.Used() / log.ProducerBytes; kept != 75 {
		t.Errorf("%d producers kept, want 75", kept)
	}
	if quiet, recent := write(0, 999), write(1, 199); quiet != 0 || recent != 199 {
		t.Errorf("retries got offsets %d and %d, want 0 and 199", quiet, recent)
	}
}

func TestIdleProducersAreEvictedBeforeRecentOnes(t *testing.T) {
	b := newValidatingBroker(t)
	for index := range int32(2) {
		b.env.Clock.SetWallOffset(time.Duration(index+1) * 2 * producerRetryWindow)
		for id := range int64(70) {
			b.WriteBatch("orders", index, nodetest.OrdersID, nodetest.FirstBatchOf(id).Build())
		}
	}
	b.producers.evict()
	if offset := b.WriteBatch("orders", 1, nodetest.OrdersID, nodetest.FirstBatchOf(0).Build()).BaseOffset; offset != 0 {
		t.Errorf("a recent producer's retry was appended again at offset %d", offset)
	}
}
