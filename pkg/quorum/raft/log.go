package raft

import "github.com/highwater-io/highwater/pkg/ident"

// LogView is a node's read-only view of its log and snapshots. The node calls it only from its own methods.
type LogView interface {
	StartOffset() ident.Offset
	EndOffset() ident.Offset
	// LatestEpoch returns the epoch of the last record, or ident.UnknownEpoch if the log is empty.
	LatestEpoch() ident.Epoch
	// EpochEndOffset returns the largest epoch that is at most e, and its end offset. It returns false if that is unknown.
	EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool)
	// OldestSnapshot and LatestSnapshot consider the snapshots that are completely on disk, except the bootstrap
	// checkpoint (0-0). They return false if there is none. The log starts at or below the end of the oldest.
	OldestSnapshot() (SnapshotID, bool)
	LatestSnapshot() (SnapshotID, bool)
	// IntactSnapshot returns the latest snapshot, unless it is known to be corrupt. A corrupt snapshot still counts for
	// the 2 methods above, because its id gives the epoch of the record before the log start offset.
	IntactSnapshot() (SnapshotID, bool)
}

// replicatedLog adds to the caller's log what is flushed and what is committed. It also compares that log with the log
// of another node, which a message describes by its end offset and last epoch. By LogMatching, those 2 numbers identify
// a whole log.
type replicatedLog struct {
	LogView
	// flushed is the end of the records on disk. It follows FlushDone, because a flush may run concurrently with Step.
	flushed ident.Offset
	// highWatermark is the end of the records that are known to be committed, or ident.UnknownOffset. It is not saved.
	highWatermark ident.Offset
	// appending and truncating are set from a follower's Effects.Append or Effects.Truncate until the result arrives.
	appending, truncating bool
}

func newReplicatedLog(view LogView) replicatedLog {
	return replicatedLog{LogView: view, flushed: view.EndOffset(), highWatermark: ident.UnknownOffset}
}

func (l *replicatedLog) hasUnflushed() bool { return l.flushed < l.EndOffset() }

func (l *replicatedLog) flushedTo(end ident.Offset) {
	l.flushed = max(l.flushed, min(end, l.EndOffset()))
}

func (l *replicatedLog) truncated(to ident.Offset) {
	l.truncating = false
	l.flushed = min(l.flushed, to)
}

// snapshotInstalled records that everything in the snapshot is on disk and committed.
func (l *replicatedLog) snapshotInstalled(id SnapshotID) {
	l.flushed = min(max(l.flushed, id.End), l.EndOffset())
	l.raiseHighWatermark(id.End)
}

// raiseHighWatermark keeps MonotonicHighWatermark. A new leader may know a lower value than its followers do.
func (l *replicatedLog) raiseHighWatermark(to ident.Offset) {
	l.highWatermark = max(l.highWatermark, to)
}

// lastEpoch returns the epoch of the last record, which is in the snapshot if the log is empty. As in Kafka, it is 0 if
// there has never been a record.
func (l *replicatedLog) lastEpoch() ident.Epoch {
	if e := l.LatestEpoch(); e >= 0 {
		return e
	}
	if s, ok := l.LatestSnapshot(); ok && s.End == l.EndOffset() {
		return s.Epoch
	}
	return 0
}

// epochEnd is EpochEndOffset, extended to the record before the log start offset, whose epoch is in the snapshot's id.
func (l *replicatedLog) epochEnd(e ident.Epoch) (EpochEnd, bool) {
	epoch, end, known := l.EpochEndOffset(e)
	start := l.StartOffset()
	if !known {
		end = l.EndOffset()
	}
	if s, ok := l.OldestSnapshot(); ok && s.End == start && e >= s.Epoch && end == start {
		return EpochEnd{Epoch: s.Epoch, End: start}, true
	}
	return EpochEnd{Epoch: epoch, End: end}, known
}

// isAheadOf reports whether this log is more up to date than another: its last epoch is higher, or the epochs are equal
// and it is longer.
func (l *replicatedLog) isAheadOf(end ident.Offset, lastEpoch ident.Epoch) bool {
	if own := l.lastEpoch(); own != lastEpoch {
		return own > lastEpoch
	}
	return l.EndOffset() > end
}

// divergence returns nil if a fetcher's log is a prefix of this one. Otherwise, it returns the last epoch that the 2
// logs can have in common, and the end of that epoch in this log.
func (l *replicatedLog) divergence(end ident.Offset, lastEpoch ident.Epoch) *EpochEnd {
	if end == 0 && l.StartOffset() == 0 {
		return nil
	}
	own, ok := l.epochEnd(lastEpoch)
	if !ok {
		own = EpochEnd{Epoch: l.lastEpoch(), End: l.EndOffset()}
	}
	if own.Epoch == lastEpoch && own.End >= end {
		return nil
	}
	return &EpochEnd{Epoch: own.Epoch, End: own.End}
}

// truncationOffset is the follower's half of divergence. It returns the offset from which this log cannot match the
// leader's. If this log lacks the leader's epoch, the 2 may diverge even earlier, which the next fetch reveals.
func (l *replicatedLog) truncationOffset(leader EpochEnd) ident.Offset {
	own, ok := l.epochEnd(leader.Epoch)
	switch {
	case !ok:
		return l.StartOffset()
	case own.Epoch == leader.Epoch:
		return max(min(own.End, leader.End), l.StartOffset())
	}
	return max(own.End, l.StartOffset())
}

// needsSnapshot reports whether a fetcher must install a snapshot before it can fetch from this log (KIP-630).
func (l *replicatedLog) needsSnapshot(end ident.Offset, lastEpoch ident.Epoch) bool {
	oldest, ok := l.OldestSnapshot()
	start := l.StartOffset()
	switch {
	case !ok:
		return false
	case end < start: // Its next record has been deleted.
		return true
	case end == 0: // It has nothing, and a snapshot is faster than the whole log (KAFKA-15078).
		_, intact := l.IntactSnapshot()
		return intact
	case oldest.End > start: // The log itself has every epoch that the snapshot has.
		return false
	}
	// The logs diverge below the log start offset, where this one has no records to compare.
	return lastEpoch < oldest.Epoch || end == start && lastEpoch != oldest.Epoch
}
