package replication

import "github.com/highwater-io/highwater/pkg/ident"

// FetchKey names a partition as a reader does: by topic id, or by the topic's name up to version 12 of Fetch.
type FetchKey struct {
	Topic ident.UUID
	Name  string
	Index int32
}

// Numbers with which a reader says what it wants of a session (KIP-227).
const (
	// NoSession is the id of a fetch outside of any session.
	NoSession int32 = 0
	// InitialSessionEpoch asks for a new session; the request lists all partitions.
	InitialSessionEpoch int32 = 0
	// FinalSessionEpoch ends the session, if there is one; the request lists all partitions.
	FinalSessionEpoch int32 = -1
)

// NextSessionEpoch is the epoch of the request that follows one of epoch e: from 1 on, round and round.
func NextSessionEpoch(e int32) int32 {
	if e < 0 {
		return FinalSessionEpoch
	}
	return max(e+1, 1)
}

// FetchSession is what a leading node remembers of one reader's questions (KIP-227), and which of them have to be
// looked at: those that the reader asked anew, those of which a core told news (Effects.Wake, a high watermark or a log
// start that moved), and those whose last answer was records, an error or a divergence, since the reader is bound to ask
// again. All others are parked at their cores, and cost nothing however many they are. A fetch outside of any session
// is one that lasts for one request.
//
// P is what its owner keeps with each partition. It is not safe for concurrent use.
type FetchSession[P any] struct {
	Epoch      int32 // that the next request must have
	partitions map[FetchKey]*SessionPartition[P]
	// The ready ones as a ring, in the order in which they get the bytes of a response.
	ready ring[P]
	// Looked counts the partitions that were taken to be looked at: what the session costs.
	Looked uint64
}

// SessionPartition is one partition of a FetchSession.
type SessionPartition[P any] struct {
	Key      FetchKey
	Ask      Fetch // Again is set by Look
	MaxBytes int
	Of       P

	fresh      bool // not looked at since the request began
	told       bool
	hw         ident.Offset
	logStart   ident.Offset
	uploaded   ident.Offset
	lostBelow  ident.Offset
	next, prev *SessionPartition[P] // in the ring; nil outside of it
	forgotten  bool
}

// ring is a doubly linked list of partitions without an allocation of its own.
type ring[P any] struct {
	first *SessionPartition[P]
	size  int
}

// NewFetchSession makes one without partitions. The request that makes it is its first.
func NewFetchSession[P any](partitions int) *FetchSession[P] {
	return &FetchSession[P]{Epoch: NextSessionEpoch(InitialSessionEpoch), partitions: make(map[FetchKey]*SessionPartition[P], partitions)}
}

// Len is how many partitions it has.
func (s *FetchSession[P]) Len() int { return len(s.partitions) }

// Ready is how many of them have to be looked at.
func (s *FetchSession[P]) Ready() int { return s.ready.size }

// Put takes a question of the reader, about a new partition or in place of an earlier one, and says whether the partition
// is new. Its answer is told whatever it says.
func (s *FetchSession[P]) Put(key FetchKey, ask Fetch, maxBytes int) (p *SessionPartition[P], added bool) {
	p = s.partitions[key]
	if p == nil {
		p, added = &SessionPartition[P]{Key: key, hw: ident.UnknownOffset}, true
		s.partitions[key] = p
	}
	ask.Again = false
	p.Ask, p.MaxBytes, p.told = ask, maxBytes, false
	s.News(p)
	return p, added
}

// Forget drops a partition that the reader no longer asks for and returns it, nil when there is none.
func (s *FetchSession[P]) Forget(key FetchKey) *SessionPartition[P] {
	p := s.partitions[key]
	if p != nil {
		delete(s.partitions, key)
		p.forgotten = true
		s.ready.remove(p)
	}
	return p
}

// News makes a partition ready, behind those that are.
func (s *FetchSession[P]) News(p *SessionPartition[P]) {
	if !p.forgotten && p.next == nil {
		s.ready.push(p)
	}
}

// Begin starts a request: for each partition that is ready it is a question asked now. For the others, which are parked,
// it is one too, but there is nothing to be seen of it (Reader).
func (s *FetchSession[P]) Begin() {
	for p, n := s.ready.first, s.ready.size; n > 0; p, n = p.next, n-1 {
		p.fresh = true
	}
}

// Take moves what is ready to the end of round, in order. Each has to be given back by Return.
func (s *FetchSession[P]) Take(round []*SessionPartition[P]) []*SessionPartition[P] {
	for s.ready.first != nil {
		p := s.ready.first
		s.ready.remove(p)
		round = append(round, p)
	}
	s.Looked += uint64(len(round))
	return round
}

// Look is the question to be put to the core: as new the first time within a request, then as asked again.
func (p *SessionPartition[P]) Look() Fetch {
	ask := p.Ask
	ask.Again = !p.fresh
	p.fresh = false
	return ask
}

// Verdict says what became of a partition that was looked at.
type Verdict uint8

// Verdicts.
const (
	Parked  Verdict = iota // there is nothing to read, and its core wakes it
	Waiting                // to be looked at again, in its turn
	Served                 // it had its turn: to be looked at again, behind all others
)

// Return gives a round back with a verdict on each. Those that wait stay before what has become ready meanwhile.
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
			s.News(p)
		}
	}
}

// Tells says whether the reader has to be told of an answer: records, an error or a divergence, or a high watermark,
// log start or end of uploads that it does not know.
func (p *SessionPartition[P]) Tells(a FetchAnswer, records bool) bool {
	return records || a.Code != None || a.Redirect || a.Diverging != NoEpochEnd || !p.told || a.HighWatermark != p.hw || a.LogStart != p.logStart ||
		a.Uploaded != p.uploaded || a.UploadsLostBelow != p.lostBelow
}

// Urgent says whether the reader is answered without waiting for records: a follower that serves consumers and does not
// know the high watermark yet, or one that has to ask again.
func (p *SessionPartition[P]) Urgent(a FetchAnswer) bool {
	return a.Code == None && (a.Superseded || a.Serves && a.HighWatermark > p.hw)
}

// Told notes that the reader is told. After an error it is told of whatever comes, so that it knows that the error is over.
func (p *SessionPartition[P]) Told(a FetchAnswer) {
	p.told, p.hw, p.logStart, p.uploaded = a.Code == None, a.HighWatermark, a.LogStart, a.Uploaded
	p.lostBelow = a.UploadsLostBelow
}

// All calls f with each partition, in no order.
func (s *FetchSession[P]) All(f func(*SessionPartition[P])) {
	for _, p := range s.partitions {
		f(p)
	}
}

// push puts p behind the last.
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
	if r.size--; r.size == 0 {
		r.first = nil
	} else {
		p.prev.next, p.next.prev = p.next, p.prev
		if r.first == p {
			r.first = p.next
		}
	}
	p.next, p.prev = nil, nil
}
