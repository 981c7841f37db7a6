package log

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// tailBatches is how many of the latest batches a tail has at least, once that many were appended.
const tailBatches = 8

// tailLifeMs is how long after the last append readers use the tail. Older batches may have left the page cache, and
// verifying them is what detects corruption or a failing disk in the active segment, which no scrub covers.
const tailLifeMs = 1000

// tail lists where the latest batches of the active segment start, so that readers near the log end need no index
// lookup and read no headers. Views share its array, in which no entry ever changes.
type tail []batchStart

type batchStart struct {
	base ident.Offset
	pos  int64
}

// with returns the tail after a batch was appended.
func (t tail) with(base ident.Offset, pos int64) tail {
	if len(t) == cap(t) {
		t = append(make(tail, 0, 2*tailBatches), t[max(0, len(t)-tailBatches):]...)
	}
	return append(t, batchStart{base, pos})
}

// position returns the position of the batch whose base offset is o.
func (t tail) position(o ident.Offset) (pos int64, ok bool) {
	for _, b := range slices.Backward(t) {
		if b.base <= o {
			return b.pos, b.base == o
		}
	}
	return 0, false
}

// recentBytes is the end of the active segment that was appended within the last few tailLifeMs. It is still in the page
// cache, so readers that keep up with the producers need not verify it.
type recentBytes struct {
	from uint32
	// next replaces from once it is tailLifeMs old. It was the segment's size at nextMs.
	next   uint32
	nextMs int64
}

// appended returns the range after an append at a position.
func (r recentBytes) appended(pos uint32, nowMs int64) recentBytes {
	switch age := nowMs - r.nextMs; {
	case age < 0 || age > 2*tailLifeMs:
		return recentBytes{pos, pos, nowMs}
	case age > tailLifeMs:
		return recentBytes{r.next, pos, nowMs}
	}
	return r
}
