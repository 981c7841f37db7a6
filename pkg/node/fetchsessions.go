package node

import (
	"math"
	"math/rand/v2"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/replication"
	"github.com/highwater-io/highwater/pkg/wire"
)

// fetchSessions are the sessions of all readers of this node (KIP-227).
type fetchSessions struct {
	clock   clock
	metrics fetchSessionMetrics

	mu    sync.Mutex
	cache *replication.SessionCache[*fetchReader]
}

func newFetchSessions(c clock) *fetchSessions {
	return &fetchSessions{clock: c, metrics: newFetchSessionMetrics(), cache: replication.NewSessionCache[*fetchReader]()}
}

// add makes a reader's fetch the first of a session, if there is room for one.
func (s *fetchSessions) add(r *fetchReader, partitions int) {
	s.mu.Lock()
	var added, evicted *replication.CachedSession[*fetchReader]
	id := int32(0)
	for id == replication.NoSession || s.cache.Get(id) != nil {
		id = 1 + rand.Int32N(math.MaxInt32)
	}
	if added, evicted = s.cache.Add(s.clock.now(), id, r, !r.consumer, partitions); added != nil {
		r.session, r.id, r.cached = true, id, added
	}
	s.mu.Unlock()
	if evicted != nil {
		s.metrics.evictions.Inc()
		evicted.Session.close()
	}
}

// used notes a request, and that the session has so many partitions by now. One without any is over.
func (s *fetchSessions) used(r *fetchReader, partitions int) {
	s.mu.Lock()
	if partitions == 0 {
		s.cache.Remove(r.cached)
	} else {
		s.cache.Touch(s.clock.now(), r.cached, partitions)
	}
	s.mu.Unlock()
}

// find is the session that a request names, if it is its own: nobody goes on with another's.
func (s *fetchSessions) find(req *wire.Request, body *kmsg.FetchRequest) *fetchReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	cached := s.cache.Get(body.SessionID)
	if cached == nil {
		return nil
	}
	r := cached.Session
	if id, _ := wire.FetchReplica(body); int32(r.replica) != id || r.principal != req.Principal {
		return nil
	}
	return r
}

// end closes the session that a full request names.
func (s *fetchSessions) end(req *wire.Request, body *kmsg.FetchRequest) {
	r := s.find(req, body)
	if r == nil {
		return
	}
	s.mu.Lock()
	s.cache.Remove(r.cached)
	s.mu.Unlock()
	r.close()
}

// resume goes on with a session. A request that comes while the one before is held back overtakes it: a reader does that
// when it has a new question and the answer can wait no longer.
func (s *fetchSessions) resume(op *fetchOp, body *kmsg.FetchRequest) {
	r := s.find(op.req, body)
	if r == nil {
		op.refuse(kerr.FetchSessionIDNotFound)
		return
	}
	op.reader = r
	r.mu.Lock()
	var code *kerr.Error
	switch {
	case r.closed:
		code = kerr.FetchSessionIDNotFound
	case body.SessionEpoch != r.parts.Epoch:
		code = kerr.InvalidFetchSessionEpoch
	case r.next != nil:
		// The one before has not begun, and what it changes must not be passed over. The reader starts anew.
		code = kerr.InvalidFetchSessionEpoch
	case r.byID != (body.Version >= 13):
		code = kerr.FetchSessionTopicIDError
	}
	if code != nil {
		r.mu.Unlock()
		op.refuse(code)
		return
	}
	r.parts.Epoch = replication.NextSessionEpoch(r.parts.Epoch)
	if r.op == nil {
		r.op = op
		r.mu.Unlock()
		op.begin(body)
		return
	}
	r.next = op
	r.op.overtaken = true
	r.op.wakeLocked()
	r.mu.Unlock()
}
