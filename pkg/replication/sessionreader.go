package replication

import "slices"

// ReaderSession is a follower's side of a fetch session with one leading node (KIP-227): which questions the node has,
// and which it does not have yet. It is not safe for concurrent use.
//
// Several requests may be under way: one with the next session epoch overtakes the one that the leader still holds back,
// whose answer then says InvalidFetchSessionEpoch.
type ReaderSession[K comparable] struct {
	id         int32
	epoch      int32  // of the next request
	generation int    // of the session
	requests   uint64 // so far
	list       []*question[K]
	index      map[K]*question[K]
	changed    []*question[K] // to be sent, among them some that were dropped since
	gone       []K            // that the leader may have, some of which are asked for again since
	start      int            // where the next full request begins
}

// question is one partition.
type question[K comparable] struct {
	key      K
	position FetchPosition
	sent     uint64 // the number of the request that told it first, 0 while none has
	held     bool   // by the leader, at some position
	slot     int
}

// ReaderRequest is one request of a ReaderSession.
type ReaderRequest[K comparable] struct {
	SessionID, SessionEpoch int32
	Ask                     []Asked[K]
	Forget                  []K
	generation              int
	number                  uint64
}

// Asked is one question as it is put.
type Asked[K comparable] struct {
	Key      K
	Position FetchPosition
}

// Full says whether a request lists all partitions, because it is to make a session.
func (r *ReaderRequest[K]) Full() bool { return r.SessionEpoch == InitialSessionEpoch }

// NewReaderSession has no partitions and asks for a session with its first request.
func NewReaderSession[K comparable]() *ReaderSession[K] {
	return &ReaderSession[K]{index: map[K]*question[K]{}}
}

// Len is how many partitions it asks for.
func (s *ReaderSession[K]) Len() int { return len(s.list) }

// Changed says whether the leader does not know all questions yet.
func (s *ReaderSession[K]) Changed() bool { return len(s.changed) > 0 }

// Established says whether the leader keeps a session, so that a request may overtake another one.
func (s *ReaderSession[K]) Established() bool { return s.epoch != InitialSessionEpoch }

// Want asks for a partition from a position on. Nothing changes where it asks that already.
func (s *ReaderSession[K]) Want(key K, position FetchPosition) {
	q := s.index[key]
	switch {
	case q == nil:
		q = &question[K]{key: key, slot: len(s.list)}
		s.index[key] = q
		s.list = append(s.list, q)
		s.changed = append(s.changed, q)
	case sameQuestion(q.position, position):
		return
	case q.sent != 0:
		q.sent = 0
		s.changed = append(s.changed, q)
	}
	q.position = position
}

// sameQuestion: the high watermark is no part of it.
func sameQuestion(a, b FetchPosition) bool {
	a.HighWatermark = b.HighWatermark
	return a == b
}

// Drop asks no longer for a partition.
func (s *ReaderSession[K]) Drop(key K) {
	q := s.index[key]
	if q == nil {
		return
	}
	delete(s.index, key)
	last := s.list[len(s.list)-1]
	s.list[q.slot], last.slot = last, q.slot
	s.list[len(s.list)-1] = nil
	s.list = s.list[:len(s.list)-1]
	if q.held {
		s.gone = append(s.gone, key)
	}
}

// Next makes the next request: all questions, from another one on each time, or in a session those that are new.
func (s *ReaderSession[K]) Next() ReaderRequest[K] {
	s.requests++
	r := ReaderRequest[K]{SessionID: s.id, SessionEpoch: s.epoch, generation: s.generation, number: s.requests}
	if r.Full() {
		s.start++
		for i := range s.list {
			s.put(&r, s.list[(s.start+i)%len(s.list)])
		}
	} else {
		r.Ask = slices.Grow(r.Ask, len(s.changed))
		for _, q := range s.changed {
			if s.index[q.key] == q {
				s.put(&r, q)
			}
		}
		for _, key := range s.gone {
			if s.index[key] == nil {
				r.Forget = append(r.Forget, key)
			}
		}
		s.epoch = NextSessionEpoch(s.epoch)
	}
	s.nothingToSend()
	return r
}

func (s *ReaderSession[K]) put(r *ReaderRequest[K], q *question[K]) {
	r.Ask = append(r.Ask, Asked[K]{q.key, q.position})
	q.sent, q.held = r.number, true
}

func (s *ReaderSession[K]) nothingToSend() {
	clear(s.changed)
	clear(s.gone)
	s.changed, s.gone = s.changed[:0], s.gone[:0]
}

// Answered takes what an answer without an error says of the session. It returns false when that makes no sense; then
// the session is reset.
func (s *ReaderSession[K]) Answered(r *ReaderRequest[K], id int32) bool {
	switch {
	case r.generation != s.generation:
	case r.Full():
		s.generation++
		s.id, s.epoch = id, InitialSessionEpoch
		if id != NoSession {
			s.epoch = NextSessionEpoch(InitialSessionEpoch)
		}
	case id != r.SessionID:
		s.Lost(r)
		return false
	}
	return true
}

// Lost is for a request without an answer, and for an answer that there is no such session or another epoch is its next:
// the next request lists everything, and ends what the leader may still have. It does nothing when r belongs to a session
// that is over already.
func (s *ReaderSession[K]) Lost(r *ReaderRequest[K]) {
	if r.generation == s.generation {
		s.Reset()
	}
}

// Reset has the next request begin a new session.
func (s *ReaderSession[K]) Reset() {
	s.generation++
	s.epoch = InitialSessionEpoch
	s.nothingToSend()
	for _, q := range s.list {
		q.sent, q.held = 0, false
		s.changed = append(s.changed, q)
	}
}

// Question is what an answer to r about a partition answers; false when that is no longer what is asked.
func (s *ReaderSession[K]) Question(r *ReaderRequest[K], key K) (FetchPosition, bool) {
	q := s.index[key]
	if q == nil || q.sent == 0 || q.sent > r.number {
		return FetchPosition{}, false
	}
	return q.position, true
}
