package log

import (
	"errors"
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// sectorBytes is the unit that a disk writes atomically. A sector that was allocated but never written is zero.
const sectorBytes = 512

// recover scans the segments from an index on. A torn write ends the log; other corruption is recorded and skipped. It
// rebuilds the indexes and leader epochs, and keeps the table's epochs for corrupt ranges.
func (r *recovery) recover(from int, table *epoch.Table) error {
	for i := from; i < len(r.segments); i++ {
		s := r.segments[i]
		x := newIndexes(nil, nil)
		s.loaded.Store(x)
		if s.aborts.Stored() {
			s.aborts.MarkStale()
		}
		var files *indexCheck // of a sealed segment
		if i < len(r.segments)-1 {
			files = newIndexCheck(s, s.size)
		}
		if err := s.pin(); err != nil {
			return err
		}
		torn, err := r.scan(i, x, files, table)
		if err != nil {
			return err
		}
		s.dirty = true
		if torn != nil {
			if err := r.cut(i, torn); err != nil {
				return err
			}
			break
		}
		if files != nil {
			if r.gaps.mayBegin(r.segments[i+1].base, s.next) {
				s.next = r.segments[i+1].base
			}
			if err := r.checkIndexFiles(s, files); err != nil {
				return err
			}
			// What was read may be only in the page cache. It must be durable before it counts as flushed.
			if err := s.file().Sync(); err != nil {
				return err
			}
			s.dirty = false
			s.unpinIndex()
			s.unpin()
		}
	}
	r.keepEpochs(table, r.active().next, r.reached)
	return r.sealCorruptTail()
}

// keepEpochs takes the epochs of corrupt offsets from the stored table, which may be nil. A copy must match them.
func (r *recovery) keepEpochs(table *epoch.Table, from, below ident.Offset) {
	if table == nil {
		return
	}
	for _, e := range table.Entries() {
		if latest, _ := r.epochs.Latest(); e.Start >= from && e.Start < below && e.Epoch > latest {
			r.epochs.Assign(e.Epoch, e.Start)
		}
	}
}

// scan checks all batches of a pinned segment, and sets its extent to the valid and the corrupt ones. It returns the
// torn write that ends it, if there is one.
func (r *recovery) scan(i int, x *indexes, files *indexCheck, table *epoch.Table) (torn *bad, err error) {
	s, size := r.segments[i], r.segments[i].size
	s.size = 0
	s.next = s.base
	s.maxTS = -1
	s.sinceIndex = 0
	latest, _ := r.epochs.Latest()
	c := checker{
		f: s.file(), base: s.base, size: size, limit: noOffset, noGaps: r.cfg.StopOnCorruption,
		gaps: r.gaps.possible(), following: r.corruption.epochBehind(s), start: r.start, next: s.base,
		epoch: latest,
	}
	if i < len(r.segments)-1 {
		c.limit = r.segments[i+1].base
	} else {
		c.limit = r.closedAt
		c.flushedAt = r.scanPoint
	}
	epochs := epochCheck{corruption: r.corruption, table: table, flushed: r.scanPoint, start: r.start}
	if table != nil && !r.cfg.StopOnCorruption {
		c.epochAt = func(o ident.Offset) (ident.Epoch, bool) {
			if o >= r.scanPoint {
				return 0, false
			}
			return table.EpochAt(o)
		}
	}
	reported := int64(0)
	var ranges []bad
	note := func(b bad) (bool, error) {
		if isTorn, err := r.isTorn(s, b, size); isTorn || err != nil {
			return isTorn, err
		}
		if r.cfg.StopOnCorruption {
			return false, fmt.Errorf("%w: segment %d at position %d, offset %d: %w; this is not a torn write, and "+
				"truncating could lose committed records: restore the disk or replace this replica, "+
				"which loses any records that no other replica has", ErrCorrupt, s.base, b.pos, b.from, b.err)
		}
		if c.limit < 0 && b.end == size { // no valid batch follows to show where it ended
			b.to = max(b.to, b.from+1, r.reached)
			c.next = b.to
		}
		s.size = b.end
		s.next = b.to
		s.sinceIndex = r.cfg.IndexIntervalBytes + 1
		ranges = append(ranges, b)
		r.keepEpochs(table, b.from, b.to)
		return false, nil
	}
	for c.pos < size {
		pos := c.pos
		h, b, err := c.step()
		if b != nil && c.epochAt != nil && epochs.disprovedAt(s, b.pos, size) {
			return nil, epochs.wrongAt(b.from)
		}
		if b != nil {
			var isTorn bool
			isTorn, err = note(*b)
			if isTorn {
				s.setDamage(ranges)
				return b, r.checkFileSize(s, size)
			}
		}
		if err != nil {
			return nil, errors.Join(err, r.checkFileSize(s, size))
		}
		if b != nil {
			continue
		}
		r.gaps.observe(c.gaps)
		if h.IsControl() && h.IsTransactional() {
			s.aborts.MarkStale()
		}
		s.note(x, h, pos)
		if files != nil {
			files.note(s, h, pos)
		}
		if r.epochs.Assign(h.LeaderEpoch, h.BaseOffset) {
			r.epochsDirty = true
		}
		r.report.Scanned += int64(h.Size())
		if r.cfg.Progress != nil && (c.pos-reported >= progressBytes || c.pos == size) {
			if err := r.cfg.Progress(c.pos - reported); err != nil {
				return nil, err
			}
			reported = c.pos
		}
	}
	if c.limit >= 0 && !r.gaps.mayEnd(s, c.limit, s.next) {
		if b := (bad{size, size, s.next, c.limit, missing(s.base, s.next, c.limit)}); b.from < b.to {
			if isTorn, err := note(b); isTorn || err != nil {
				s.setDamage(ranges)
				return &b, err
			}
			s.next = b.from
		}
	}
	s.setDamage(ranges)
	return nil, nil
}

// progressBytes is how much is read between two reports of progress.
const progressBytes = 1 << 20

// sealCorruptTail begins a new segment if the log ends with a corrupt range, so that new records do not reuse its
// offsets.
func (r *recovery) sealCorruptTail() error {
	r.missTail()
	a := r.active()
	list := a.damage()
	if len(list) == 0 || list[len(list)-1].end < a.size {
		return nil
	}
	end := list[len(list)-1].to
	if err := a.writeIndexes(); err != nil {
		return err
	}
	next := r.newActive(end)
	if err := next.create(); err != nil {
		return err
	}
	a.unpinIndex()
	if !a.dirty {
		a.unpin()
	}
	r.dirDirty = true
	r.segments = append(r.segments, next)
	return nil
}

// checkFileSize fails if the file's size has changed during the scan. A write by another process must not count as
// corruption.
func (r *recovery) checkFileSize(s *segment, size int64) error {
	now, err := s.file().Size()
	if err == nil && now != size {
		err = fmt.Errorf("%s changed from %d to %d bytes while it was read", s.file().Name(), size, now)
	}
	return err
}

// cut ends the log where a crash has torn segment i.
func (r *recovery) cut(i int, d *bad) error {
	s := r.segments[i]
	if err := s.pin(); err != nil {
		return err
	}
	size, err := s.file().Size()
	if err != nil {
		return err
	}
	if _, err := s.pinIndex(); err != nil {
		return err
	}
	r.report.CutAt = d.from
	r.report.CutBytes = size - d.pos
	gone := r.segments[i+1:]
	for _, g := range gone {
		r.report.CutBytes += g.size
		r.report.RemovedSegments = append(r.report.RemovedSegments, g.base)
	}
	r.report.note("truncated %d bytes at offset %d (segment %d, position %d, %d later segments): "+
		"a write torn by a crash: %v",
		r.report.CutBytes, d.from, s.base, d.pos, len(gone), d.err)
	if err := r.removeSegments(gone); err != nil {
		return err
	}
	r.segments = r.segments[: i+1 : i+1]
	if err := s.file().Truncate(d.pos); err != nil {
		return err
	}
	s.size = d.pos
	return s.file().Sync()
}

// isTorn reports whether a crash during an unflushed write explains a corrupt range.
func (r *recovery) isTorn(s *segment, d bad, size int64) (bool, error) {
	if d.from < max(r.cfg.RecoveryPoint, r.exchanged) {
		return false, nil // it had been flushed
	}
	if (r.cfg.KeepIntactRecords || r.cfg.CleanShutdown) && (s != r.active() || d.end < size) {
		// The log continues after it. A killed process cannot leave that: it writes in order, truncates from the end,
		// and writes nothing after a failed write.
		return false, nil
	}
	if d.pos == size {
		return true, nil
	}
	return isTorn(s, d.pos, size)
}

// isTorn reports whether a crash that stored only some unsynced sectors can explain the corruption at pos. As in etcd's
// write-ahead log, that requires a batch that ends beyond the file with no valid batch after it, or a sector in it that
// is still zero.
func isTorn(s *segment, pos, size int64) (bool, error) {
	if size-pos < batch.HeaderSize {
		return true, nil
	}
	head := make([]byte, batch.HeaderSize)
	if err := logfile.ReadFull(s.file(), head, pos); err != nil {
		return false, err
	}
	var end int64
	runsOver := false
	if h, err := batch.ParseHeader(head); err == nil {
		runsOver = int64(h.Size()) > size-pos
		end = min(size, pos+int64(h.Size()))
	} else {
		// The batch's length is unknown, so check the sectors that hold the header.
		end = min(size, (pos/sectorBytes+2)*sectorBytes)
	}
	if runsOver {
		later, err := findBatch(s, pos+1, size)
		if err != nil {
			return false, err
		}
		if later < 0 {
			return true, nil
		}
		end = later
	}
	return hasZeroSector(s, pos, end)
}

// hasZeroSector reports whether the part of any sector between pos and end is all zero.
func hasZeroSector(s *segment, pos, end int64) (bool, error) {
	buf := make([]byte, scanBytes)
	for pos < end {
		// Reads stay aligned to sectors after the first.
		n := min(end-pos, int64(len(buf))-pos%sectorBytes)
		if err := logfile.ReadFull(s.file(), buf[:n], pos); err != nil {
			return false, err
		}
		for rest := buf[:n]; len(rest) > 0; {
			k := int(min(int64(len(rest)), sectorBytes-pos%sectorBytes))
			if allZero(rest[:k]) {
				return true, nil
			}
			rest, pos = rest[k:], pos+int64(k)
		}
	}
	return false, nil
}

// findBatch returns the position of the first valid batch at or after pos, -1 when there is none.
func findBatch(s *segment, pos, size int64) (int64, error) {
	const magicAt = 16
	r := batchReader{f: s.file(), size: size}
	buf := make([]byte, scanBytes)
	for size-pos >= batch.HeaderSize {
		n := min(size-pos, int64(len(buf)))
		if err := logfile.ReadFull(s.file(), buf[:n], pos); err != nil {
			return -1, err
		}
		tries := n - batch.HeaderSize + 1
		for i := range tries {
			if buf[i+magicAt] != batch.Magic {
				continue
			}
			if h, err := batch.ParseHeader(buf[i:n]); err != nil || int64(h.Size()) > size-pos-i {
				continue
			}
			raw, h, err := r.at(pos + i)
			if err != nil {
				return -1, err
			}
			if batch.VerifyCRC(raw, h) == nil {
				return pos + i, nil
			}
		}
		pos += tries
	}
	return -1, nil
}

// checkIndexFiles replaces the index files of a sealed segment if they contradict the scan.
func (r *recovery) checkIndexFiles(s *segment, files *indexCheck) error {
	x := s.loaded.Load()
	s.noteMaxTimestamp(x)
	if files.right(x) {
		s.indexDirty = true // correct, but perhaps not synced yet
		return nil
	}
	r.report.RebuiltIndexes = append(r.report.RebuiltIndexes, s.base)
	r.report.note("index of segment %d was missing or wrong", s.base)
	r.dirDirty = true
	return s.writeIndexes()
}
