package kafkaapi

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// maxUnseenProducerIDs is how far the controller can plausibly be ahead of this broker's metadata: 100 blocks.
	maxUnseenProducerIDs = 100_000
	// producerIDWait is how long a batch waits for the metadata record that allocates its producer id.
	producerIDWait = time.Second
)

// allocatedIDs tracks which producer ids the controller can still allocate. State kept for such an id would later be
// inherited by a real producer, whose first batches could then be dropped as duplicates. Any other id is safe to accept.
type allocatedIDs struct {
	// first is the start of the cluster's range. end is lower if Kafka or an early release has counted from 0, and a
	// Kafka controller continues to.
	first int64
	// skipBlock asks the controller for a block in the background, and advances end. It must not block.
	skipBlock func()

	end atomic.Int64 // no lower id will be allocated

	mu       sync.Mutex
	advanced chan struct{} // closed when end rises; nil without waiters
}

// advance records that no id below end will be allocated.
func (a *allocatedIDs) advance(end int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if end <= a.end.Load() {
		return
	}
	a.end.Store(end)
	if a.advanced != nil {
		close(a.advanced)
		a.advanced = nil
	}
}

// reserved reports whether the controller may still allocate id.
func (a *allocatedIDs) reserved(id int64) bool {
	end := a.end.Load()
	within := func(from int64) bool { return id >= from && id-from < ident.ProducerIDSpan }
	return within(end) || within(max(end, a.first))
}

// own reports whether id is in the range that this cluster currently allocates from, and has been allocated. A restore
// moves the range above that of its source, whose ids remain foreign.
func (a *allocatedIDs) own(id int64) bool {
	end := a.end.Load()
	return id < end && (id >= max(a.first, end-ident.ProducerIDSpan) || end < a.first)
}

// check returns an error if id is reserved. A producer can get an id from another broker and use it here before the
// metadata arrives, so a plausible id waits briefly and never gets a fatal error.
func (a *allocatedIDs) check(ctx context.Context, id int64, mayWait bool) error {
	if !a.reserved(id) {
		return nil
	}
	switch end := a.end.Load(); {
	case end < a.first:
		// The next allocation moves the controller to the cluster's range, which releases all lower ids.
		// Nothing else would cause one if all producers got their ids from an earlier cluster.
		a.skipBlock()
	case id-end >= maxUnseenProducerIDs:
		return &produceError{kerr.UnknownProducerID, fmt.Sprintf("producer id %d was never allocated; get one with InitProducerId", id)}
	}
	if !mayWait || !a.await(ctx, id) {
		return &produceError{kerr.RequestTimedOut, fmt.Sprintf("producer id %d is not in this broker's metadata; retry if it came from InitProducerId", id)}
	}
	return nil
}

func (a *allocatedIDs) await(ctx context.Context, id int64) bool {
	ctx, cancel := context.WithTimeout(ctx, producerIDWait)
	defer cancel()
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.reserved(id) {
		if ctx.Err() != nil {
			return false
		}
		if a.advanced == nil {
			a.advanced = make(chan struct{})
		}
		advanced := a.advanced
		a.mu.Unlock()
		select {
		case <-advanced:
		case <-ctx.Done():
		}
		a.mu.Lock()
	}
	return true
}
