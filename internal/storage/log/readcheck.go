package log

import (
	"fmt"
	"sync"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Clients cannot be relied on to detect corruption: some ignore checksums, and a checksum omits the base offset, length and
// leader epoch. So the log verifies every batch that it serves, except for recentBytes, which have not left the page cache.
//
//   - A wrong base offset overlaps the previous batch, the next one or the end of the segment.
//   - A wrong leader epoch contradicts the log's table.
//   - Any other wrong bit fails the checksum. In a batch that a search only passes, a wrong length or last offset leads to
//     bytes that are no header, to an overlap, or to what looks like a compaction gap. So the checksum is verified before
//     each gap.
//
// Read verifies only the headers around both ends of a range, because its caller may hold the owner's lock. The batches in
// between are left to Chunk.Verify or Chunk.AppendTo.
//
// One case remains in a compacted log: nothing contradicts a base offset that moves its batch within an adjacent gap.

var scanBuffers = sync.Pool{New: func() any { b := make([]byte, scanBytes); return &b }}

// verifyAround verifies the batches from position start up to end, which may be none. It also verifies the headers of their
// neighbours, and of the batches that the search for offset from has passed. The segment belongs to v.
func (s *segmentView) verifyAround(v *view, from ident.Offset, start, end int64) error {
	pool := &lookUpBuffers
	if end > start {
		pool = &scanBuffers
	}
	buf := pool.Get().(*[]byte)
	defer pool.Put(buf)
	return s.lookUp(s.size, func(f vfs.File, x *indexes) error {
		r := headerReader{f: f, size: s.size, buf: *buf, least: s.base}
		// The previous batch may be the requested one with a lowered offset, which only its own predecessor shows.
		pos := min(x.floorPos(x.floorPos(start-1)-1), x.floor(relative(s.base, from)))
		corrupt := s.damage()
		indexed := pos > 0 && skipBad(corrupt, pos) == pos
		var previous batch.Header
		previousPos := int64(-1)
		for pos = skipBad(corrupt, pos); pos < s.size; pos = skipBad(corrupt, pos) {
			h, err := r.at(pos)
			switch {
			case err != nil && indexed:
				return errIndexWrong
			case err != nil:
				return err
			case h.NextOffset() > s.next:
				return fmt.Errorf("%s at %d: %w: offsets %d to %d, but the segment ends at %d",
					f.Name(), pos, batch.ErrCorrupt, h.BaseOffset, h.LastOffset(), s.next)
			}
			if previousPos >= 0 && h.BaseOffset > previous.NextOffset() {
				if err := r.verifyChecksum(previousPos, previous); err != nil {
					return err
				}
			}
			if pos > end { // The batch at end determines Chunk.First or Chunk.Next, so the next one must confirm it.
				return nil
			}
			if pos >= start && pos < end {
				if err := r.verifyBatch(v, pos, h); err != nil {
					return err
				}
			}
			previous, previousPos, indexed = h, pos, false
			pos += int64(h.Size())
		}
		if previousPos >= 0 && previous.NextOffset() < s.next {
			return r.verifyChecksum(previousPos, previous)
		}
		return nil
	})
}

// verifyBatch verifies the leader epoch and the checksum of the batch at pos.
func (r *headerReader) verifyBatch(v *view, pos int64, h batch.Header) error {
	if err := v.verifyEpoch(h); err != nil {
		return fmt.Errorf("%s at %d: %w", r.f.Name(), pos, err)
	}
	return r.verifyChecksum(pos, h)
}

// verifyEpoch compares a batch with the leader epochs.
func (v *view) verifyEpoch(h batch.Header) error {
	if v.epochs == nil || h.NextOffset() <= v.start {
		return nil
	}
	if listed, ok := v.epochs.EpochAt(max(h.BaseOffset, v.start)); ok && listed != h.LeaderEpoch {
		return fmt.Errorf("%w: leader epoch is %d, but offset %d belongs to epoch %d",
			batch.ErrCorrupt, h.LeaderEpoch, h.BaseOffset, listed)
	}
	return nil
}

// verifyChecksum verifies the batch at pos, whatever its size. It reads the file only if the batch is not buffered.
func (r *headerReader) verifyChecksum(pos int64, h batch.Header) error {
	var crc uint32
	for at, end := pos+batch.CRCStart, pos+int64(h.Size()); at < end; {
		if at < r.pos || at >= r.pos+int64(r.n) {
			n := min(int64(len(r.buf)), r.size-at)
			r.pos, r.n = at, 0
			if err := logfile.ReadFull(r.f, r.buf[:n], at); err != nil {
				return err
			}
			r.n = int(n)
		}
		part := r.buf[at-r.pos : min(int64(r.n), end-r.pos)]
		crc = batch.UpdateCRC(crc, part)
		at += int64(len(part))
	}
	if err := batch.CheckCRC(crc, h); err != nil {
		return fmt.Errorf("%s at %d: %w", r.f.Name(), pos, err)
	}
	return nil
}
