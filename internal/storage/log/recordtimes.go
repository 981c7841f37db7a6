package log

import (
	"errors"
	"slices"
	"sync"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The maximum timestamp in a stored batch header, and with it the time index, is wrong if a leader appended the batch
// without validating it. Such a batch cannot be corrected, because replicas must stay identical, and a follower cannot
// recognize it without decompressing it. Decisions that destroy data therefore use the timestamps of the records.
//
// Those are read lazily and kept in memory only. One recent record proves that a segment must stay, so a restart
// costs about one batch per log, and a segment is read to its end only shortly before it is deleted.

// timeSpanBytes is the granularity of recordTimes, and so the most that a lookup decodes in vain.
const timeSpanBytes = 8 << 20

// errTruncatedMeanwhile makes onView repeat a read whose buffered bytes may be outdated.
var errTruncatedMeanwhile = errors.New("segment was truncated during the read")

// recordTimes summarizes the record timestamps of a prefix of a segment. It is safe for concurrent use.
type recordTimes struct {
	mu     sync.Mutex
	prefix verifiedPrefix
	spans  []timeSpan
}

// verifiedPrefix is the part of a segment whose record timestamps are known.
type verifiedPrefix struct {
	generation   int // incremented by truncation
	bytes        int64
	largest      int64 // -1 if no record has a timestamp
	wrongHeaders bool
}

// timeSpan is a run of batches.
type timeSpan struct {
	pos, end    int64
	first, next ident.Offset
	largest     int64
}

func (t *recordTimes) verified() verifiedPrefix {
	t.mu.Lock()
	defer t.mu.Unlock()
	prefix := t.prefix
	if prefix.bytes == 0 {
		prefix.largest = -1
	}
	return prefix
}

func (t *recordTimes) allSpans() []timeSpan {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.spans)
}

// extend adds the batch at pos to the prefix, unless another goroutine has changed the prefix in the meantime.
func (t *recordTimes) extend(prefix verifiedPrefix, h batch.Header, pos, largest int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if prefix.generation != t.prefix.generation || prefix.bytes != t.prefix.bytes {
		return
	}
	end := pos + int64(h.Size())
	t.prefix = verifiedPrefix{
		generation:   prefix.generation,
		bytes:        end,
		largest:      max(prefix.largest, largest),
		wrongHeaders: prefix.wrongHeaders || largest != largestOf(h),
	}
	if n := len(t.spans); n == 0 || pos-t.spans[n-1].pos >= timeSpanBytes {
		t.spans = append(t.spans, timeSpan{pos: pos, first: h.BaseOffset, largest: -1})
	}
	span := &t.spans[len(t.spans)-1]
	span.end, span.next, span.largest = end, h.NextOffset(), max(span.largest, largest)
}

// reset must be called after the file is truncated and before it grows again.
func (t *recordTimes) reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prefix, t.spans = verifiedPrefix{generation: t.prefix.generation + 1}, nil
}

// covers reports whether prefix includes all intact batches of the segment.
func (s *segmentView) covers(prefix verifiedPrefix) bool {
	return skipBad(s.damage(), prefix.bytes) >= s.size
}

// verifyTimes extends the verified prefix until it covers the segment or is enough. Progress survives an error. It
// may run concurrently with the owner.
func (s *segmentView) verifyTimes(job *compression.Job, enough func(verifiedPrefix) bool) (verifiedPrefix, error) {
	prefix := s.times.verified()
	if s.covers(prefix) || enough(prefix) {
		return prefix, nil
	}
	f, err := s.acquire()
	if err != nil {
		return prefix, err
	}
	defer f.release()
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	r := headerReader{f: f.file, size: s.size, buf: *buf}
	for generation := prefix.generation; !s.covers(prefix) && !enough(prefix); {
		pos := skipBad(s.damage(), prefix.bytes)
		h, err := r.at(pos)
		if err == nil {
			var largest int64
			if largest, err = r.largestFrom(pos, h, h.BaseOffset, job); err == nil {
				s.times.extend(prefix, h, pos, largest)
			}
		}
		// A truncation comes first, because it also explains an error.
		prefix = s.times.verified()
		if prefix.generation != generation {
			return prefix, errTruncatedMeanwhile
		}
		if err != nil {
			return prefix, err
		}
	}
	return prefix, nil
}

func (s *segmentView) verifyUntil(cutoffMs int64, job *compression.Job) error {
	_, err := s.verifyTimes(job, func(p verifiedPrefix) bool { return p.largest > cutoffMs })
	return err
}
