package log

import (
	"errors"
	"sync/atomic"

	"github.com/highwater-io/highwater/internal/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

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
