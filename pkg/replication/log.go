package replication

import "github.com/highwater-io/highwater/pkg/ident"

// LogView provides the offsets and leader epochs of a replica's log, as of the last completion event.
type LogView interface {
	StartOffset() ident.Offset
	// EndOffset returns the offset of the next record to be appended.
	EndOffset() ident.Offset
	// FlushedOffset returns the exclusive end of the records that survive a host crash.
	FlushedOffset() ident.Offset
	// LatestEpoch returns the last leader epoch in the log, or ident.UnknownEpoch if there is none.
	LatestEpoch() ident.Epoch
	// EpochEndOffset returns the log's largest leader epoch up to e, and its end offset (KIP-101, KIP-279).
	EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool)
}

// StableLogView is a LogView of a log that can hold transactions. In any other log, all committed records are stable.
type StableLogView interface {
	LogView
	// LastStableOffset returns the first offset of the oldest transaction that has no marker below the high watermark,
	// or else the high watermark. It changes only with the high watermark, the log start and truncation.
	LastStableOffset(highWatermark ident.Offset) ident.Offset
}

// replicaLog adds to a LogView the offsets that replication maintains. They outlast roles and leader epochs.
type replicaLog struct {
	LogView
	stable StableLogView // the same log, or nil
	tiered TieredLogView // the same log, or nil

	// highWatermark is the exclusive end of the records known to be committed. It does not exceed the log end.
	highWatermark ident.Offset

	// flushAlways restricts acknowledgements to flushed records. While it is set, every append requests a flush.
	flushAlways bool

	// checkpointedStart is the log start that a restart would find. It matters only with checkpointsStart.
	checkpointedStart ident.Offset
	checkpointsStart  bool

	// uploaded ends the records that the bucket has. It does not exceed the log end.
	uploaded ident.Offset
	// uploadsLostBelow ends the records that the bucket may have lost again, or is 0.
	uploadsLostBelow ident.Offset
}

func newReplicaLog(cfg Config, view LogView) replicaLog {
	l := replicaLog{
		LogView: view, flushAlways: cfg.FlushAlways,
		checkpointedStart: view.StartOffset(), checkpointsStart: cfg.CheckpointsLogStart,
	}
	l.stable, _ = view.(StableLogView)
	l.tiered, _ = view.(TieredLogView)
	l.highWatermark = l.clamp(cfg.HighWatermark)
	return l
}

// ackedEnd returns the end of the records that this replica acknowledges. A leader counts it toward the high watermark
// and completes acks=1 produces up to it.
func (l *replicaLog) ackedEnd() ident.Offset {
	if l.flushAlways {
		return l.FlushedOffset()
	}
	return l.EndOffset()
}

// awaitsFlush reports whether the log has records that this replica cannot acknowledge yet.
func (l *replicaLog) awaitsFlush() bool { return l.ackedEnd() != l.EndOffset() }

// requestFlush must follow every append.
func (l *replicaLog) requestFlush(out *Effects) {
	if l.flushAlways {
		out.Flush = true
	}
}

// raiseHighWatermark moves the high watermark up to an offset, and reports whether it moved.
//
// Invariant MonotonicHighWatermark: only clampToLog and limitHighWatermark lower it.
func (l *replicaLog) raiseHighWatermark(to ident.Offset, out *Effects) bool {
	if to <= l.highWatermark {
		return false
	}
	l.highWatermark = to
	out.HighWatermark = true
	return true
}

// limitHighWatermark lowers the high watermark to what this replica acknowledges, after an unclean election. As a
// follower it may have learned a high watermark that rested on the flushes of replicas that are now gone.
func (l *replicaLog) limitHighWatermark(out *Effects) {
	if limit := max(l.ackedEnd(), l.localStart()); l.highWatermark > limit {
		l.highWatermark = limit
		out.HighWatermark = true
	}
}

// clampToLog moves the offsets back into the log after a truncation. A full truncation moves the high watermark to the
// new log start (KAFKA-9491).
func (l *replicaLog) clampToLog(out *Effects) {
	l.setCheckpointedStart(l.checkpointedStart)
	l.setUploaded(l.uploaded)
	if clamped := l.clamp(l.highWatermark); clamped != l.highWatermark {
		l.highWatermark = clamped
		out.HighWatermark = true
	}
}

func (l *replicaLog) clamp(offset ident.Offset) ident.Offset {
	return max(l.localStart(), min(offset, l.EndOffset()))
}

func (l *replicaLog) setCheckpointedStart(start ident.Offset) {
	l.checkpointedStart = min(start, l.StartOffset())
}

// logStartPending returns the number of deleted offsets that a restart would bring back.
func (l *replicaLog) logStartPending() ident.Offset {
	if !l.checkpointsStart {
		return 0
	}
	return max(l.StartOffset()-l.checkpointedStart, 0)
}

// consumerEnd returns the end of what a consumer at an offset may read, given the high watermark that it may see.
func (l *replicaLog) consumerEnd(from, highWatermark ident.Offset, readCommitted bool) ident.Offset {
	end := min(highWatermark, l.EndOffset())
	if readCommitted && l.stable != nil {
		end = l.stable.LastStableOffset(end)
	}
	return max(from, end)
}

// hasHistory reports whether the log has an epoch up to an offset.
func (l *replicaLog) hasHistory(upTo EpochEnd) bool {
	epoch, end, ok := l.EpochEndOffset(upTo.Epoch)
	return ok && epoch == upTo.Epoch && end >= upTo.End
}
