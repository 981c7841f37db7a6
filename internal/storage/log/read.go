package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Chunk is a run of complete batches, as ranges of the log's files. The ranges stay readable until Release, even if
// retention removes their segment. The batches can be corrupt unless Verify or AppendTo has succeeded.
type Chunk struct {
	Ranges []Range
	// First is the base offset of the first batch. It can be below the requested offset, or above it after a compaction
	// gap. Next is the offset after the last batch. In an empty chunk, both are the requested offset.
	First, Next ident.Offset
	Bytes       int
}

// Range is a run of bytes in a file. File is a vfs.OSFiler when the log is on the real file system.
type Range struct {
	File vfs.File
	Pos  int64
	Len  int

	handle     *handle
	unverified *rangeSource // nil for recent appends, which need no verification
}

// Release releases the files. It must be called once.
func (c *Chunk) Release() {
	for i := range c.Ranges {
		c.Ranges[i].handle.release()
	}
	c.Ranges = nil
}

// AppendTo reads the chunk, verifies it like Verify, and appends it to dst. It returns io.ErrUnexpectedEOF if a truncation
// has removed it.
func (c *Chunk) AppendTo(dst []byte) ([]byte, error) {
	for _, r := range c.Ranges {
		n := len(dst)
		dst = append(dst, make([]byte, r.Len)...)
		err := logfile.ReadFull(r.File, dst[n:], r.Pos)
		if err == nil && r.unverified != nil {
			err = r.verify(dst[n:], r.Len)
		}
		if err != nil {
			return dst[:n], err
		}
	}
	return dst, nil
}

// Read returns complete batches, starting with the one that contains from or else the next one. They have at most
// maxBytes, except that minOne allows a first batch of any size, and all their offsets are less than below. The chunk
// is empty if there are no such batches yet. Read may run concurrently with the log's owner.
//
// It returns ErrOffsetOutOfRange if from is below the log start or beyond the log end, and ErrCorrupt if the records
// there are corrupt. For newly found corruption, that error is a CorruptError. Intact records before and after a
// corrupt range can be read.
func (rd *reader) Read(from ident.Offset, maxBytes int, below ident.Offset, minOne bool) (Chunk, error) {
	var c Chunk
	err := rd.onView(func(v *view) (err error) {
		c, err = rd.read(v, from, int64(maxBytes), below, minOne)
		return err
	})
	return c, err
}

// onView calls f with the current view, and again if a concurrent change has invalidated the read.
func (rd *reader) onView(f func(v *view) error) error {
	for short := 0; ; {
		v := rd.published.Load()
		err := f(v)
		switch {
		case errors.Is(err, errTruncatedMeanwhile):
		case errors.Is(err, errSegmentGone):
			if rd.published.Load() == v {
				return fmt.Errorf("log %s: %w", rd.name, ErrClosed)
			}
		case isCorrupt(err) && short < 3 && rd.published.Load() != v:
			// A truncation publishes the new view before it changes the file, so retry. Appends change the view too,
			// so limit the retries: a file that is really corrupt stays so.
			short++
		default:
			return err
		}
	}
}

func (rd *reader) read(v *view, from ident.Offset, maxBytes int64, below ident.Offset, minOne bool) (c Chunk, err error) {
	c.First, c.Next = from, from
	if from < v.start || from > v.end {
		return c, fmt.Errorf("log %s: %w: %d is not in %d to %d", rd.name, ErrOffsetOutOfRange, from, v.start, v.end)
	}
	below = min(below, v.end)
	if from >= below {
		return c, nil
	}
	d, below := v.corruptionAt(from, below)
	if d != nil {
		return c, fmt.Errorf("log %s: %w: %s", rd.name, ErrCorrupt, d)
	}
	defer func() {
		if err != nil {
			c.Release()
			c.Bytes = 0
		}
	}()
	for i := v.find(from); i < v.count(); i++ {
		s := v.at(i)
		if s.size == 0 || s.next <= from {
			continue
		}
		if s.base >= below || c.Bytes > 0 && int64(c.Bytes) >= maxBytes {
			break
		}
		h, err := s.acquire()
		if err != nil {
			return c, s.readError(err)
		}
		piece := piece{segmentView: s, below: below,
			maxBytes: maxBytes - int64(c.Bytes), minOne: minOne && c.Bytes == 0}
		if s == &v.active {
			piece.tail = rd.recentTail(v)
		}
		if len(c.Ranges) == 0 {
			err = piece.findStart(from)
		} else {
			piece.first, piece.start = s.base, skipStray(s.damage())
		}
		if err == nil {
			err = piece.findEnd()
		}
		var unverified *rangeSource
		if err == nil && (piece.tail == nil || piece.start < int64(v.recent.from) || piece.first > max(from, s.base)) {
			unverified, err = &rangeSource{v, s.segment}, piece.verifyEnds(v, max(from, s.base))
		}
		if err != nil || piece.end == piece.start {
			h.release()
			if err == nil && piece.start == s.size {
				continue // Kafka's cleaner has dropped the end of this segment
			}
			return c, s.readError(err)
		}
		if len(c.Ranges) == 0 {
			c.First = piece.first
		}
		c.Ranges = append(c.Ranges, Range{
			File: h.file, Pos: piece.start, Len: int(piece.end - piece.start), handle: h, unverified: unverified,
		})
		c.Bytes += int(piece.end - piece.start)
		c.Next = piece.next
		if piece.end < s.size {
			break
		}
	}
	return c, nil
}

// piece is one segment's part of a chunk.
type piece struct {
	*segmentView
	tail       tail
	below      ident.Offset
	maxBytes   int64
	minOne     bool
	start, end int64
	first      ident.Offset // base offset of the batch at start
	next       ident.Offset // offset after the batch that ends at end
}

func (p *piece) findStart(from ident.Offset) error {
	var err error
	if pos, ok := p.tail.position(from); ok {
		p.start, p.first = pos, from
	} else {
		p.start, p.first, err = p.locate(p.size, from)
	}
	p.end, p.next = p.start, from
	return err
}

// findEnd sets end to the last batch boundary within the limits.
func (p *piece) findEnd() error {
	// Only findEndBy stops at corrupt bytes that contain no offset.
	stray := slices.ContainsFunc(p.damage(), bad.stray)
	if p.below >= p.segmentView.next && p.size-p.start <= p.maxBytes && !stray {
		p.end, p.next = p.size, p.segmentView.next
		return nil
	}
	if end, ok := p.tail.position(p.below); ok && end > p.start && end-p.start <= p.maxBytes && len(p.damage()) == 0 {
		p.end, p.next = end, p.below
		return nil
	}
	return p.lookUp(p.size, p.findEndBy)
}

// findEndBy uses the index, so that it reads few headers.
func (p *piece) findEndBy(f vfs.File, x *indexes) error {
	// All batches before an index entry end before its offset.
	p.end, p.next = p.start, p.first
	lastByBytes := x.floorPos(p.start + p.maxBytes)
	lastByOffset := x.floor(relative(p.base, min(p.below, p.segmentView.next)))
	p.end = max(p.start, min(lastByBytes, lastByOffset))
	list := p.damage()
	// Corrupt bytes that contain no offset do not lower p.below, so the index can lead past them.
	if i := slices.IndexFunc(list, func(b bad) bool { return b.stray() && b.pos > p.start }); i >= 0 {
		p.end = min(p.end, list[i].pos)
	}
	buf := lookUpBuffers.Get().(*[]byte)
	defer lookUpBuffers.Put(buf)
	r := headerReader{f: f, size: p.size, buf: *buf, least: p.base}
	for indexed := p.end > p.start; p.end < p.size; indexed = false {
		if b := stopsAt(list, p.end); b != nil && p.end > p.start {
			p.next = b.from
			return nil
		}
		h, err := r.at(p.end)
		if indexed && (err != nil || h.BaseOffset <= p.first || h.BaseOffset > p.below) {
			return errIndexWrong
		}
		if err != nil {
			return err
		}
		if h.NextOffset() > p.segmentView.next {
			return fmt.Errorf("%s at %d: %w: offsets %d to %d, but the segment ends at %d",
				f.Name(), p.end, batch.ErrCorrupt, h.BaseOffset, h.LastOffset(), p.segmentView.next)
		}
		if p.end > p.start {
			p.next = min(h.BaseOffset, p.below)
		}
		end := p.end + int64(h.Size())
		if h.NextOffset() > p.below || end-p.start > p.maxBytes && (p.end > p.start || !p.minOne) {
			return nil
		}
		p.end, p.next = end, h.NextOffset()
	}
	p.next = p.segmentView.next
	return nil
}

// recentTail returns the view's tail, or nil if it has expired. Without a clock it never does.
func (rd *reader) recentTail(v *view) tail {
	if wall := rd.wallMillis; wall != nil && v.tail != nil {
		if age := wall() - v.appendedMs; age < 0 || age > tailLifeMs {
			return nil
		}
	}
	return v.tail
}

// OffsetForTimestamp returns the first record, not before the log's start, that is not older than ts. ok is
// false when there is none. Like Read it needs no lock. If corrupt records lie directly before it, one of
// them may have been the first: ErrCorrupt.
// job, which may be nil, limits decompression.
func (rd *reader) OffsetForTimestamp(ts int64, job *compression.Job) (found TimestampOffset, ok bool, err error) {
	err = rd.onView(func(v *view) error {
		for i := range v.count() {
			s := v.at(i)
			if s.next <= v.start || s.lost(s.size) {
				continue
			}
			found, ok, err = s.firstNotBefore(v, ts, job)
			if err != nil {
				ok = false
				return s.readError(err)
			}
			if !ok {
				continue
			}
			for _, d := range v.corrupt {
				if d.To == found.Offset {
					ok = false
					return fmt.Errorf("log %s: lookup of timestamp %d: %w: %s", rd.name, ts, ErrCorrupt, d)
				}
			}
			return nil
		}
		return nil
	})
	return found, ok, err
}

// MaxTimestamp returns the first record with the largest timestamp from the log start up to, but not including, below.
// Records above the high watermark may still be truncated (ListOffsets -3, KIP-734).
func (rd *reader) MaxTimestamp(
	below ident.Offset, job *compression.Job,
) (found TimestampOffset, ok bool, err error) {
	var largest int64
	err = rd.onView(func(v *view) error {
		largest = -1
		for i := range v.count() {
			s := v.at(i)
			if s.size == 0 || s.next <= v.start || s.base >= below {
				continue
			}
			ts, err := s.largestBetween(v.start, below, job)
			if err != nil {
				return s.readError(err)
			}
			largest = max(largest, ts)
		}
		return nil
	})
	if err != nil || largest < 0 {
		return TimestampOffset{}, false, err
	}
	return rd.OffsetForTimestamp(largest, job)
}
