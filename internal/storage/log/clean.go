package log

import (
	"errors"
	"sync/atomic"

	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
)

// ErrOffsetMapFull reports that a single batch has more records than the offset map has room for.
var ErrOffsetMapFull = errors.New("a batch has more records than the cleaner's offset map can hold")

// ErrCleanStopped is returned by CleanOptions.Pace to cancel a run.
var ErrCleanStopped = errors.New("compaction was stopped")

// ErrNoRoom reports that the volume has too little room for the compacted segments in addition to the old ones.
var ErrNoRoom = errors.New("not enough disk space for compaction")

// errOvertaken ends a run whose segments were truncated.
var errOvertaken = errors.New("the log was truncated while it was compacted")

// CleanOptions of one run.
type CleanOptions struct {
	// Map receives the keys of the dirty section. It needs no preparation.
	Map *OffsetMap
	// Pace, unless nil, is called with the bytes read or written since its last call. It may block, and an error ends
	// the run.
	Pace func(bytes int) error
	// MinFreeBytes are left free on the volume, in addition to a margin for concurrent appends.
	MinFreeBytes int64
	// VolumeFull specifies that nothing is appended to the volume, and lets the run use a part of MinFreeBytes.
	VolumeFull bool
	// Writing, unless nil, is shared by concurrent runs on one volume. It counts the bytes that they may still write.
	Writing *atomic.Int64
	// Job limits the memory and CPU of decompression; nil means no limit.
	Job *compression.Job
	// UncertainMs is how much later it may be than the run's time. New delete horizons count from then.
	UncertainMs int64
}

// CleanStats describe a compaction run.
type CleanStats struct {
	// From and To bound the dirty section. The log is now compacted below To.
	From, To ident.Offset
	// SegmentsBefore were examined, and SegmentsAfter have replaced them.
	SegmentsBefore, SegmentsAfter int
	BytesBefore, BytesAfter       int64
	BytesRead, BytesWritten       int64
	// Records counts the records in the examined segments, and Removed those that were dropped.
	Records, Removed int64
	// Keyless of those removed had no key.
	Keyless int64
	// Undecodable counts the batches that were kept unchanged because their records cannot be decoded, although their
	// checksums are valid.
	Undecodable int
	// MapFull is set if the offset map had no room for all dirty keys, so that the run stopped early at To.
	MapFull bool
	// HeldTombstones, which include transaction markers, had expired and were kept for Clean.HoldTombstones. FirstHeld
	// is the offset of the first.
	HeldTombstones int64
	FirstHeld      ident.Offset
}
