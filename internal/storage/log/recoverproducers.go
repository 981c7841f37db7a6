package log

import "slices"

// recoverSnapshots rewrites the producer snapshots that a crash has lost or torn, and has the next flush sync those
// that survived. Each becomes the only source of the producer state once the segments before it are removed.
//
// It skips the compacted range, where the cleaner removes snapshots deliberately, and corrupt logs, whose replay is
// incomplete. The abort indexes must be current.
func (r *recovery) recoverSnapshots() error {
	p, replayed := r.producers, false
	compacted := max(r.compactor.compactedBelow(), r.compactor.basis().End) // The clean offset's checkpoint can lag.
	for i := r.firstToScan() + 1; i < len(r.segments); i++ {
		at := r.segments[i].base
		p.MarkUnsynced(at)
		_, intact, err := p.SnapshotFile(at)
		if err != nil {
			return err
		}
		if !intact && at >= compacted {
			if err := r.corruption.examineAnd(func() error { return r.rewriteSnapshot(i) }); err != nil {
				return err
			}
			replayed = true
		}
	}
	if !replayed {
		return nil
	}
	return r.corruption.examineAnd(func() error { return r.replayer.rebuild(r.report) })
}

// rewriteSnapshot rewinds the producer state to the base of segment i, and writes it.
func (r *recovery) rewriteSnapshot(i int) error {
	if len(r.corruptRanges()) > 0 {
		return nil
	}
	p, at := r.producers, r.segments[i].base
	earlier, _ := slices.BinarySearch(p.Snapshots(), at)
	from, err := r.replayer.restore(earlier, at, r.report)
	if err != nil {
		return err
	}
	for _, s := range r.segments[r.indexHolding(from):i] {
		if err := r.replayer.replay(s, from); err != nil {
			return s.readError(err)
		}
	}
	return p.InsertSnapshot(at, p.Encode())
}
