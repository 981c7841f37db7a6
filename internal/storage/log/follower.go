package log

import (
	"fmt"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// AppendAsFollower appends the leader's batches unchanged, with one write unless they span more offsets than a segment
// can. It verifies their checksums, and returns ErrNotContiguous unless they continue the log with rising offsets and
// epochs. Compaction gaps are allowed, except in the metadata log (Config.StopOnCorruption). An empty log also accepts
// a batch that begins before its start, because the leader's log start can lie within a batch.
func (l *Log) AppendAsFollower(batches []byte) (AppendInfo, error) {
	if err := l.appender.parse(batches); err != nil {
		return AppendInfo{}, err
	}
	next := l.active().next
	latest, _ := l.epochs.Latest()
	first, gaps := l.appender.headers[0], false
	empty := l.start == next
	if empty && first.LastOffset() >= next {
		next = min(next, first.BaseOffset)
	}
	for _, h := range l.appender.headers {
		if !l.gaps.mayFollow(h.BaseOffset, next) {
			return AppendInfo{}, fmt.Errorf("log %s: %w: batch at offset %d, the log ends at %d",
				l.dir, ErrNotContiguous, h.BaseOffset, next)
		}
		if h.LeaderEpoch < latest {
			return AppendInfo{}, fmt.Errorf("log %s: %w: batch at offset %d has leader epoch %d, after epoch %d",
				l.dir, ErrNotContiguous, h.BaseOffset, h.LeaderEpoch, latest)
		}
		gaps = gaps || h.BaseOffset > next
		next, latest = h.NextOffset(), h.LeaderEpoch
	}
	if gaps {
		if err := l.gaps.record(); err != nil {
			return AppendInfo{}, err
		}
		l.producers.MissedBelow(next)
	}
	if empty {
		if err := l.prepareEmpty(first, batches); err != nil {
			return AppendInfo{}, err
		}
	}
	return l.appender.writeParts(batches)
}

// AppendAsMirror is AppendAsFollower for a leader that copies another cluster's log. The batches keep their offsets and
// timestamps, and get the leader's epoch in place. They must have passed batch.ValidateStored.
func (l *Log) AppendAsMirror(batches []byte, epoch ident.Epoch) (AppendInfo, error) {
	for rest := batches; len(rest) > 0; {
		one, after, _, err := batch.Next(rest)
		if err != nil {
			return AppendInfo{}, err
		}
		batch.SetLeaderEpoch(one, epoch)
		rest = after
	}
	if err := l.leaderEpochs.acceptLower(epoch); err != nil {
		return AppendInfo{}, err
	}
	return l.AppendAsFollower(batches)
}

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
	if err := l.roller.roll(); err != nil {
		return err
	}
	if err := l.retention.dropFirst(len(l.segments)-1, l.start); err != nil {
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
