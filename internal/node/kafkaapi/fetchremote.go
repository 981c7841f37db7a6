package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/tiering"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/wire"
)

// RemoteReader returns records that only the bucket has, without blocking.
type RemoteReader func(tiering.Query) tiering.Records

// readRemote adds a partition's records from the bucket. Until they are loaded, the partition counts as one without new records,
// so it does not delay the others of the fetch.
func (op *fetchOp) readRemote(l *partitionFetchResult, slot *readerSlot) {
	h := op.reader.handler
	records := tiering.Records{Invalid: true}
	if h.remote != nil {
		q := tiering.Query{Partition: l.id, Waiter: slot, Held: op.remoteHeld, Selection: layout.Selection{
			From: l.result.From, Below: l.result.Below, MaxBytes: l.request.MaxBytes, MinOne: l.request.MinOne,
		}}
		if h.tenancy.limitsToShare(op.req) {
			q.Principal = op.req.Principal.String()
		}
		records = h.remote(q)
	}
	if records.Invalid {
		l.response = wire.NewFetchPartition(l.key.Index)
		l.reject(kerr.KafkaStorageError)
	}
	op.remoteHeld += records.Held
	a := &l.response
	// Waiting for fetch.min.bytes would gain nothing, because a response gets no more than the cache has.
	l.urgent = l.urgent || records.Bytes > 0
	l.bytes, l.offsets = records.Bytes, offsetsIn(records.Batches, l.result.From)
	a.Release = records.Release
	for _, batches := range records.Batches {
		a.Records = append(a.Records, wire.Segment{Bytes: batches, Lent: true})
	}
	if l.request.ReadCommitted {
		for _, t := range records.Aborts {
			a.AbortedTransactions = append(a.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: t.ProducerID, FirstOffset: int64(t.First)})
		}
	}
}
