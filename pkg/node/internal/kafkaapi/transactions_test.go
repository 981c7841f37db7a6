package kafkaapi

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/membudget"
	"github.com/highwater-io/highwater/internal/txn"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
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

func (m quotaMemory) Fits(_ string, bytes int64, _ bool) bool { return m.Used()+bytes <= m.Capacity() }
func (m quotaMemory) Charge(_ string, bytes int64)            { m.Overdraw(bytes) }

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
