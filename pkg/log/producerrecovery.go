package log

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// recoverSnapshots rewrites the producer snapshots that a crash has lost or torn, and has the next flush sync those that
// survived. Each becomes the only source of the producer state once the segments before it are removed.
//
// It skips the compacted range, where the cleaner removes snapshots deliberately, and corrupt logs, whose replay is
// incomplete. The abort indexes must be current.
func (l *Log) recoverSnapshots(rec *Recovery) error {
	p, replayed := l.producers, false
	compacted := max(l.compactedBelow(), l.CompactionBasis().End) // The clean offset's checkpoint can lag.
	for i := l.firstToScan() + 1; i < len(l.segments); i++ {
		at := l.segments[i].base
		p.unsynced = append(p.unsynced, at)
		_, intact, err := p.snapshotFile(at)
		if err != nil {
			return err
		}
		if !intact && at >= compacted {
			if err := l.examineAnd(func() error { return l.rewriteSnapshot(i, rec) }); err != nil {
				return err
			}
			replayed = true
		}
	}
	if !replayed {
		return nil
	}
	return l.examineAnd(func() error { return l.rebuildProducers(rec) })
}

// rewriteSnapshot rewinds the producer state to the base of segment i, and writes it.
func (l *Log) rewriteSnapshot(i int, rec *Recovery) error {
	if len(l.Damage()) > 0 {
		return nil
	}
	p, at := l.producers, l.segments[i].base
	earlier, _ := slices.BinarySearch(p.snapshots, at)
	from, err := l.restoreProducers(earlier, at, rec)
	if err != nil {
		return err
	}
	for _, s := range l.segments[l.indexHolding(from):i] {
		if err := l.replayProducers(s, from); err != nil {
			return l.readError(s, err)
		}
	}
	if index, listed := slices.BinarySearch(p.snapshots, at); !listed {
		p.snapshots = slices.Insert(p.snapshots, index, at)
	}
	return vfs.WriteFile(p.fsys, p.path(at), p.encode(), false)
}

// secureSnapshot makes the snapshot at a segment's base durable, if there is one, before the earlier segments or snapshots are
// removed. A flush has usually done that already.
func (l *Log) secureSnapshot(at ident.Offset) error {
	if err := l.completeSeals(at); err != nil || l.producers.Len() == 0 || l.FlushedOffset() > at {
		return err
	}
	// A crash can undo some of the removals. The segments that return must be whole, or recovery would truncate the log below
	// this snapshot.
	if l.FlushedOffset() < at {
		_, err := l.Flush()
		return err
	}
	if err := errors.Join(syncFile(l.fsys, l.producers.path(at)), l.fsys.SyncDir(l.dir)); err != nil {
		return l.poison("sync the producer snapshot", err)
	}
	return nil
}
