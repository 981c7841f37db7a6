package kafkaapi

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
)

// verifyingFetch verifies the records that a fetch has found, and responds. It reads up to fetchMaxBytes from the disk, so it
// needs its own goroutine: that of the evaluation may have produce responses to send.
type verifyingFetch struct {
	op     *fetchOp
	enough bool
}

// Run implements loop.Task.
func (v verifyingFetch) Run(in *loop.Inline) {
	op := v.op
	defer op.recycle()
	defer op.relay.round.Leave()
	if op.reader.consumer {
		deferredMeter(op.reader.handler.quotas, op.req)(op.verifyRecords)
	} else {
		op.verifyRecords()
	}
	op.deferToProducers()
	op.finish(v.enough, in)
}

func (op *fetchOp) hasUnverifiedRecords() bool {
	for i := range op.results {
		if records := op.results[i].records; records != nil && records.Unverified() {
			return true
		}
	}
	return false
}

// verifyRecords replaces corrupt records with an error.
func (op *fetchOp) verifyRecords() {
	for i, p := range op.round {
		l := &op.results[i]
		if l.records == nil || p.Of.watch.Verify(l.records) == nil {
			continue
		}
		l.records.Release()
		leaderLog := l.response.UnknownTags
		*l = partitionFetchResult{key: l.key, id: l.id, topic: l.topic, request: l.request, response: wire.NewFetchPartition(l.key.Index)}
		l.response.UnknownTags = leaderLog
		l.reject(kerr.KafkaStorageError)
	}
}
