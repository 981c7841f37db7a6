package kafkaapi

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// A leader that has lost both the quorum and one of its in-sync followers may have a successor. Its consumers would see no new
// records until their next metadata refresh, minutes later. It therefore disconnects those that have read everything, which
// makes them refresh now. If the quorum is lost instead, they return and have missed nothing, because no record can be committed.

var errIsolatedLeader = errors.New("this leader has lost the quorum and an in-sync follower; the consumer will look for a new leader")

// isolation tracks this broker's current loss of the quorum. It is safe for concurrent use.
type isolation struct {
	clock         loop.Clock
	reachesQuorum func() bool
	// doubtsUntil is the ident.Instant that ends doubtFor after the first consumer was disconnected, or 0 if none was.
	doubtsUntil atomic.Int64
}

func (i *isolation) active() bool {
	if !i.reachesQuorum() {
		return true
	}
	if i.doubtsUntil.Load() != 0 { // Most calls thus write nothing that other cores read.
		i.doubtsUntil.Store(0)
	}
	return false
}

func (i *isolation) disconnected() {
	i.doubtsUntil.CompareAndSwap(0, int64(i.clock.Now().Add(doubtFor)))
}

// doubtsLeadership reports whether the first consumers that were disconnected may still be looking for a new leader.
func (i *isolation) doubtsLeadership() bool {
	return i.clock.Now() < ident.Instant(i.doubtsUntil.Load())
}

// disconnectIfDeposed precedes a consumer's response without records. A new connection is spared, so that a client that has no
// other broker can still use this one. The reader's mutex is not held.
func (op *fetchOp) disconnectIfDeposed() {
	r, h := op.reader, op.reader.handler
	if !h.isolation.active() || op.req.ConnectionAge() < replication.ReadLeaseDuration {
		return
	}
	var keys []replication.FetchKey
	r.mu.Lock()
	r.parts.All(func(p *readerPart) { keys = append(keys, p.Key) })
	r.mu.Unlock()
	image := h.replicas.Image()
	deposed := slices.ContainsFunc(keys, func(key replication.FetchKey) bool {
		topic, code := resolveTopic(image, r.byID, key.Name, key.Topic)
		if code != nil {
			return false
		}
		replica, code := h.replicas.Hosted(topic, key.Index)
		return code == nil && replica.MayBeDeposed()
	})
	if deposed {
		h.isolation.disconnected()
		op.req.CloseAfterReply(errIsolatedLeader)
	}
}
