package replicas

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/compression"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/log"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Isolation is how much of a log a reader sees.
type Isolation int

// Followers see the whole log, and consumers see it up to the high watermark or the last stable offset.
const (
	ReadAll Isolation = iota
	ReadUncommitted
	ReadCommitted
)

// ListOffset returns the first offset at or after a timestamp, or the offset that a special timestamp stands for. All
// fields are -1 if there is none. current is the leader epoch known to the caller.
func (r *Replica) ListOffset(current ident.Epoch, timestamp int64, isolation Isolation, job *compression.Job) (log.TimestampOffset, *kerr.Error) {
	none := log.TimestampOffset{Timestamp: -1, Offset: ident.UnknownOffset, LeaderEpoch: ident.UnknownEpoch}
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return none, kerr.NotLeaderForPartition
	}
	core, l := r.partition.Core(), r.partition.Log()
	_, failure := r.partition.EpochEnd(current, ident.UnknownEpoch)
	start := l.StartOffset()
	first, _ := l.EpochAt(start)
	epoch, end := core.LeaderEpoch(), core.HighWatermark()
	if isolation == ReadCommitted {
		end = r.partition.LastStableOffset()
	}
	_, waiting := core.LatestOffset()
	r.mu.Unlock()
	if failure != replication.None {
		return none, kafkaError(int16(failure))
	}
	available := waiting == replication.None
	if isolation == ReadAll {
		end, available = l.EndOffset(), true
	}
	var found log.TimestampOffset
	var ok bool
	var err error
	switch timestamp {
	case TimestampLatest:
		found, ok = log.TimestampOffset{Timestamp: -1, Offset: end, LeaderEpoch: epoch}, available
	case TimestampEarliest, TimestampEarliestLocal:
		return log.TimestampOffset{Timestamp: -1, Offset: start, LeaderEpoch: first}, nil
	case TimestampLatestTiered, TimestampEarliestPendingUpload:
		return none, nil // as Kafka without remote storage: no such offset
	case TimestampMax:
		found, ok, err = l.MaxTimestampLimited(end, job)
		ok = ok && found.Offset < end && available
	default:
		found, ok, err = l.OffsetForTimestampLimited(timestamp, job)
		ok = ok && found.Offset < end
	}
	switch {
	case errors.Is(err, compression.ErrBusy):
		return none, kerr.RequestTimedOut
	case err != nil:
		r.suspect(err)
		r.manager.logger.Error("offset lookup by timestamp failed", "topic", r.topic, "index", r.id.Index, "error", err)
		return none, kerr.KafkaStorageError
	case ok:
		return found, nil
	case !available:
		// Clients saw an end before the election that the high watermark has not reached again yet (KIP-207); what
		// is not found may lie between.
		return none, kerr.OffsetNotAvailable
	}
	return none, nil
}

// Tail describes the end of the log, and returns false if the replica is closed. floor bounds the search for its visible end.
func (r *Replica) Tail(floor ident.Offset) (nodeapi.Tail, bool) {
	var l *log.Log
	var highWatermark, stable ident.Offset
	locked := func(f func()) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.closed {
			f()
		}
	}
	locked(func() {
		l, highWatermark, stable = r.partition.Log(), r.partition.Core().HighWatermark(), r.partition.LastStableOffset()
	})
	if l == nil {
		return nodeapi.Tail{}, false
	}
	end, err := l.VisibleEnd(floor, stable, locked)
	if err != nil { // The result is still an upper bound.
		r.suspect(err)
	}
	return nodeapi.Tail{HighWatermark: int64(highWatermark), Stable: int64(stable), VisibleEnd: int64(end)}, true
}

// EpochEnd returns where an epoch ends in the leader's log (KIP-320). current is the leader epoch known to the caller.
func (r *Replica) EpochEnd(current, epoch ident.Epoch) (replication.EpochEnd, replication.Code) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return replication.NoEpochEnd, replication.NotLeaderOrFollower
	}
	return r.partition.EpochEnd(current, epoch)
}

// Timestamps with a meaning of their own in ListOffsets.
const (
	TimestampLatest                = -1
	TimestampEarliest              = -2
	TimestampMax                   = -3 // KIP-734
	TimestampEarliestLocal         = -4 // KIP-405: all of a log is local here
	TimestampLatestTiered          = -5 // KIP-1005: nothing is tiered
	TimestampEarliestPendingUpload = -6 // KIP-1023: nothing is to be uploaded
)
