package log

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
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
	s := r.newSegment(start)
	s.next = first
	r.segments = slices.Insert(r.segments, 0, s)
	return r.createEmpty(s)
}

// setOlderCopiesAside handles the segments of a compacted log that are larger than at the clean shutdown. They
// may be copies from before a compaction, and are compacted again. If such a copy can hold values whose tombstones are
// gone, its keys would return, so it counts as missing.
func (r *recovery) setOlderCopiesAside() error {
	if !r.cfg.CleanShutdown || !r.gaps.contiguous.exists { // Without the mark, another program may have compacted the log.
		return nil
	}
	sizes, err := r.closedSizes()
	if err != nil {
		return err
	}
	for i, closed := range sizes {
		s := r.segments[i]
		if s.size <= closed {
			continue
		}
		r.report.note("segment %d has %d bytes, but had %d at the clean shutdown", s.base, s.size, closed)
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
func (r *recovery) setUnmergedCopiesAside() error {
	removedBelow := r.compactor.tombstones.removedBelow
	if removedBelow == 0 || !r.gaps.contiguous.exists {
		return nil
	}
	closed, err := r.closedSizes()
	if err != nil {
		return err
	}
	for i, s := range r.segments[:len(r.segments)-1] {
		if s.base >= removedBelow || s.size == 0 || r.cfg.CleanShutdown && i < len(closed) && closed[i] == s.size {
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
