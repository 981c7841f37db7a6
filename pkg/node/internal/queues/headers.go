package queues

import (
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/share"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/wire"
)

// offer passes batches to an acquisition until it is done, and returns those that it has locked records in. It reads only
// their headers, because the consumer verifies the records.
//
// A header can also finish offsets that no consumer sees, which a repair of the replica could not undo. No checksum covers
// the base offset, so each batch must end before the next begins. One that claims to be empty or a marker is verified.
func offer(a *share.Acquisition, read logRead) (included []wire.Segment, err error) {
	classifier := share.NewClassifier(read.aborts)
	headers := headerReaders.Get().(*headerReader)
	defer headers.recycle()
	headers.segments = read.segments
	continues := false // whether the last included segment ends with the previous batch
	current, more, err := headers.next()
	for first := true; more && !a.Done; first = false {
		var following located
		if following, more, err = headers.next(); err != nil {
			break
		}
		if current.LastOffset() >= read.below || more && following.BaseOffset <= current.LastOffset() {
			return included, fmt.Errorf("%w: the offsets of a batch overlap those of the next", batch.ErrCorrupt)
		}
		if !more && !first && current.BaseOffset > a.Next {
			break // The next read has its successor.
		}
		include := a.Offer(classifier.Classify(current.Header))
		if include && continues && current.position > 0 {
			last := &included[len(included)-1]
			*last = slice(current.segment, current.position-last.Size(), current.position+int64(current.Size()))
		} else if include {
			included = append(included, slice(current.segment, current.position, current.position+int64(current.Size())))
		}
		current, continues = following, include
	}
	return included, err
}

func slice(s wire.Segment, from, to int64) wire.Segment {
	if s.File == nil {
		s.Bytes = s.Bytes[from:to]
	} else {
		s.Offset, s.Length = s.Offset+from, to-from
	}
	return s
}

// located is a batch in a segment.
type located struct {
	batch.Header
	segment  wire.Segment
	position int64
}

// headerReader reads a page at a time, so that small batches share a system call.
type headerReader struct {
	// The next batch is at position in the first of segments.
	segments []wire.Segment
	position int64
	// ahead has bytes from position on.
	ahead []byte
	page  [4 << 10]byte
}

var headerReaders = sync.Pool{New: func() any { return new(headerReader) }}

func (r *headerReader) recycle() {
	r.segments, r.position, r.ahead = nil, 0, nil
	headerReaders.Put(r)
}

// markerBytes exceeds the size of a marker and of an empty batch.
const markerBytes = 256

func (r *headerReader) next() (b located, found bool, err error) {
	for len(r.segments) > 0 && r.position == r.segments[0].Size() {
		r.segments, r.position = r.segments[1:], 0
	}
	if len(r.segments) == 0 {
		return b, false, nil
	}
	b.segment, b.position = r.segments[0], r.position
	rest := b.segment.Size() - r.position
	if b.segment.File == nil {
		r.ahead = b.segment.Bytes[r.position:]
	} else if int64(len(r.ahead)) < min(rest, markerBytes) {
		r.ahead = r.page[:min(rest, int64(len(r.page)))]
		if n, err := b.segment.File.ReadAt(r.ahead, b.segment.Offset+r.position); n < len(r.ahead) {
			return b, false, err
		}
	}
	if b.Header, err = batch.ParseHeader(r.ahead); err != nil {
		return b, false, err
	}
	inMemory := r.ahead[:min(b.Size(), len(r.ahead))]
	if int64(b.Size()) > rest {
		err = batch.ErrTruncated
	} else if b.IsControl() || b.NumRecords == 0 {
		err = batch.Verify(inMemory)
	}
	r.position, r.ahead = r.position+int64(b.Size()), r.ahead[len(inMemory):]
	return b, err == nil, err
}
