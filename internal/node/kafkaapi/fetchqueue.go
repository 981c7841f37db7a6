package kafkaapi

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/kafka/fetchstream"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A session can have several requests at the leader, which get their responses in order. An ordinary request overtakes the
// one that is held. A pipelined one changes the session on arrival, so that its acknowledgements count immediately,
// and then waits for its turn to carry records.

// maxCarriedOver limits the ready partitions that pass from one replica fetch to the next without a response. Each
// request reads them again, so adding thousands of empty partitions to a session would take quadratic time.
const maxCarriedOver = 64

func (op *fetchOp) pipelined() bool { return op.window > 1 }

// probes reports whether the request only measures the round trip. Any other gets a batch even beyond its size limit.
func (op *fetchOp) probes() bool { return op.window > 0 && op.maxBytes == 0 }

// admits reports whether a request can join the queue. One that overtakes must be alone there, because the changes of
// a request that has not begun must not be passed over. The mutex is held.
func (r *fetchReader) admits(op *fetchOp) bool {
	if len(r.queue) == 0 {
		return true
	}
	return op.pipelined() && r.queue[0].pipelined() && len(r.queue) < fetchstream.MaxWindow+fetchstream.Spare
}

// windowExceeded reports whether the oldest request needs its response, so that the follower can send another. The
// mutex is held.
func (r *fetchReader) windowExceeded() bool { return len(r.queue) >= max(r.window, 1) }

// beginQueued applies the pipelined requests behind this one, which is about to be evaluated.
func (op *fetchOp) beginQueued() {
	r := op.reader
	if !op.pipelined() {
		return
	}
	var buffer [fetchstream.MaxWindow + fetchstream.Spare]*fetchOp
	r.mu.Lock()
	queued := append(buffer[:0], r.queue...)
	r.mu.Unlock()
	for _, later := range queued {
		later.begin()
	}
}

// advanceQueue removes the oldest request. It returns the next one, or all others if the session has ended. The mutex
// is held.
func (r *fetchReader) advanceQueue(ended bool) (next *fetchOp, unserved []*fetchOp) {
	if ended || len(r.queue) == 0 {
		unserved = r.queue
		r.op, r.queue = nil, nil
		return nil, unserved
	}
	next = r.queue[0]
	r.op, r.queue = next, slices.Delete(r.queue, 0, 1)
	if !r.consumer && !next.pipelined() && r.parts.Ready() >= maxCarriedOver {
		next.minBytes = 0
	}
	return next, nil
}

// leavesRecords reports whether a size limit has kept records out of the response.
func (op *fetchOp) leavesRecords() bool {
	for i := range op.results {
		if l := &op.results[i]; l.result.Code == replication.None && max(l.result.From, l.through.End) < l.result.Below {
			return true
		}
	}
	return false
}

// placeIn records that the result is sent, and marks its place in the partition's stream, if there is one.
func (l *partitionFetchResult) placeIn(stream *fetchstream.Sender) {
	if span, ok := stream.Respond(max(l.result.From, l.request.Offset), l.through); ok {
		fetchstream.SetSpan(&l.response.UnknownTags, span)
	}
}
