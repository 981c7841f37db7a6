package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Truncate removes the records at or above to. EndOffset can then be lower than to, because a batch that contains to is
// removed entirely, and because the log ends after its last batch if to is in a compaction gap.
//
//   - Below the log start, it is TruncateFully(to).
//   - At or beyond the log end, it removes only the leader epochs that start there, and does not use the disk.
//   - Corrupt records directly below to are removed too, and the log is then Refilling up to that offset.
//
// It is durable when it returns. FlushedOffset may fall; see Config.LowerCheckpoints.
func (l *Log) Truncate(to ident.Offset) error {
	corrupt, err := l.corruption.corruptBelowCut(to)
	if err != nil {
		return err
	}
	if corrupt && l.cfg.StopOnCorruption {
		// A voter cannot withdraw to re-replicate its log: it would vote without records that it has acknowledged.
		return l.poison("truncate", fmt.Errorf("%w: the records just below the truncation at %d", ErrCorrupt, to))
	}
	return l.truncate(to)
}

// TruncateIfIntact is Truncate, unless the records at or just below to are corrupt, so that it might remove more than
// those that diverge. It then only records the corruption and returns false.
func (l *Log) TruncateIfIntact(to ident.Offset) (bool, error) {
	corrupt, err := l.corruption.corruptBelowCut(to)
	if err != nil || corrupt || to >= l.start && l.holding(to).corruptBetween(to, to+1) {
		return false, err
	}
	return true, l.truncate(to)
}

// truncate trusts the batch headers at the cut, which corruptBelowCut must have verified.
func (l *Log) truncate(to ident.Offset) error {
	if to < l.start {
		return l.TruncateFully(to)
	}
	if to >= l.active().next {
		// An epoch without records must go too, or the search for the divergence would never end (KAFKA-10706).
		l.leaderEpochs.dropEmpty(to)
		return nil
	}
	if err := l.flusher.leaveJournal(); err != nil {
		return err
	}
	last := l.holding(to - 1)
	keep := slices.Index(l.segments, last) + 1
	gone := l.segments[keep:]
	if err := l.seals.complete(last.base); err != nil {
		return err
	}
	l.seals.cancel(last.base)
	if err := l.corruption.pinAgain(last); err != nil {
		return l.poison("truncate", err)
	}
	if err := l.corruption.examineAnd(func() error {
		_, err := last.pinIndex()
		return last.readError(err)
	}); err != nil {
		return l.poison("truncate", err)
	}
	cut, end, err := l.corruption.cutAt(last, to)
	if err != nil {
		return l.poison("truncate", err)
	}
	x, err := last.index(last.size) // the lookups may have rebuilt it
	if err != nil {
		return l.poison("truncate", err)
	}
	if end < l.start {
		// The removed batch contains the log start, so nothing readable is left.
		return l.TruncateFully(l.start)
	}
	if err := l.lower(end, l.start); err != nil {
		return err
	}
	if err := l.compactor.beforeTruncation(end); err != nil {
		return err
	}
	if last.corruptBetween(end, to) {
		if err := l.corruption.beginReReplication(Refill{end, to}); err != nil {
			return err
		}
	}
	l.truncations++
	// Update the view first, so that readers cannot find the records that are being removed.
	l.segments = l.segments[:keep:keep]
	last.size, last.next = cut, end
	last.setDamage(slices.DeleteFunc(slices.Clone(last.damage()), func(b bad) bool { return b.from >= end }))
	l.flushed.Store(min(l.flushed.Load(), int64(end)))
	l.compactor.truncated(end)
	x.truncate(relative(last.base, to), uint32(cut))
	l.publish(true)
	if err := l.removeSegments(gone); err != nil {
		return err
	}
	// Sync immediately, or a crash could leave old records after new ones.
	if err := last.file().Truncate(cut); err != nil {
		return l.poison("truncate", err)
	}
	last.times.reset()
	if err := last.file().Sync(); err != nil {
		return l.poison("sync after truncation", err)
	}
	last.dirty = false
	if err := last.aborts.Truncate(end); err != nil {
		return l.poison("truncate the abort index", err)
	}
	if err := last.lookUp(cut, last.loadTail); err != nil {
		return l.poison("truncate", err)
	}
	if last.next != end {
		return l.poison("truncate", fmt.Errorf("%w: ends at offset %d after a truncation to %d",
			ErrCorrupt, last.next, end))
	}
	if err := l.producers.RemoveSnapshotsAbove(end); err != nil {
		return l.poison("truncate", err)
	}
	if err := l.corruption.examineAnd(func() error { return l.replayer.rebuild(nil) }); err != nil {
		return l.poison("rebuild producer state", err)
	}
	l.epochs.TruncateFromEnd(end)
	if err := l.leaderEpochs.checkpoint(); err != nil {
		return err
	}
	if err := l.corruption.save(); err != nil {
		return err
	}
	return l.maintainer.settle()
}

// TruncateFully removes all records, leader epochs and producer state, and makes the log begin and end at start, which
// may be any offset. It is durable when it returns. A crash in between leaves a valid log that has lost part of its
// end, or is empty and begins at Config.StartOffset.
func (l *Log) TruncateFully(start ident.Offset) error {
	if l.err != nil {
		return l.err
	}
	if start < 0 {
		return fmt.Errorf("log %s: %w: truncation to %d", l.dir, ErrOffsetOutOfRange, start)
	}
	if err := l.flusher.leaveJournal(); err != nil {
		return err
	}
	// A crash in between may leave the log empty at any older start.
	if err := l.lower(0, start); err != nil {
		return err
	}
	l.truncations++
	l.flushed.Store(0)
	l.seals.cancel(0)
	gone := l.segments
	next := l.newActive(start)
	l.segments = []*segment{next}
	l.start = start
	l.epochs = &epoch.Table{}
	l.producers.Reset()
	l.compactor.emptied(start)
	// Update the view first, so that readers cannot find the records that are being removed.
	l.publish(true)
	if err := l.removeSegments(gone); err != nil {
		return err
	}
	if err := errors.Join(l.producers.RemoveSnapshotsAbove(-1), l.replayer.skipped.clear()); err != nil {
		return l.poison("truncate", err)
	}
	if err := l.decideStart(start); err != nil {
		return err
	}
	if err := next.create(); err != nil {
		return l.poison("create segment", err)
	}
	if err := next.file().Sync(); err != nil {
		return l.poison("sync", err)
	}
	if err := l.leaderEpochs.checkpoint(); err != nil {
		return err
	}
	l.flushed.Store(int64(start))
	l.durable = start
	if err := l.corruption.save(); err != nil {
		return err
	}
	return l.maintainer.settle()
}
