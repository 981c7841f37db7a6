package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// timeSampleBytes is how much of a segment a lookup verifies before it trusts the time index. A lookup cannot afford
// to read the whole log, and a client that fills in headers wrongly tends to do so throughout.
const timeSampleBytes = 256 << 10

// hasWrongHeaders reports whether lookups must bypass the time index. If so, the segment's spans are complete.
func (s *segmentView) hasWrongHeaders(job *compression.Job) (bool, error) {
	prefix, err := s.verifyTimes(job, func(p verifiedPrefix) bool {
		return !p.wrongHeaders && p.bytes >= timeSampleBytes
	})
	if isCorrupt(err) && !prefix.wrongHeaders {
		return false, nil // the lookup reports the corruption if it is affected
	}
	return prefix.wrongHeaders, err
}

// firstInSpans is firstNotBefore for a segment with wrong headers.
func (s *segmentView) firstInSpans(
	ts int64, from ident.Offset, job *compression.Job,
) (found TimestampOffset, foundPos int64, ok bool, err error) {
	for _, span := range s.times.allSpans() {
		if span.largest < ts || span.next <= from {
			continue
		}
		err = s.eachInSpan(span, from, func(r *headerReader, h batch.Header, pos int64) (more bool, err error) {
			found, ok, err = r.firstNotBefore(pos, h, from, ts, job)
			foundPos = pos
			return !ok, err
		})
		if ok || err != nil {
			break
		}
	}
	return found, foundPos, ok, err
}

// largestInSpans is largestBetween for a segment with wrong headers.
func (s *segmentView) largestInSpans(from, below ident.Offset, job *compression.Job) (int64, error) {
	largest := int64(-1)
	for _, span := range s.times.allSpans() {
		if span.first >= from && span.next <= below {
			largest = max(largest, span.largest)
		}
		if span.largest <= largest || span.next <= from {
			continue
		}
		err := s.eachInSpan(span, from, func(r *headerReader, h batch.Header, pos int64) (bool, error) {
			if h.LastOffset() >= below {
				return false, nil
			}
			ts, err := r.largestFrom(pos, h, from, job)
			largest = max(largest, ts)
			return true, err
		})
		if err != nil {
			return 0, err
		}
	}
	return largest, nil
}

// eachInSpan visits the batches of a span that end at or after an offset.
func (s *segmentView) eachInSpan(
	span timeSpan, from ident.Offset, visit func(r *headerReader, h batch.Header, pos int64) (more bool, err error),
) error {
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	r := headerReader{f: f.file, size: min(span.end, s.size), buf: *buf}
	for pos := skipBad(s.damage(), span.pos); pos < r.size; pos = skipBad(s.damage(), pos) {
		h, err := r.at(pos)
		if err != nil {
			return err
		}
		if h.LastOffset() >= from {
			if more, err := visit(&r, h, pos); err != nil || !more {
				return err
			}
		}
		pos += int64(h.Size())
	}
	return nil
}
