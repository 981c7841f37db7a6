package replication

import "github.com/highwater-io/highwater/pkg/ident"

// FetchKey identifies a partition in a Fetch request: by topic ID, or by topic name up to version 12.
type FetchKey struct {
	Topic ident.UUID
	Name  string
	Index int32
}

// Special session IDs and epochs (KIP-227).
const (
	// NoSession is the session ID of a fetch without a session.
	NoSession int32 = 0
	// InitialSessionEpoch requests a new session. The request lists all partitions.
	InitialSessionEpoch int32 = 0
	// FinalSessionEpoch closes the session, if there is one. The request lists all partitions.
	FinalSessionEpoch int32 = -1
)

// FullFetch reports whether a request with this session epoch lists all partitions. Any other request is incremental.
func FullFetch(epoch int32) bool { return epoch == InitialSessionEpoch || epoch == FinalSessionEpoch }

// NextSessionEpoch returns the epoch that follows e. It wraps around to 1.
func NextSessionEpoch(e int32) int32 {
	if e < 0 {
		return FinalSessionEpoch
	}
	return max(e+1, 1)
}

// FetchSession is the broker's side of an incremental fetch session (KIP-227). It holds the client's latest fetch of each
// partition, and evaluates only the partitions that are ready:
//   - the client has changed their fetch;
//   - their replica has reported an update, such as Effects.Wake or a new high watermark or log start;
//   - their last result had records, an error or a divergence, so the client will fetch them again.
//
// The other partitions are delayed at their replicas and cost nothing. A fetch without a session uses a FetchSession
// that lasts for one request.
//
// P is the caller's state for each partition. A FetchSession is not safe for concurrent use.
type FetchSession[P any] struct {
	Epoch      int32 // the epoch that the next request must have
	partitions map[FetchKey]*SessionPartition[P]
	// ready holds the ready partitions, in the order in which they get space in a response.
	ready ring[P]
	// Evaluations counts the evaluations of partitions, which is the session's cost.
	Evaluations uint64
}

// SessionPartition is one partition of a FetchSession.
type SessionPartition[P any] struct {
	Key      FetchKey
	Fetch    Fetch // Again is set by NextFetch
	MaxBytes int
	Of       P

	// sent is set if the client has the last result, whose offsets follow.
	sent          bool
	highWatermark ident.Offset
	logStart      ident.Offset
	uploaded      ident.Offset
	lostBelow     ident.Offset

	fresh      bool                 // not evaluated since the request began
	next, prev *SessionPartition[P] // nil unless the partition is ready
	forgotten  bool
}

// ring is a circular list that links partitions through their own fields, so it does not allocate.
type ring[P any] struct {
	first *SessionPartition[P]
	size  int
}

// NewFetchSession creates an empty session. The request that creates it is its first.
func NewFetchSession[P any](partitions int) *FetchSession[P] {
	return &FetchSession[P]{Epoch: NextSessionEpoch(InitialSessionEpoch), partitions: make(map[FetchKey]*SessionPartition[P], partitions)}
}

// Len returns the number of partitions.
func (s *FetchSession[P]) Len() int { return len(s.partitions) }

// Ready returns the number of ready partitions.
func (s *FetchSession[P]) Ready() int { return s.ready.size }

// Put adds or replaces the fetch of a partition, and reports whether the partition is new. Its next result is sent even
// if nothing has changed.
func (s *FetchSession[P]) Put(key FetchKey, fetch Fetch, maxBytes int) (p *SessionPartition[P], added bool) {
	p = s.partitions[key]
	if p == nil {
		p = &SessionPartition[P]{Key: key, highWatermark: ident.UnknownOffset}
		s.partitions[key] = p
		added = true
	}
	fetch.Again = false
	p.Fetch = fetch
	p.MaxBytes = maxBytes
	p.sent = false
	s.MarkReady(p)
	return p, added
}

// Forget removes a partition and returns it, or nil if the session does not have it.
func (s *FetchSession[P]) Forget(key FetchKey) *SessionPartition[P] {
	p := s.partitions[key]
	if p != nil {
		delete(s.partitions, key)
		p.forgotten = true
		s.ready.remove(p)
	}
	return p
}

// MarkReady makes a partition ready, after those that already are.
func (s *FetchSession[P]) MarkReady(p *SessionPartition[P]) {
	if !p.forgotten && p.next == nil {
		s.ready.push(p)
	}
}

// Begin starts a request, which repeats the fetch of every ready partition. The replicas of the delayed partitions learn
// of the request through Reader.
func (s *FetchSession[P]) Begin() {
	for p, n := s.ready.first, s.ready.size; n > 0; p, n = p.next, n-1 {
		p.fresh = true
	}
}

// Take moves the ready partitions to the end of round, in order. The caller must pass them to Return.
func (s *FetchSession[P]) Take(round []*SessionPartition[P]) []*SessionPartition[P] {
	for s.ready.first != nil {
		p := s.ready.first
		s.ready.remove(p)
		round = append(round, p)
	}
	s.Evaluations += uint64(len(round))
	return round
}

// NextFetch returns the Fetch event for the partition's replica. Again is set except the first time in a request.
func (p *SessionPartition[P]) NextFetch() Fetch {
	fetch := p.Fetch
	fetch.Again = !p.fresh
	p.fresh = false
	return fetch
}

// Verdict is the outcome of evaluating a partition.
type Verdict uint8

// The verdict determines when a partition is evaluated next.
const (
	Delayed Verdict = iota // it has nothing to read: when its replica wakes it
	Waiting                // it is still ready: in the next round, at its current place
	Served                 // it had its turn: in the next round, after all others
)

// Return ends a round with a verdict on each partition. Waiting partitions precede those that became ready meanwhile.
func (s *FetchSession[P]) Return(round []*SessionPartition[P], verdict func(i int) Verdict) {
	for i := len(round) - 1; i >= 0; i-- {
		if p := round[i]; verdict(i) == Waiting && !p.forgotten {
			s.ready.remove(p)
			s.ready.push(p)
			s.ready.first = p
		}
	}
	for i, p := range round {
		if verdict(i) == Served {
			s.MarkReady(p)
		}
	}
}

// MustSend reports whether the response must include a result: it has records, an error, a redirect, a divergence, or an
// offset that the client does not know.
func (p *SessionPartition[P]) MustSend(a ReadResult, records bool) bool {
	known := p.sent && a.HighWatermark == p.highWatermark && a.LogStart == p.logStart &&
		a.Uploaded == p.uploaded && a.UploadsLostBelow == p.lostBelow
	return records || a.Code != None || a.Redirect || a.Diverging != NoEpochEnd || !known
}

// Urgent reports whether to respond without waiting for records. That applies to a follower that must fetch again, and
// to one that serves consumers and does not know the high watermark.
func (p *SessionPartition[P]) Urgent(a ReadResult) bool {
	return a.Code == None && (a.Superseded || a.ReadReplica && a.HighWatermark > p.highWatermark)
}

// MarkSent records a result that was sent. The result after an error is always sent, so that the client sees the error end.
func (p *SessionPartition[P]) MarkSent(a ReadResult) {
	p.sent = a.Code == None
	p.highWatermark = a.HighWatermark
	p.logStart = a.LogStart
	p.uploaded = a.Uploaded
	p.lostBelow = a.UploadsLostBelow
}

// All calls f with each partition, in no particular order.
func (s *FetchSession[P]) All(f func(*SessionPartition[P])) {
	for _, p := range s.partitions {
		f(p)
	}
}

// push adds p at the end.
func (r *ring[P]) push(p *SessionPartition[P]) {
	if r.first == nil {
		p.next, p.prev = p, p
		r.first = p
	} else {
		last := r.first.prev
		p.prev, p.next = last, r.first
		last.next, r.first.prev = p, p
	}
	r.size++
}

func (r *ring[P]) remove(p *SessionPartition[P]) {
	if p.next == nil {
		return
	}
	r.size--
	if r.size == 0 {
		r.first = nil
	} else {
		p.prev.next, p.next.prev = p.next, p.prev
		if r.first == p {
			r.first = p.next
		}
	}
	p.next, p.prev = nil, nil
}
