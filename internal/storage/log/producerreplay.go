package log

import (
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// replayer derives producer state and abort indexes from the stored batches, and is their producerstate.History. The
// caller holds the owner's lock, and examines the segment that a CorruptError names.
//
// A replay skips corrupt records, so all that is derived from then on can be wrong: a transaction that began among them
// gets no abort entry. The replayer marks the first such offset. After a repair of that offset or of any later one, it
// derives all that follows again.
type replayer struct {
	*store
	compactor *compactor
	gaps      *gapRules

	skipped offsetMark
}

// rebuild derives the producers' state from a snapshot and the batches after it. On the way, it rebuilds the abort
// indexes that are stale.
func (rp *replayer) rebuild(rec *Recovery) error {
	if rp.outdated() {
		return rp.rebuildRepaired(rec)
	}
	return rp.replayFromSnapshot(rec, false)
}

// beforeSplice precedes the insertion of a copy of the offsets from one up to another, and marks it if a replay may have
// skipped them. The mark of the first skipped offset does not show that, because its own may still be corrupt, or deleted.
func (rp *replayer) beforeSplice(from, below ident.Offset) (spliced offsetMark, err error) {
	spliced = offsetMark{log: rp.store, kind: splicedMark}
	if rp.skipped.exists && rp.skipped.offset < below {
		err = spliced.set(from)
	}
	return spliced, err
}

// rebuildSpliced is rebuild after a copy has joined the log. It clears the mark of beforeSplice.
func (rp *replayer) rebuildSpliced(spliced *offsetMark, rec *Recovery) error {
	if spliced.exists {
		if err := rp.discardFrom(spliced.offset); err != nil {
			return err
		}
	}
	if err := rp.rebuildRepaired(rec); err != nil {
		return err
	}
	return spliced.clear()
}

// rebuildRepaired is rebuild for a log that has regained records.
func (rp *replayer) rebuildRepaired(rec *Recovery) error {
	if !rp.outdated() {
		return rp.replayFromSnapshot(rec, true)
	}
	repaired := rp.skipped.offset
	if repaired >= rp.start { // otherwise the records are deleted
		if err := rp.discardFrom(repaired); err != nil {
			return err
		}
	}
	if err := rp.replayFromSnapshot(rec, true); err != nil || rp.skipped.offset < repaired {
		return err
	}
	if next, corrupt := rp.firstCorrupt(repaired, maxOffset); corrupt {
		return rp.skipped.set(next)
	}
	return rp.skipped.clear()
}

// outdated reports whether the first record that a replay has skipped is no longer corrupt.
func (rp *replayer) outdated() bool {
	_, corrupt := rp.firstCorrupt(rp.skipped.offset, rp.skipped.offset+1)
	return rp.skipped.exists && !corrupt
}

// discardFrom drops the snapshots and abort entries that depend on the records from an offset on. A corrupt segment
// keeps its entries, which are all that remains of its corrupt markers.
func (rp *replayer) discardFrom(o ident.Offset) error {
	for _, s := range rp.segments[rp.indexHolding(o):] {
		if len(s.damage()) == 0 {
			s.aborts.Invalidate()
		} else {
			s.aborts.MarkStale()
		}
	}
	return rp.producers.RemoveSnapshotsAbove(o)
}

// noteSkipped precedes a replay of the offsets from one up to another.
func (rp *replayer) noteSkipped(from, below ident.Offset) error {
	first, corrupt := rp.firstCorrupt(from, below)
	if !corrupt || rp.skipped.exists && rp.skipped.offset <= first {
		return nil
	}
	rp.dirDirty = true
	return rp.skipped.set(first)
}

// saveSnapshot writes the state after a sealed segment if there is no snapshot yet, so that the next replay can begin there.
func (rp *replayer) saveSnapshot(s *segment) error {
	// The replay has already ended the transactions whose markers are missing after the segment.
	ahead := s.aborts.LowestFirst(s.next) < maxOffset
	saved := slices.Contains(rp.producers.Snapshots(), s.next)
	if ahead || saved || s == rp.active() || s.size == 0 || s.next < rp.compactor.compactedBelow() {
		return nil
	}
	rp.dirDirty = true
	return rp.producers.InsertSnapshot(s.next, rp.producers.Encode())
}

// replayFromSnapshot calls saveSnapshot for each stale segment if save is set.
func (rp *replayer) replayFromSnapshot(rec *Recovery, save bool) error {
	rp.producers.BeginReplay(rp.active().next)
	latest := maxOffset
	if i := slices.IndexFunc(rp.segments, hasStaleAborts); i >= 0 {
		latest = rp.segments[i].base
	}
	from, err := rp.restore(len(rp.producers.Snapshots()), latest, rec)
	if err != nil {
		return err
	}
	// Without a snapshot, the replay lacks the producers of removed segments. It then switches to the first usable one.
	incomplete := from > 0 && !slices.Contains(rp.producers.Snapshots(), from)
	for i, s := range rp.segments {
		wasStale := s.aborts.Stale()
		if err := rp.noteSkipped(from, s.next); err != nil {
			return err
		}
		if err := rp.replay(s, from); err != nil {
			return s.readError(err)
		}
		if wasStale && save {
			if err := rp.saveSnapshot(s); err != nil {
				return err
			}
		}
		if incomplete && s.next >= rp.compactor.compactedBelow() && slices.Contains(rp.producers.Snapshots(), s.next) {
			return rp.replayFromSnapshot(rec, save)
		}
		// One broken index in a large log must not cost a replay of all later segments.
		if wasStale && s.next < rp.producers.NewestSnapshot() && !slices.ContainsFunc(rp.segments[i:], hasStaleAborts) {
			return rp.replayFromSnapshot(rec, save)
		}
	}
	rp.producers.EndReplay()
	return nil
}

func hasStaleAborts(s *segment) bool { return s.aborts.Stale() }

func (rp *replayer) replay(s *segment, from ident.Offset) error {
	index := s.aborts.NewWriter(swapSuffix + tempSuffix)
	defer index.Discard()
	if err := index.CopyTrusted(); err != nil {
		return err
	}
	lost, err := s.lostAborts()
	if err != nil {
		return err
	}
	endLost := func(below ident.Offset) {
		for ; len(lost) > 0 && lost[0].Marker < below; lost = lost[1:] {
			rp.producers.EndLost(lost[0])
		}
	}
	if s.next > from && !s.lost(s.size) {
		if err := rp.replaySegment(s, from, &index, endLost); err != nil {
			return err
		}
	}
	endLost(maxOffset)
	if !s.aborts.Stale() {
		return nil
	}
	rp.dirDirty = rp.dirDirty || s.aborts.Stored() || !index.Empty()
	return index.Install()
}

// replaySegment calls before with the offset of each batch that it is about to apply.
func (rp *replayer) replaySegment(
	s *segment, from ident.Offset, index *abortindex.Writer, before func(ident.Offset),
) error {
	pos := int64(0)
	if from > s.base {
		var err error
		pos, _, err = s.locate(s.size, from)
		if err != nil {
			return err
		}
	}
	f, err := s.acquire()
	if err != nil {
		return err
	}
	defer f.release()
	return s.eachHeader(f.file, pos, s.size, func(h batch.Header, pos int64) (bool, error) {
		if h.LastOffset() < from || !h.HasProducer() {
			return true, nil
		}
		before(h.BaseOffset)
		raw, err := readMarker(f.file, pos, h)
		if err != nil {
			return false, err
		}
		c, o, err := rp.producers.Update(h, raw)
		if o == producerstate.Aborted && s.aborts.Lacks(c.Marker) {
			err = index.Add(c)
		}
		return true, err
	})
}

// readMarker returns the batch at pos if it is a marker. The producer state needs only the header of any other.
func readMarker(f vfs.File, pos int64, h batch.Header) ([]byte, error) {
	if !h.IsControl() {
		return nil, nil
	}
	raw := make([]byte, h.Size())
	return raw, logfile.ReadFull(f, raw, pos)
}

// restore loads the newest usable one of the first n snapshots at or below an offset, and returns the offset to
// replay from.
func (rp *replayer) restore(n int, latest ident.Offset, rec *Recovery) (ident.Offset, error) {
	bounds := producerstate.Bounds{
		First: rp.segments[0].base, Latest: latest, CompactedBelow: rp.compactor.compactedBelow(),
	}
	return rp.producers.Restore(n, bounds, func(err error) {
		if rec != nil {
			rec.note("removed a producer snapshot that can't be read: %v", err)
		}
	})
}

// lostAborts returns the entries whose markers are corrupt. A replay must end their transactions nonetheless, or those
// would take the outcomes of their producers' next ones.
func (s *segment) lostAborts() (lost []abortindex.Transaction, err error) {
	ranges := s.damage()
	if len(ranges) == 0 {
		return nil, nil
	}
	return s.aborts.Select(func(marker ident.Offset) bool {
		return slices.ContainsFunc(ranges, func(b bad) bool { return b.from <= marker && marker < b.to })
	})
}
