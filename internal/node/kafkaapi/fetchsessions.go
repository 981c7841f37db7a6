package kafkaapi

import (
	"math"
	"math/rand/v2"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/replication"
)

// fetchSessions are the sessions of all readers of this node (KIP-227).
type fetchSessions struct {
	clock   loop.Clock
	metrics fetchSessionMetrics

	mu     sync.Mutex
	cache  *replication.SessionCache[*fetchReader]
	shares sessionShares
}

func newFetchSessions(c loop.Clock) *fetchSessions {
	return &fetchSessions{clock: c, metrics: newFetchSessionMetrics(), cache: replication.NewSessionCache[*fetchReader]()}
}

// add starts a session with a reader's first fetch, if there is a slot and memory for one.
func (s *fetchSessions) add(r *fetchReader, body *kmsg.FetchRequest, partitions int) {
	s.mu.Lock()
	fits, evicted := s.reserve(r, body, partitions)
	if fits {
		id := int32(0)
		for id == replication.NoSession || s.cache.Get(id) != nil {
			id = 1 + rand.Int32N(math.MaxInt32)
		}
		added, replaced := s.cache.Add(s.clock.Now(), id, r, !r.consumer, partitions)
		if added != nil {
			r.session = true
			r.id = id
			r.cached = added
		} else {
			r.memory.release()
		}
		if replaced != nil {
			replaced.Session.memory.release()
			evicted = append(evicted, replaced.Session)
		}
	}
	s.mu.Unlock()
	s.closeEvicted(evicted)
}

// used records a request after which the session has the given number of partitions. It ends a session that is empty
// or has outgrown the memory budget; the client then falls back to full fetch requests.
func (s *fetchSessions) used(r *fetchReader, body *kmsg.FetchRequest, partitions int) {
	var evicted []*fetchReader
	s.mu.Lock()
	switch {
	case s.cache.Get(r.id) != r.cached: // evicted since the request arrived
	case partitions == 0:
		s.remove(r)
	default:
		s.cache.Touch(s.clock.Now(), r.cached, partitions)
		var fits bool
		if fits, evicted = s.reserve(r, body, partitions); !fits {
			s.remove(r)
			evicted = append(evicted, r)
		}
	}
	s.mu.Unlock()
	s.closeEvicted(evicted)
}

// reserve grows a session's reservation, evicting idle sessions if it does not fit. The mutex is held.
func (s *fetchSessions) reserve(r *fetchReader, body *kmsg.FetchRequest, partitions int) (fits bool, evicted []*fetchReader) {
	if r.memory.grow(body, partitions) {
		return true, nil
	}
	for _, idle := range s.cache.RemoveIdle(s.clock.Now()) {
		idle.Session.memory.release()
		evicted = append(evicted, idle.Session)
	}
	return r.memory.grow(body, partitions), evicted
}

// abandon frees a session whose ID the client never learns.
func (s *fetchSessions) abandon(r *fetchReader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cache.Get(r.id) == r.cached {
		s.remove(r)
	}
}

// remove frees a session's slot and memory. The mutex is held.
func (s *fetchSessions) remove(r *fetchReader) {
	s.cache.Remove(r.cached)
	r.memory.release()
}

func (s *fetchSessions) closeEvicted(evicted []*fetchReader) {
	for _, r := range evicted {
		s.metrics.evictions.Inc()
		r.close()
	}
}

// find returns the session that a request names, or nil if it belongs to another replica or principal.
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
	s.remove(r)
	s.mu.Unlock()
	r.close()
}

// resume continues a session. A request that arrives while the previous one is delayed overtakes it, which lets a reader
// change its partitions without waiting. A pipelined follower's request queues behind it instead.
func (s *fetchSessions) resume(op *fetchOp, body *kmsg.FetchRequest) {
	r := s.find(op.req, body)
	if r == nil {
		op.reject(kerr.FetchSessionIDNotFound)
		return
	}
	op.reader = r
	r.mu.Lock()
	r.awaitPredecessor(body.SessionEpoch)
	var code *kerr.Error
	switch {
	case r.closed:
		code = kerr.FetchSessionIDNotFound
	case body.SessionEpoch != r.parts.Epoch:
		code = kerr.InvalidFetchSessionEpoch
	case !r.admits(op):
		code = kerr.InvalidFetchSessionEpoch
	case r.byID != (body.Version >= 13):
		code = kerr.FetchSessionTopicIDError
	}
	if code != nil {
		r.mu.Unlock()
		op.reject(code)
		return
	}
	r.advanceEpoch()
	r.window = op.window
	if r.op == nil {
		r.op = op
		r.mu.Unlock()
		op.begin()
		if op.pipelined() {
			go loop.Run(op) // the connection's goroutine must read the next acknowledgement, even if the disk is slow
		} else {
			loop.Run(op)
		}
		return
	}
	r.queue = append(r.queue, op)
	r.op.overtaken = r.op.overtaken || !op.pipelined()
	r.op.wakeLocked(nil)
	r.mu.Unlock()
}
