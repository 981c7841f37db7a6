package log

import (
	"sort"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// TimestampOffset is a record's timestamp, in ms since 1970, its offset, and the leader epoch of its batch.
type TimestampOffset struct {
	Timestamp   int64
	Offset      ident.Offset
	LeaderEpoch ident.Epoch
}

// timeMark verifies a time index entry during a walk over the batches. Index files have no checksum, so only the batch
// with that timestamp can confirm the entry.
type timeMark struct {
	timeEntry
	known, met, wrong bool
}

// lastTime is the last entry of the time index whose batch ends below an offset; base is the segment's.
func lastTime(x *indexes, base, below ident.Offset) timeMark {
	times := *x.times.Load()
	n := sort.Search(len(times), func(i int) bool { return base+ident.Offset(times[i].rel) >= below })
	if n == 0 {
		return timeMark{}
	}
	return timeMark{timeEntry: times[n-1], known: true}
}

// meet compares the entry with a batch of the segment that begins at base.
func (m *timeMark) meet(base ident.Offset, h batch.Header) {
	o := base + ident.Offset(m.rel)
	switch {
	case !m.known:
	case h.BaseOffset <= o && o <= h.LastOffset():
		m.met, m.wrong = true, m.wrong || h.MaxTimestamp != m.ts
	case h.BaseOffset > o && !m.met:
		m.wrong = true
	}
}

// meetVerified is meet for a batch whose checksum is not verified yet. If the two disagree, the checksum shows which is wrong,
// so that the index is not rebuilt from a corrupt header.
func (m *timeMark) meetVerified(base ident.Offset, r *headerReader, pos int64, h batch.Header) error {
	if m.meet(base, h); m.wrong {
		return r.verifyChecksum(pos, h)
	}
	return nil
}

// err returns errIndexWrong unless a batch has confirmed the entry.
func (m *timeMark) err() error {
	if m.known && (m.wrong || !m.met) {
		return errIndexWrong
	}
	return nil
}

// largestBetween returns the largest timestamp of the records at or after from, in batches that end before below, or
// -1. It may run concurrently with the owner.
func (s *segmentView) largestBetween(from, below ident.Offset, job *compression.Job) (largest int64, err error) {
	size := s.size
	if s.lost(size) {
		return -1, nil
	}
	switch wrong, err := s.hasWrongHeaders(job); {
	case err != nil:
		return 0, err
	case wrong:
		return s.largestInSpans(from, below, job)
	}
	err = s.lookUp(size, func(f vfs.File, x *indexes) error {
		// A time index entry covers all records before it, including those below from, which must not count here.
		last, start := timeMark{}, int64(0)
		largest = -1
		if from > s.base {
			start = x.floor(relative(s.base, from))
		} else {
			last = lastTime(x, s.base, below)
		}
		if last.known {
			largest = last.ts
			start = x.floor(last.rel)
		}
		buf := lookUpBuffers.Get().(*[]byte)
		defer lookUpBuffers.Put(buf)
		r := headerReader{f: f, size: size, buf: *buf}
		list := s.damage()
		for pos := skipBad(list, start); pos < size; pos = skipBad(list, pos) {
			h, err := r.at(pos)
			if pos == start && pos > 0 && (err != nil || from > s.base && h.BaseOffset > from) {
				return errIndexWrong
			}
			if err != nil {
				return err
			}
			if h.LastOffset() >= below {
				break
			}
			if err := last.meetVerified(s.base, &r, pos, h); err != nil {
				return err
			}
			if ts := largestOf(h); ts > largest && h.LastOffset() >= from {
				if h.BaseOffset < from {
					if ts, err = r.largestFrom(pos, h, from, job); err != nil {
						return err
					}
				}
				largest = max(largest, ts)
			}
			pos += int64(h.Size())
		}
		return last.err()
	})
	return largest, err
}

// firstNotBefore returns the first record of the view that is not older than ts, if this segment has it.
func (s *segmentView) firstNotBefore(
	v *view, ts int64, job *compression.Job,
) (found TimestampOffset, ok bool, err error) {
	wrong, err := s.hasWrongHeaders(job)
	if err != nil {
		return found, false, err
	}
	var from, pos int64 // the search covers the batches between them
	if wrong {
		found, pos, ok, err = s.firstInSpans(ts, v.start, job)
		from = pos
	} else {
		err = s.lookUp(s.size, func(f vfs.File, x *indexes) error {
			mark := x.floorTime(ts)
			from = x.floor(mark.rel)
			found, pos, ok, err = s.firstNotBeforeBy(f, x, ts, v.start, job)
			// The last entry of a sealed segment has its largest timestamp, wherever that batch is.
			largest := s.base+ident.Offset(mark.rel) == s.next-1 || s != &v.active && mark == lastTime(x, s.base, s.next)
			if !ok && mark.known && largest {
				from = pos // The index confirms that all records are older.
			}
			return err
		})
	}
	if err == nil {
		err = s.verifyAround(v, s.next, from, pos+1)
	}
	return found, ok, err
}

// firstNotBeforeBy uses the time index, and also returns the position at which the search ended.
func (s *segmentView) firstNotBeforeBy(
	f vfs.File, x *indexes, ts int64, start ident.Offset, job *compression.Job,
) (TimestampOffset, int64, bool, error) {
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	r := headerReader{f: f, size: s.size, buf: *buf}
	mark := x.floorTime(ts)
	from := x.floor(mark.rel)
	list := s.damage()
	for pos := skipBad(list, from); pos < s.size; pos = skipBad(list, pos) {
		h, err := r.at(pos)
		if pos == from && pos > 0 && (err != nil || h.BaseOffset > s.base+ident.Offset(mark.rel)) {
			return TimestampOffset{}, 0, false, errIndexWrong
		}
		if err != nil {
			return TimestampOffset{}, 0, false, err
		}
		if err := mark.meetVerified(s.base, &r, pos, h); err != nil {
			return TimestampOffset{}, 0, false, err
		}
		largest := largestOf(h)
		if largest >= ts && mark.err() != nil {
			return TimestampOffset{}, 0, false, errIndexWrong
		}
		if largest >= ts && h.LastOffset() >= start {
			if found, ok, err := r.firstNotBefore(pos, h, start, ts, job); ok || err != nil {
				return found, pos, ok, err
			}
		}
		pos += int64(h.Size())
	}
	return TimestampOffset{}, s.size, false, mark.err()
}
