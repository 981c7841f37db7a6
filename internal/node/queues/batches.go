package queues

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/share"
)

// offer passes batches to an acquisition until it is done, and returns those that it has locked records in. It stops
// with an error at the first corrupt batch.
//
// It verifies every checksum, even of a recent batch: a consumer rejects a corrupt batch, and a corrupt header can hide
// records. Either would finish records that other replicas have intact. No checksum covers the base offset, so each batch
// must also end before the next begins.
func offer(a *share.Acquisition, read logRead, newJob func() *compression.Job) (included []wire.Segment, err error) {
	classifier, sparse := share.NewClassifier(read.aborts), sparseBatches{newJob: newJob}
	batches := batchReaders.Get().(*batchReader)
	defer batches.recycle()
	batches.segments = read.segments
	continues := false // whether the last included segment ends with the previous batch
	current, more, err := batches.next()
	for first := true; more && !a.Done; first = false {
		if err := cmp.Or(batches.verify(current), read.local.VerifyEpoch(current.Header)); err != nil {
			return included, err
		}
		var following located
		if following, more, err = batches.next(); err != nil {
			break
		}
		if current.LastOffset() >= read.below || more && following.BaseOffset <= current.LastOffset() {
			return included, fmt.Errorf("%w: the offsets of a batch overlap those of the next", batch.ErrCorrupt)
		}
		if !more && !first && current.BaseOffset > a.Next {
			break // The next read has its successor.
		}
		include := sparse.offer(a, current, classifier.Classify(current.Header))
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

// batchReader walks the batches of a read through a fixed buffer, whatever their size.
type batchReader struct {
	// The next batch is at position in the first of segments.
	segments []wire.Segment
	position int64
	// buffered is the part of buffer that has the bytes of the first segment from bufferedAt on.
	buffered   []byte
	bufferedAt int64
	buffer     [64 << 10]byte
}

// pageBytes is the smallest read from a file, so that small batches share a system call.
const pageBytes = 4 << 10

var batchReaders = sync.Pool{New: func() any { return new(batchReader) }}

func (r *batchReader) recycle() {
	r.segments, r.position, r.buffered = nil, 0, nil
	batchReaders.Put(r)
}

// peek returns up to n bytes of the first segment, and fewer only at its end or if they exceed the buffer.
func (r *batchReader) peek(position, n int64) ([]byte, error) {
	s := r.segments[0]
	rest := s.Size() - position
	if n = min(n, rest); s.File == nil {
		return s.Bytes[position : position+n], nil
	}
	n = min(n, int64(len(r.buffer)))
	if position < r.bufferedAt || position+n > r.bufferedAt+int64(len(r.buffered)) {
		r.buffered, r.bufferedAt = r.buffer[:min(max(n, pageBytes), rest)], position
		if read, err := s.File.ReadAt(r.buffered, s.Offset+position); read < len(r.buffered) {
			r.buffered = nil
			return nil, err
		}
	}
	return r.buffered[position-r.bufferedAt:][:n], nil
}

// next reads the header of the next batch.
func (r *batchReader) next() (b located, found bool, err error) {
	for len(r.segments) > 0 && r.position == r.segments[0].Size() {
		r.segments, r.position, r.buffered = r.segments[1:], 0, nil
	}
	if len(r.segments) == 0 {
		return b, false, nil
	}
	b.segment, b.position = r.segments[0], r.position
	header, err := r.peek(r.position, batch.HeaderSize)
	if err != nil {
		return b, false, err
	}
	if b.Header, err = batch.ParseHeader(header); err != nil {
		return b, false, err
	}
	if r.position += int64(b.Size()); r.position > b.segment.Size() {
		return b, false, batch.ErrTruncated
	}
	return b, true, nil
}

// verify checks the checksum of the batch that next returned last.
func (r *batchReader) verify(b located) error {
	var crc uint32
	for position := b.position + batch.CRCStart; position < r.position; {
		part, err := r.peek(position, r.position-position)
		if err != nil {
			return err
		}
		crc, position = batch.UpdateCRC(crc, part), position+int64(len(part))
	}
	return batch.CheckCRC(crc, b.Header)
}
