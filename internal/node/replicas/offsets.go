package replicas

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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
func (r *Replica) ListOffset(
	ctx context.Context, current ident.Epoch, timestamp int64, isolation Isolation, job *compression.Job,
) (log.TimestampOffset, *kerr.Error) {
	none := log.TimestampOffset{Timestamp: -1, Offset: ident.UnknownOffset, LeaderEpoch: ident.UnknownEpoch}
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return none, kerr.NotLeaderForPartition
	}
	core, l := r.partition.Core(), r.partition.Log()
	_, failure := r.partition.EpochEnd(current, ident.UnknownEpoch)
	boundary := r.boundary(timestamp)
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
	case TimestampEarliest, TimestampEarliestLocal, TimestampLatestTiered, TimestampEarliestPendingUpload:
		return boundary, nil
	case TimestampMax:
		found, ok, err = l.MaxTimestamp(end, job)
	default:
		found, ok, err = l.OffsetForTimestamp(timestamp, job)
	}
	if timestamp != TimestampLatest && err == nil {
		var remoteErr error
		found, ok, remoteErr = r.searchRemote(ctx, timestamp, found, ok, job)
		if errors.Is(remoteErr, layout.ErrInvalid) {
			err = remoteErr
		} else if remoteErr != nil {
			return none, kerr.RequestTimedOut
		}
		ok = ok && found.Offset < end && (available || timestamp != TimestampMax)
	}
	switch {
	case errors.Is(err, compression.ErrBusy):
		return none, kerr.RequestTimedOut
	case err != nil:
		r.suspect(err)
		r.env.Logger.Error("offset lookup by timestamp failed", "topic", r.topic, "index", r.id.Index, "error", err)
		return none, kerr.KafkaStorageError
	case ok:
		return found, nil
	case !available:
		// The high watermark has not yet reached the offset that clients may have seen before the election, and the
		// record may lie in between (KIP-207).
		return none, kerr.OffsetNotAvailable
	}
	return none, nil
}

// boundary returns the offset that a timestamp for the start of a tier or the end of uploads stands for. As in Kafka,
// there is no tiered offset before the first upload, and the first record is then the one that is pending. The mutex is
// held.
func (r *Replica) boundary(timestamp int64) log.TimestampOffset {
	p, offset := r.partition, ident.UnknownOffset
	uploaded := max(p.Core().Uploaded(), p.Log().StartOffset())
	switch tiered := p.Tiers().Enabled() && uploaded > p.StartOffset(); {
	case timestamp == TimestampEarliest:
		offset = p.StartOffset()
	case timestamp == TimestampEarliestLocal:
		offset = p.Log().StartOffset()
	case timestamp == TimestampLatestTiered && tiered:
		offset = uploaded - 1
	case timestamp == TimestampEarliestPendingUpload && (tiered || p.Tiers().Enabled() && uploaded < p.Core().HighWatermark()):
		offset = uploaded
	default:
		return log.TimestampOffset{Timestamp: -1, Offset: offset, LeaderEpoch: ident.UnknownEpoch}
	}
	epoch, _ := p.EpochAt(offset)
	return log.TimestampOffset{Timestamp: -1, Offset: offset, LeaderEpoch: epoch}
}

// Tail describes the end of the log, and returns false if the replica is closed. floor bounds the search for its
// visible end.
func (r *Replica) Tail(floor ident.Offset) (nodeapi.Tail, bool) {
	var l *log.Log
	var start, highWatermark, stable ident.Offset
	r.ifOpen(func() {
		p := r.partition
		l, start, highWatermark, stable = p.Log(), p.StartOffset(), p.Core().HighWatermark(), p.LastStableOffset()
	})
	if l == nil {
		return nodeapi.Tail{}, false
	}
	end, err := l.VisibleEnd(floor, stable, r.ifOpen)
	if err != nil { // The result is still an upper bound.
		r.suspect(err)
	}
	return nodeapi.Tail{LogStart: int64(start), HighWatermark: int64(highWatermark), Stable: int64(stable), VisibleEnd: int64(end)}, true
}

// ifOpen calls f with the replica locked, unless it is closed. f must only read.
func (r *Replica) ifOpen(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		f()
	}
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

// The special timestamps of ListOffsets.
const (
	TimestampLatest                = -1
	TimestampEarliest              = -2
	TimestampMax                   = -3 // KIP-734
	TimestampEarliestLocal         = -4 // KIP-405
	TimestampLatestTiered          = -5 // KIP-1005
	TimestampEarliestPendingUpload = -6 // KIP-1023
)

// kafkaError returns the error of a code. It is never nil.
func kafkaError(code int16) *kerr.Error {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err
	}
	return &kerr.Error{Message: "CODE_" + strconv.Itoa(int(code)), Code: code}
}
