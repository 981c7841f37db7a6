package log

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// loadEpochs keeps the table's entries before the segment scanFrom; the scan adds the rest. Without a table, it
// rebuilds them from the batches.
func (r *recovery) loadEpochs(table *epoch.Table, scanFrom int) error {
	if table != nil {
		kept, err := epoch.New(table.Entries()) // a copy, because recover needs the truncated entries
		if err != nil {
			return err
		}
		if scanFrom < len(r.segments) {
			r.epochsDirty = kept.TruncateFromEnd(r.segments[scanFrom].base)
		}
		r.epochs = kept
		return nil
	}
	r.epochsDirty = true
	return r.rebuildEpochs(r.segments[:scanFrom])
}

// rebuildEpochs completes the table with the epochs of the batches below its first entry.
func (r *recovery) rebuildEpochs(segments []*segment) error {
	known, below := r.epochs.Entries(), maxOffset
	if len(known) > 0 {
		below = known[0].Start
	}
	table, suspects, err := r.epochsOf(segments, below)
	if err != nil {
		return err
	}
	// A batch whose epoch has a flipped bit must not displace the entries before it.
	for _, s := range suspects {
		if _, err := r.corruption.examine(s); err != nil {
			return err
		}
	}
	if len(suspects) > 0 {
		table, _, err = r.epochsOf(segments, below)
		if err != nil {
			return err
		}
	}
	for _, e := range known {
		table.Assign(e.Epoch, e.Start)
	}
	r.epochs = table
	r.epochsDirty = r.epochsDirty || !slices.Equal(known, table.Entries())
	return nil
}

// epochsOf reads the epochs of the batches below an offset. The suspects are the segments where the epoch falls.
func (r *recovery) epochsOf(
	segments []*segment, below ident.Offset,
) (table *epoch.Table, suspects []*segment, err error) {
	err = r.corruption.examineAnd(func() error {
		table, suspects = &epoch.Table{}, nil
		var previous *segment // of the last batch
		for _, s := range segments {
			if s.base >= below || s.lost(s.size) {
				continue
			}
			if err := s.visitHeaders(func(h batch.Header, _ int64) bool {
				if h.BaseOffset >= below {
					return false
				}
				if latest, ok := table.Latest(); ok && h.LeaderEpoch < latest && h.BaseOffset > r.start {
					suspects = slices.Compact(append(suspects, previous, s))
				}
				previous = s
				table.Assign(h.LeaderEpoch, h.BaseOffset)
				return true
			}); err != nil {
				return s.readError(err)
			}
		}
		return nil
	})
	return table, suspects, err
}

// mayLackEpochs reports whether a leader epoch that the stored table lacks may begin within a corrupt range. Only a
// flush writes the table, so it is complete up to the recovery point, and up to any later record whose epoch it has. A missing
// end is in doubt after any crash, because the owner raises the recovery point to report one that was not flushed.
func (r *recovery) mayLackEpochs(table *epoch.Table) bool {
	return r.cfg.KeepIntactRecords && slices.ContainsFunc(r.corruptRanges(), func(d Damage) bool {
		stored, _ := table.EpochAt(d.To)
		found, _ := r.epochs.EpochAt(d.To)
		return d.To > r.cfg.RecoveryPoint && stored != found || d.To == r.active().next && !r.cfg.CleanShutdown
	})
}

// epochsStored reports whether the file already has the table, as it does for most logs after a crash. The file is
// synced before it gets its name, so only its directory can still need a sync.
func (r *recovery) epochsStored() bool {
	stored, err := ReadEpochCheckpoint(r.fsys, r.dir)
	return err == nil && stored != nil && slices.Equal(stored.Entries(), r.epochs.Entries())
}
