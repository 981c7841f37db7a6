package relay

import (
	"math"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Piece describes the records of one partition in a response.
type Piece struct {
	Start Start
	Bytes int64
}

// Start identifies the first batch of a Piece. Of 2 pieces of a round that have the same one, the shorter is a prefix of the
// longer, unless the leader has truncated its log in between. The follower's checksum detects that.
type Start struct {
	Partition ident.TopicPartition
	Offset    ident.Offset
}

// Range is a run of bytes in an object.
type Range struct{ At, Bytes int64 }

// End returns the position after the range.
func (r Range) End() int64 { return r.At + r.Bytes }

// Layout places the pieces of a round's responses in an object. The zero value is an empty object.
type Layout struct {
	size   int64
	stored map[Start]Range
}

// Size returns the size of the object.
func (l *Layout) Size() int64 { return l.size }

// Add returns the place of each piece of a response, and the range that covers them all. The caller appends to the object
// those whose place is not below its previous Size.
//
// The followers of a partition usually get the same records, which are then stored once. But a follower downloads a single
// range, so a response is stored whole if sharing would add more than an eighth to it.
func (l *Layout) Add(pieces []Piece) (places []Range, download Range) {
	var bytes int64
	for _, p := range pieces {
		bytes += p.Bytes
	}
	if places, download = l.place(pieces, l.stored); download.Bytes > bytes+bytes/8 {
		places, download = l.place(pieces, nil)
	}
	if l.stored == nil {
		l.stored = make(map[Start]Range, len(pieces))
	}
	for i, p := range pieces {
		if places[i].At >= l.size {
			l.stored[p.Start] = places[i]
		}
	}
	l.size = max(l.size, download.End())
	return places, download
}

// place puts each piece where shared has it, or else at the end of the object.
func (l *Layout) place(pieces []Piece, shared map[Start]Range) (places []Range, download Range) {
	first, end, next := int64(math.MaxInt64), int64(0), l.size
	for _, p := range pieces {
		place := Range{next, p.Bytes}
		if stored := shared[p.Start]; stored.Bytes >= p.Bytes {
			place.At = stored.At
		} else {
			next = place.End()
		}
		places = append(places, place)
		first, end = min(first, place.At), max(end, place.End())
	}
	return places, Range{first, end - first}
}
