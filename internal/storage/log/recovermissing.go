package log

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A file that is missing or outdated must not look like the work of retention or compaction (invariant 7). The functions
// here turn such a segment into an empty one, which the later checks report like any segment that has lost its end.

// noteMissingHead handles a log whose first segment begins above every recorded start. Apache Kafka and earlier releases
// leave no mark, so the checkpoint counts as a record, and so does the first leader epoch, which moves with the start.
func (r *recovery) noteMissingHead(table *epoch.Table) error {
	start := max(r.decided.offset, r.cfg.StartOffset)
	first := r.segments[0].base
	switch {
	case table == nil:
	case len(table.Entries()) > 0:
		start = max(start, table.Entries()[0].Start)
	case r.segments[0].size == 0: // The log has had no record since it was emptied.
		start = first
	}
	if first <= start || r.cfg.StopOnCorruption {
		return nil
	}
	r.report.note("the log starts at offset %d, but its first segment begins at %d", start, first)
	if err := r.gaps.markMissing(start); err != nil {
		return err
	}
	s := r.newSegment(start)
	s.next = first
	r.segments = slices.Insert(r.segments, 0, s)
	return r.createEmpty(s)
}

// markFirstMissing handles a compacted log whose gaps have not been surveyed. The survey would take a missing segment for
// the work of Kafka's cleaner, unless the mark is set first. The evidence for such a segment is its time index, or its line
// in a checkpoint that describes all other sealed segments. names are the files of the directory.
func (r *recovery) markFirstMissing(names []string) error {
	if r.gaps.surveyed() || r.cfg.StopOnCorruption || len(r.segments) == 0 {
		return nil
	}
	listed, err := r.readListed()
	if err != nil {
		return err
	}
	var existed []ident.Offset
	described := 0
	for _, e := range listed {
		if s := r.holding(e.base); s.base != e.base {
			existed = append(existed, e.base)
		} else if s.size == e.size {
			described++
		}
	}
	if described < len(r.segments)-1 {
		existed = nil
	}
	for _, name := range names {
		if base, ok := parseFileName(name, timeIndexSuffix); ok && r.holding(base).base != base {
			existed = append(existed, base)
		}
	}
	existed = slices.DeleteFunc(existed, func(base ident.Offset) bool { return base < r.segments[0].base })
	if len(existed) == 0 {
		return nil
	}
	return r.gaps.markMissing(slices.Min(existed))
}

// setOutdatedCopiesAside handles the segments that have been replaced by copies from before a compaction.
func (r *recovery) setOutdatedCopiesAside() error {
	if !r.gaps.contiguous.exists { // Without the mark, another program may have compacted the log.
		return nil
	}
	listed, err := r.readListed()
	if err != nil {
		return err
	}
	if err := r.setOlderCopiesAside(listed); err != nil {
		return err
	}
	return r.setUnmergedCopiesAside(listed)
}

// sizeWhenCompacted returns the size that a sealed segment must not exceed, if the checkpoint is still valid for it.
func (r *recovery) sizeWhenCompacted(listed listedSegments, s *segment) (size int64, known bool) {
	size, known = listed.sizeOf(s)
	return size, known && (r.cfg.CleanShutdown || s.next <= r.cfg.CleanOffset)
}

// setOlderCopiesAside handles the segments of a compacted log that are larger than in the checkpoint. They may be
// copies from before a compaction, and are compacted again. If such a copy can hold values whose tombstones are
// gone, its keys would return, so it counts as missing.
func (r *recovery) setOlderCopiesAside(listed listedSegments) (err error) {
	for i, s := range r.segments[:len(r.segments)-1] {
		size, known := r.sizeWhenCompacted(listed, s)
		if !known || s.size <= size {
			continue
		}
		r.report.note("segment %d has %d bytes, but had %d after its compaction", s.base, s.size, size)
		if s.base >= r.compactor.tombstones.removedBelow {
			err = r.compactor.soil(s.base)
		} else {
			err = r.replaceWithEmpty(i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setUnmergedCopiesAside handles the copies from before compaction merged a segment with its successors. Such a copy is
// too short, but its batches must not be served or kept either, if it can hold values whose tombstones are gone. It ends
// with a whole batch, unlike a truncated file, and before its own time index does, unlike the predecessor of a missing file.
func (r *recovery) setUnmergedCopiesAside(listed listedSegments) error {
	for i, s := range r.segments[:len(r.segments)-1] {
		size, known := r.sizeWhenCompacted(listed, s)
		if s.base >= r.compactor.tombstones.removedBelow || s.size == 0 || known && size == s.size {
			continue
		}
		ends, err := r.endsWhereTheNextBegins(s)
		if err != nil {
			return err
		}
		if ends {
			continue
		}
		end, bytes := s.base, int64(0)
		err = s.visitHeaders(func(h batch.Header, pos int64) bool {
			end, bytes = h.NextOffset(), pos+int64(h.Size())
			return true
		})
		if err != nil && !isCorrupt(err) {
			return err
		}
		if bytes == s.size && end < s.next && indexesTimeFrom(s, end) {
			r.report.note("segment %d ends at offset %d, and may be a copy from before a compaction", s.base, end)
			if err := r.replaceWithEmpty(i); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *recovery) replaceWithEmpty(i int) error {
	old := r.segments[i]
	if err := old.quarantine(); err != nil {
		return err
	}
	r.segments[i] = r.newSegment(old.base)
	r.segments[i].next = old.next
	return r.createEmpty(r.segments[i])
}

// createEmpty creates the files of a sealed segment that has lost all its batches.
func (r *recovery) createEmpty(s *segment) error {
	if err := s.create(); err != nil {
		return err
	}
	s.unpin()
	r.dirDirty = true
	return s.writeIndexFiles(newIndexes(nil, nil))
}
