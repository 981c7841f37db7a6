package log

import (
	"math"
	"sync/atomic"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// reader serves the calls that need no lock. It has access only to the published view, which never changes, so all its
// methods may run concurrently with the log's owner.
type reader struct {
	name       string       // the directory, for errors
	wallMillis func() int64 // Config.WallMillis
	published  *atomic.Pointer[view]
}

// VerifyTimestamps reads record timestamps, starting with the segment that holds offset from, until it finds one after
// cutoffMs. With Config.VerifyTimestampsApart, the owner calls it before it applies retention.ms or
// min.compaction.lag.ms. Like Read it needs no lock. If job, which may be nil, ends early, the next call resumes.
func (rd *reader) VerifyTimestamps(from ident.Offset, cutoffMs int64, job *compression.Job) error {
	return rd.onView(func(v *view) error {
		for i := v.find(from); i < v.count(); i++ {
			s := v.at(i)
			if err := s.verifyUntil(cutoffMs, job); err != nil {
				return s.readError(err)
			}
			if s.next > v.start && s.times.verified().largest > cutoffMs {
				break
			}
		}
		return nil
	})
}

// Damage returns the corrupt ranges in offset order. Like Read it needs no lock.
func (rd *reader) Damage() []Damage { return rd.published.Load().corrupt }

// Damaged reports whether any record is corrupt.
func (rd *reader) Damaged() bool { return len(rd.Damage()) > 0 }

// StartOffset is the first offset that can be read.
func (rd *reader) StartOffset() ident.Offset { return rd.published.Load().start }

// EndOffset is the offset that the next record will get.
func (rd *reader) EndOffset() ident.Offset { return rd.published.Load().end }

// Size is the length of all segments in bytes.
func (rd *reader) Size() int64 { return rd.published.Load().size() }

// Segments returns the base offsets of the segments, in order.
func (rd *reader) Segments() []ident.Offset {
	v := rd.published.Load()
	out := make([]ident.Offset, 0, v.count())
	for i := range v.count() {
		out = append(out, v.at(i).base)
	}
	return out
}

// ActiveBase is the base offset of the segment that is appended to.
func (rd *reader) ActiveBase() ident.Offset { return rd.published.Load().active.base }

// ActiveSize is the length of that segment in bytes.
func (rd *reader) ActiveSize() int64 { return rd.published.Load().active.size }

// BytesFrom returns the size of the batches from an offset on. Like Read it needs no lock. Corruption makes it count a
// whole segment.
func (rd *reader) BytesFrom(from ident.Offset) (bytes int64) {
	v := rd.published.Load()
	for i := v.find(from); i < v.count() && from < v.end; i++ {
		s := v.at(i)
		bytes += s.size
		if s.base < from {
			if pos, _, err := s.locate(s.size, from); err == nil {
				bytes -= pos
			}
		}
	}
	return bytes
}

// HeadersHaveTimestamps reports whether the batch headers in a range have the largest timestamps of their records. Like
// Read it needs no lock. It reads the records that this replica did not validate itself.
func (rd *reader) HeadersHaveTimestamps(from, below ident.Offset, job *compression.Job) (right bool, err error) {
	err = rd.onView(func(v *view) error {
		right = true
		for i := v.find(from); i < v.count() && v.at(i).base < below && right; i++ {
			prefix, err := v.at(i).verifyTimes(job, func(p verifiedPrefix) bool { return p.wrongHeaders })
			if err != nil {
				return v.at(i).readError(err)
			}
			right = !prefix.wrongHeaders
		}
		return nil
	})
	return right, err
}

// headersBetween returns the headers of the batches that hold the offsets from one up to another. complete is false if
// there are more than limit, or if some cannot be read.
func (rd *reader) headersBetween(from, below ident.Offset, limit int) (headers []batch.Header, complete bool, err error) {
	chunk, err := rd.Read(from, math.MaxInt32, below, true)
	if err != nil {
		return nil, false, err
	}
	defer chunk.Release()
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	for _, r := range chunk.Ranges {
		reader := headerReader{f: r.File, size: r.Pos + int64(r.Len), buf: *buf}
		for pos := r.Pos; pos < reader.size; {
			h, err := reader.at(pos)
			if err != nil || len(headers) == limit {
				return nil, false, err
			}
			headers, pos = append(headers, h), pos+int64(h.Size())
		}
	}
	return headers, chunk.Bytes == 0 || chunk.Next >= below, nil
}
