package fetchstream

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// ID names a stream. A follower never reuses one.
type ID int64

// None is the ID in a request that is not pipelined.
const None ID = 0

// Span is the place of a partition's response in its stream. Next is the From of the following response. It exceeds the
// end of the last batch if compaction has left a gap there.
type Span struct {
	Stream     ID
	From, Next ident.Offset
}

// Sender is the leader's side of a partition's stream. The zero value sends from the fetch offset every time.
type Sender struct {
	id   ID
	sent replication.EpochEnd
}

// Requested takes the stream that a request names.
func (s *Sender) Requested(id ID) {
	if id != s.id {
		*s = Sender{id: id}
	}
}

// Sent returns the value of replication.Fetch.Sent.
func (s *Sender) Sent() replication.EpochEnd { return s.sent }

// Respond records a response and returns its span, or false outside a stream. from is the offset at which the read
// began, or the fetch offset after an error. through is where the records end, or zero if there are none.
func (s *Sender) Respond(from ident.Offset, through replication.EpochEnd) (Span, bool) {
	if s.id == None {
		return Span{}, false
	}
	if through.End > from {
		s.sent = through
	}
	return Span{Stream: s.id, From: from, Next: max(from, through.End)}, true
}

// Receiver is the follower's side of a partition's stream.
type Receiver struct {
	id       ID
	position replication.FetchPosition // as the replica reported it last
	end      ident.Offset              // of the log, once it has the accepted responses; unknown after a rejection
	next     ident.Offset              // the From of the next response
}

// Begin starts a stream at a replica's fetch position.
func Begin(id ID, position replication.FetchPosition) *Receiver {
	return &Receiver{id: id, position: position, end: position.Offset, next: position.Offset}
}

// ID returns the stream's name for requests.
func (r *Receiver) ID() ID { return r.id }

// Position returns the fetch position that an accepted response is for.
func (r *Receiver) Position() replication.FetchPosition { return r.position }

// Continue takes the replica's new fetch position. It returns false if that is not the result of appending the accepted
// responses. The caller must then begin another stream.
func (r *Receiver) Continue(position replication.FetchPosition) bool {
	if position.LeaderEpoch != r.position.LeaderEpoch || position.Offset != r.end {
		return false
	}
	r.position = position
	return true
}

// Verdict is what a follower does with a response.
type Verdict uint8

// The verdicts.
const (
	Apply   Verdict = iota // pass it to the replica as the response to Position
	Ignore                 // it concerns an earlier stream or position
	Restart                // it does not start at the log end: discard it and begin another stream
)

// Accept judges a response. rejected is set for an error or a divergence.
func (r *Receiver) Accept(span Span, rejected bool, records []byte) Verdict {
	switch {
	case span.Stream != r.id:
		return Ignore
	case r.position.Offset != r.end:
		return Restart
	case rejected && span.From != r.position.Offset:
		// The leader has judged an earlier fetch offset. Acting on that could truncate records whose acknowledgement
		// is in flight, and the leader will judge that one too.
		return Ignore
	case rejected:
		r.end = ident.UnknownOffset
		return Apply
	case span.From != r.next:
		return Restart
	}
	r.end, r.next = endOf(records, r.end), span.Next
	return Apply
}

// endOf returns the end of a log after it has appended records. It is unknown if they are not all complete batches.
func endOf(records []byte, end ident.Offset) ident.Offset {
	for len(records) > 0 {
		_, rest, header, err := batch.Next(records)
		if err != nil {
			return ident.UnknownOffset
		}
		records, end = rest, header.NextOffset()
	}
	return end
}
