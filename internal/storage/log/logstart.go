package log

import (
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
)

// An empty log, whose start equals its end, can still store deleted batches in its first segment, and its start can lie
// inside a batch of the leader's. The functions here prepare such a log for a follower's append. Neither lowers the log
// start or its checkpoint, at any point where a crash can occur.

// prepareEmpty prepares an empty log for fetched batches, of which first is the header of the first.
func (l *Log) prepareEmpty(first batch.Header, batches []byte) error {
	if first.BaseOffset < l.start {
		return l.beginInside(first, batches[:first.Size()])
	}
	if _, known := l.epochs.Latest(); known || l.Size() == 0 {
		return nil
	}
	return l.dropDeleted()
}

// dropDeleted durably removes the segments of an empty log. Without a leader epoch, nothing prevents the next batch
// from having a lower epoch than the deleted ones, as it can after an unclean election. Recovery would report that as
// corruption.
func (l *Log) dropDeleted() error {
	if err := l.roll(); err != nil {
		return err
	}
	if err := l.dropFirst(len(l.segments)-1, l.start); err != nil {
		return err
	}
	if err := l.fsys.SyncDir(l.dir); err != nil {
		return l.poison("sync directory", err)
	}
	return nil
}

// beginInside replaces the segment of an empty log with one that begins at a batch that contains the log start. The
// batch is stored before the segment gets its name, because a segment that ended below the log start would contradict
// the checkpoint, and recovery would ignore the start. The caller then appends the batch as usual, over the same bytes.
func (l *Log) beginInside(h batch.Header, raw []byte) error {
	if err := l.TruncateFully(l.start); err != nil {
		return err
	}
	s := l.newActive(h.BaseOffset)
	swap := s.path(logSuffix + swapSuffix) // after a crash, finishSwaps completes the replacement
	err := vfs.WriteFileAtomic(l.fsys, swap, raw)
	if err == nil {
		err = l.removeSegments(l.segments)
	}
	if err == nil {
		err = l.fsys.Rename(swap, s.path(logSuffix))
	}
	if err == nil {
		err = l.fsys.SyncDir(l.dir)
	}
	if err == nil {
		err = s.pin()
	}
	if err != nil {
		return l.poison("store the batch that contains the log start", err)
	}
	l.segments = []*segment{s}
	return nil
}
