package log

import (
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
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

// dropDeleted durably removes the segments of an empty log. Without a leader epoch, nothing prevents the next batch from
// having a lower epoch than the deleted ones, as it can after an unclean election. Recovery would report that as
// corruption.
func (l *Log) dropDeleted() error {
	if err := l.roll(); err != nil {
		return err
	}
	if err := l.dropFirst(len(l.segments) - 1); err != nil {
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

// misreadDeletedEpochs recognizes a log that an earlier version left with deleted batches of a higher epoch, and then
// recovered: it recorded the records from the log start on as corrupt, and listed them under the deleted batches' epoch.
// A flipped bit lowers the epoch of only one batch, so at least 2 must be lower, and none of that range may differ.
func (l *Log) misreadDeletedEpochs(known []Damage, table *epoch.Table) bool {
	if table == nil || len(known) == 0 || known[0].From != l.start {
		return false
	}
	listed, ok := table.EpochAt(l.start)
	if !ok {
		return false
	}
	s := l.segments[0]
	f, err := s.acquire()
	if err != nil {
		return false
	}
	defer f.release()
	deleted, lower, others := ident.UnknownEpoch, 0, 0
	err = s.eachHeader(f.file, 0, s.size, func(h batch.Header, _ int64) (bool, error) {
		switch {
		case h.NextOffset() <= l.start:
			deleted = h.LeaderEpoch
		case h.BaseOffset >= known[0].To:
			return false, nil
		case h.LeaderEpoch < listed:
			lower++
		default:
			others++
		}
		return true, nil
	})
	return err == nil && deleted == listed && lower > 1 && others == 0
}
