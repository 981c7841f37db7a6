package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Each replica compacts on its own schedule, so a copy of a range can have more or fewer records than the log had. That
// changes no key's latest value, with 3 exceptions:
//
//   - The source has removed a tombstone from the range, and this log still has an earlier value of its key.
//   - The copy has a value whose tombstone this log has removed.
//   - The source has removed a value in favour of a record that is not in this log's history.
//
// A transaction's marker counts as the tombstone of its batches. Tombstones outlast their values by delete.retention.ms, so
// the first 2 need a replica that has not compacted for that long.

// ErrOtherCompaction reports a copy to which one of the exceptions may apply.
var ErrOtherCompaction = errors.New("the copy and this log are compacted too differently")

// CompactionState describes what compaction has removed from a log; see tombstoneMarks.
type CompactionState struct {
	// The log lacks no tombstone from RemovedBelow on, and has no value that a tombstone below PurgedBelow deletes.
	RemovedBelow, PurgedBelow ident.Offset
	Basis                     CompactionBasis
}

// splice has the marks that a log needs once it contains a copy. The zero value is that of an empty copy.
type splice struct {
	marks tombstoneMarks
	begun bool
	gaps  bool // compaction has removed records from the copy
}

// describe returns the log's state, for a replica that copies from it.
func (k *compactor) describe() CompactionState {
	return CompactionState{k.tombstones.removedBelow, k.purgedBelow(), k.basis()}
}

// purgedBelow is at least the first intact offset, because no value precedes that.
func (k *compactor) purgedBelow() ident.Offset {
	purged := max(k.tombstones.purgedBelow, k.dirtyFrom())
	if ranges := k.corruptRanges(); len(ranges) > 0 && ranges[0].From == k.start {
		purged = max(purged, ranges[0].To)
	}
	return purged
}

// splice extends a copy to the offsets from one up to another, unless one of the exceptions may apply.
func (k *compactor) splice(s splice, from, to ident.Offset, gaps bool, theirs *CompactionState, matched bool) (splice, error) {
	if theirs == nil {
		theirs = &CompactionState{RemovedBelow: maxOffset}
	}
	if !s.begun {
		s = splice{marks: tombstoneMarks{k.tombstones.removedBelow, k.purgedBelow(), k.tombstones.basis}, begun: true}
	}
	purged := max(theirs.PurgedBelow, from)
	if k.tombstones.removedBelow > purged {
		return s, fmt.Errorf("%w: this log has removed tombstones up to offset %d", ErrOtherCompaction, k.tombstones.removedBelow)
	}
	if gaps {
		removed := min(theirs.RemovedBelow, to)
		if removed > max(s.marks.purgedBelow, from) {
			return s, fmt.Errorf("%w: the copy may lack tombstones up to offset %d", ErrOtherCompaction, removed)
		}
		if basis := theirs.Basis; basis.End > k.start && !matched && !k.hasHistory(basis) {
			return s, fmt.Errorf("%w: the copy relies on leader epoch %d up to offset %d", ErrOtherCompaction, basis.Epoch, basis.End)
		}
		if removed > from {
			s.marks.removedBelow = max(s.marks.removedBelow, removed)
		}
		s.marks.basis = s.marks.basis.extended(theirs.Basis).extended(k.basisAt(s.marks.removedBelow))
		s.gaps = true
	}
	s.marks.purgedBelow = min(s.marks.purgedBelow, purged)
	return s, nil
}

func (k *compactor) hasHistory(basis CompactionBasis) bool {
	listed, known := k.epochs.EpochAt(basis.End - 1)
	return known && listed == basis.Epoch && basis.End <= k.active().next
}

// beforeSplice updates the marks before a copy joins the log at an offset. A follower may have moved them meanwhile.
func (k *compactor) beforeSplice(s splice, from ident.Offset) error {
	now := k.tombstones
	marks := tombstoneMarks{
		removedBelow: max(s.marks.removedBelow, now.removedBelow),
		purgedBelow:  min(s.marks.purgedBelow, k.purgedBelow()),
		basis:        now.basis.extended(s.marks.basis),
	}
	if err := k.setTombstoneMarks(marks); err != nil {
		return err
	}
	return k.soil(from)
}

// beginRepair starts the run of a Repair, which covers a segment and the offsets that are missing after it.
func (k *compactor) beginRepair(options CleanOptions, s *segment) *Clean {
	c := k.beginRun(options, []*segment{s})
	c.end = k.endOf(slices.Index(k.segments, s))
	return c
}

// endRepair detaches the run of a Repair, whatever its outcome.
func (k *compactor) endRepair() { k.run = nil }
