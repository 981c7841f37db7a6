package log

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Log compaction, Kafka's cleanup.policy=compact, keeps the last record of each key. Offsets never change, so it leaves
// gaps. A run first maps each key of the dirty section to its last offset. It then rewrites the log from its first
// segment, one group of segments at a time, without the records whose key occurs again later.
//
// The owner drives a run and holds its lock only for the calls on the Log:
//
//	c := l.BeginClean(...)
//	for c.Step() reports more { l.CommitClean(c) }
//	l.EndClean(c, err)
//
// Each commit replaces one group, so a run needs room for one segment and keeps its progress if it ends early. Readers
// keep the old segments until they release them.
//
//	cleanstate.go         what can be compacted, and when that is due
//	compactor.go          the part of a run that holds the lock
//	cleanrun.go           the steps
//	cleanfilter.go        which records stay
//	cleantransactions.go  which transactions are aborted, and which markers stay
//	cleanfile.go          writing a group
//	swap.go               replacing segments, and completing that after a crash
//	tombstones.go         the tombstones that a follower may have missed

// Compaction is what Settings say of it.
type Compaction struct {
	// Enabled: cleanup.policy holds compact.
	Enabled bool
	// DeleteRetentionMs is how long a tombstone stays after the run that removed what it deletes
	// (delete.retention.ms).
	DeleteRetentionMs int64
	// MinDirtyRatio is how much of the log, from 0 to 1, has to be dirty for a run to be worth it
	// (min.cleanable.dirty.ratio).
	MinDirtyRatio float64
	// MinLagMs is how long every record stays (min.compaction.lag.ms, KIP-58).
	MinLagMs int64
	// MaxLagMs is how long a record may stay dirty, also when little is; 0 is no limit (max.compaction.lag.ms,
	// KIP-354).
	MaxLagMs int64
}

func (c Compaction) validate() error {
	if c.DeleteRetentionMs < 0 || c.MinDirtyRatio < 0 || c.MinDirtyRatio > 1 || c.MinLagMs < 0 || c.MaxLagMs < 0 {
		return fmt.Errorf("compaction settings %+v: want 0 or more, and a ratio of at most 1", c)
	}
	return nil
}

// ErrOffsetMapFull says that a single batch has more records than the offset map has room for.
var ErrOffsetMapFull = errors.New("a batch has more records than the cleaner's offset map can hold")

// ErrCleanStopped is for CleanOptions.Pace to end a run that is not wanted any more.
var ErrCleanStopped = errors.New("compaction was stopped")

// ErrNoRoom says that the volume has too little room for the compacted segments beside the old ones.
var ErrNoRoom = errors.New("not enough disk space for compaction")

// errOvertaken ends a run whose segments were truncated.
var errOvertaken = errors.New("the log was truncated while it was compacted")

// CleanOptions of one run.
type CleanOptions struct {
	// Map is what the run notes keys in; it needs no preparation.
	Map *OffsetMap
	// Pace is told how many bytes were read or written since the last time, and may wait. An error of it ends the run.
	// Nil does not wait.
	Pace func(bytes int) error
	// MinFreeBytes are left free on the volume, in addition to a margin for concurrent appends.
	MinFreeBytes int64
	// Writing, unless nil, is shared by concurrent runs on one volume. It counts the bytes that they may still write.
	Writing *atomic.Int64
	// Job limits the memory and CPU of decompression; nil means no limit.
	Job *compression.Job
}

// CleanStats say what a compaction did.
type CleanStats struct {
	// From and To are the dirty section: what lies below To is compacted now.
	From, To ident.Offset
	// SegmentsBefore were looked at; SegmentsAfter are in their place.
	SegmentsBefore, SegmentsAfter int
	BytesBefore, BytesAfter       int64
	BytesRead, BytesWritten       int64
	// Records were in the segments that were rewritten or looked at; Removed of them are gone.
	Records, Removed int64
	// Keyless of those removed had no key.
	Keyless int64
	// Undecodable batches were left as they are: they are whole, but not even a consumer could read them.
	Undecodable int
	// MapFull: the offset map had no room for all that is dirty, so To is lower than it could be.
	MapFull bool
	// HeldTombstones, which include transaction markers, had expired and were kept for Clean.HoldTombstones. FirstHeld is the offset of the first.
	HeldTombstones int64
	FirstHeld      ident.Offset
}
