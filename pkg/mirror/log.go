package mirror

import (
	"errors"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

var (
	// ErrNotLeader reports that the leader epoch of a Log has ended.
	ErrNotLeader = errors.New("the broker no longer leads the partition")
	// ErrInvalid reports batches that must not be appended. A retry does not help.
	ErrInvalid = errors.New("the source sent invalid batches")
)

// Log is the local partition in one leader epoch. exec.MirrorLog documents the methods.
type Log interface {
	State() (LogState, error)
	Read(from ident.Offset, maxBytes int) ([]byte, error)
	// Append validates whole batches. After an error it may have appended the first of them.
	Append(batches []byte) error
	Reposition(to ident.Offset, full bool) error
	DeleteBelow(offset ident.Offset)
	AbortMarkers() []batch.Marker
	AbortTransactions(nowMs int64) error
}

// LogState describes a Log at one instant.
type LogState struct {
	Start, End, HighWatermark ident.Offset
	// LatestStart is the highest Start of the replicas that can be elected, or the end of the evicted records that the
	// bucket has lost, if that is higher.
	LatestStart ident.Offset
	// Replicated means that every replica that can be elected has the same end, and StartReplicated that none of them
	// can start before Start after a crash.
	Replicated, StartReplicated bool
	// FirstOpen is the first offset of the oldest of the OpenTransactions.
	OpenTransactions int
	FirstOpen        ident.Offset

	Compacted         bool
	DeleteRetentionMs int64
	// CompactedBelow ends the records in favour of which compaction has removed others.
	CompactedBelow ident.Offset
}
