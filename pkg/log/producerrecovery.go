package log

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/highwater-io/highwater/pkg/vfs"
)

// recoverSnapshots rewrites the producer snapshots that a crash has lost or torn, and has the next flush sync those that
// survived. Each becomes the only source of the producer state once the segments before it are removed.
//
// It skips compacted logs, whose cleaner removes snapshots deliberately, and corrupt ones, whose replay is incomplete. The
// abort indexes must be current.
func (l *Log) recoverSnapshots(rec *Recovery) error {
	p, replayed := l.producers, false
	if l.cfg.Compaction.Enabled {
		return nil
	}
	for i := l.firstToScan() + 1; i < len(l.segments); i++ {
		at := l.segments[i].base
		p.unsynced = append(p.unsynced, at)
		data, err := vfs.ReadFile(p.fsys, p.path(at))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if checkProducerSnapshot(data) != nil {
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
	from, err := l.restoreProducers(at, rec) // This also removes a torn file.
	if err != nil {
		return err
	}
	for _, s := range l.segments[:i] {
		if err := l.replayProducers(s, from); err != nil {
			return l.readError(s, err)
		}
	}
	position, _ := slices.BinarySearch(p.snapshots, at)
	p.snapshots = slices.Insert(p.snapshots, position, at)
	return vfs.WriteFile(p.fsys, p.path(at), p.encode(), false)
}
