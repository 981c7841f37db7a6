package replication

import "slices"

// ReaderSession is a follower's side of an incremental fetch session with one broker (KIP-227). It tracks which fetch
// positions the broker has, so that a request carries only the changes. It is not safe for concurrent use.
//
// Several requests can be in flight. A request with the next session epoch overtakes one that the broker still delays,
// which then fails with INVALID_FETCH_SESSION_EPOCH.
type ReaderSession[K comparable] struct {
	id         int32
	epoch      int32  // of the next request
	generation int    // rises whenever the session is replaced
	requests   uint64 // the number of requests so far
	list       []*wantedPartition[K]
	index      map[K]*wantedPartition[K]
	changed    []*wantedPartition[K] // positions to send; some may have been dropped since
	dropped    []K                   // partitions to forget; some may be wanted again
	start      int                   // where the next full request begins
}

// wantedPartition is a partition that the follower fetches.
type wantedPartition[K comparable] struct {
	key       K
	position  FetchPosition
	sent      uint64 // the number of the request that carried the position, or 0
	inSession bool   // the broker may have the partition, at some position
	slot      int    // the index in ReaderSession.list
}

// ReaderRequest is one request of a ReaderSession.
type ReaderRequest[K comparable] struct {
	SessionID, SessionEpoch int32
	Partitions              []RequestedPartition[K]
	Forget                  []K
	generation              int
	number                  uint64
}

// RequestedPartition is one partition of a request.
type RequestedPartition[K comparable] struct {
	Key      K
	Position FetchPosition
}

// Full reports whether the request lists all partitions, to create a session.
func (r *ReaderRequest[K]) Full() bool { return r.SessionEpoch == InitialSessionEpoch }

// NewReaderSession creates a session without partitions. Its first request is full.
func NewReaderSession[K comparable]() *ReaderSession[K] {
	return &ReaderSession[K]{index: map[K]*wantedPartition[K]{}}
}

// Len returns the number of partitions.
func (s *ReaderSession[K]) Len() int { return len(s.list) }

// Changed reports whether there are positions that have not been sent.
func (s *ReaderSession[K]) Changed() bool { return len(s.changed) > 0 }

// Established reports whether the broker keeps the session, so that one request may overtake another.
func (s *ReaderSession[K]) Established() bool { return s.epoch != InitialSessionEpoch }

// Want adds a partition or changes its fetch position.
func (s *ReaderSession[K]) Want(key K, position FetchPosition) {
	p := s.index[key]
	switch {
	case p == nil:
		p = &wantedPartition[K]{key: key, slot: len(s.list)}
		s.index[key] = p
		s.list = append(s.list, p)
		s.changed = append(s.changed, p)
	case samePosition(p.position, position):
		return
	case p.sent != 0:
		p.sent = 0
		s.changed = append(s.changed, p)
	}
	p.position = position
}

// samePosition ignores the high watermark, which is not worth a request.
func samePosition(a, b FetchPosition) bool {
	a.HighWatermark = b.HighWatermark
	return a == b
}

// Drop removes a partition.
func (s *ReaderSession[K]) Drop(key K) {
	p := s.index[key]
	if p == nil {
		return
	}
	delete(s.index, key)
	last := s.list[len(s.list)-1]
	s.list[p.slot] = last
	last.slot = p.slot
	s.list[len(s.list)-1] = nil
	s.list = s.list[:len(s.list)-1]
	if p.inSession {
		s.dropped = append(s.dropped, key)
	}
}

// Next builds the next request. A full one starts at a different partition each time, so that none starves. An
// incremental one has only the changes.
func (s *ReaderSession[K]) Next() ReaderRequest[K] {
	s.requests++
	r := ReaderRequest[K]{SessionID: s.id, SessionEpoch: s.epoch, generation: s.generation, number: s.requests}
	if r.Full() {
		s.start++
		for i := range s.list {
			s.put(&r, s.list[(s.start+i)%len(s.list)])
		}
	} else {
		r.Partitions = slices.Grow(r.Partitions, len(s.changed))
		for _, p := range s.changed {
			if s.index[p.key] == p {
				s.put(&r, p)
			}
		}
		for _, key := range s.dropped {
			if s.index[key] == nil {
				r.Forget = append(r.Forget, key)
			}
		}
		s.epoch = NextSessionEpoch(s.epoch)
	}
	s.clearChanges()
	return r
}

func (s *ReaderSession[K]) put(r *ReaderRequest[K], p *wantedPartition[K]) {
	r.Partitions = append(r.Partitions, RequestedPartition[K]{p.key, p.position})
	p.sent = r.number
	p.inSession = true
}

func (s *ReaderSession[K]) clearChanges() {
	clear(s.changed)
	clear(s.dropped)
	s.changed = s.changed[:0]
	s.dropped = s.dropped[:0]
}

// HandleResponse applies the session ID of a successful response. If that contradicts the request, it resets the session and
// returns false.
func (s *ReaderSession[K]) HandleResponse(r *ReaderRequest[K], id int32) bool {
	switch {
	case r.generation != s.generation:
	case r.Full():
		s.generation++
		s.id = id
		s.epoch = InitialSessionEpoch
		if id != NoSession {
			s.epoch = NextSessionEpoch(InitialSessionEpoch)
		}
	case id != r.SessionID:
		s.Lost(r)
		return false
	}
	return true
}

// Lost resets the session after a request got no response or a session error. It ignores requests of earlier sessions.
func (s *ReaderSession[K]) Lost(r *ReaderRequest[K]) {
	if r.generation == s.generation {
		s.Reset()
	}
}

// Reset makes the next request full, which also closes any session that the broker still has.
func (s *ReaderSession[K]) Reset() {
	s.generation++
	s.epoch = InitialSessionEpoch
	s.clearChanges()
	for _, p := range s.list {
		p.sent = 0
		p.inSession = false
		s.changed = append(s.changed, p)
	}
}

// Position returns the position to which a partition's result in the response to r belongs. It returns false if the
// partition was dropped or its position has changed since r.
func (s *ReaderSession[K]) Position(r *ReaderRequest[K], key K) (FetchPosition, bool) {
	p := s.index[key]
	if p == nil || p.sent == 0 || p.sent > r.number {
		return FetchPosition{}, false
	}
	return p.position, true
}
