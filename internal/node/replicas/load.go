package replicas

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// Coordinators load a partition with the methods in this file.

// Bounds returns the log start offset, the high watermark and the log end offset. The replica must be leader in the
// given epoch.
func (r *Replica) Bounds(epoch ident.Epoch) (start, committed, end ident.Offset, err error) {
	code := replication.NotLeaderOrFollower
	r.do(func(_ ident.Instant, p *exec.Partition) {
		_, code = p.EpochEnd(epoch, ident.UnknownEpoch)
		start, committed, end = p.StartOffset(), p.HighWatermark(), p.Log().EndOffset()
	})
	if code != replication.None {
		err = fmt.Errorf("read the offsets of %s-%d: %w", r.topic, r.id.Index, kafkaError(int16(code)))
	}
	return start, committed, end, err
}

// Read appends committed batches to dst, starting with the one that contains from, and returns the offset to continue
// at. It reads at most maxBytes, except that the first batch is always complete, and nothing at the high watermark.
// The replica must be leader in the given epoch. A new leader's high watermark can lag: to load all committed state,
// read up to the log end that Bounds returns.
//
// At a corrupt batch, Read fails with KAFKA_STORAGE_ERROR and has the segment scanned, which moves
// leadership to an intact replica. If the partition has no other replica, later calls skip the corrupt records.
func (r *Replica) Read(dst []byte, epoch ident.Epoch, from ident.Offset, maxBytes int) ([]byte, ident.Offset, error) {
	request := exec.Fetch{MaxBytes: maxBytes, MinOne: true, Fetch: replication.Fetch{
		Replica: ident.NoNode, BrokerEpoch: -1, LeaderEpoch: epoch, Offset: from,
		LastFetchedEpoch: ident.UnknownEpoch, LogStart: ident.UnknownOffset,
	}}
	var result exec.FetchResult
	if !r.do(func(now ident.Instant, p *exec.Partition) {
		request.Offset = afterUnrecoverable(p, from)
		result = p.Fetch(now, request)
	}) {
		result.Code = replication.NotLeaderOrFollower
	}
	if result.Code != replication.None {
		return dst, from, fmt.Errorf("read %s-%d at offset %d: %w",
			r.topic, r.id.Index, from, kafkaError(int16(result.Code)))
	}
	if result.Remote {
		batches, next, err := r.services.tiers.read(context.Background(), r.id, from, maxBytes)
		return append(dst, batches...), max(from, next), err
	}
	defer result.Records.Release()
	if request.Offset > from {
		r.env.Logger.Error("skipped corrupt records that no other replica has",
			"topic", r.topic, "index", r.id.Index, "from", from, "to", request.Offset)
	}
	if result.Records.Bytes == 0 {
		return dst, request.Offset, nil
	}
	records, err := result.Records.AppendTo(dst)
	if err != nil {
		r.suspect(err)
		return dst, from, fmt.Errorf("read %s-%d at offset %d: %w: %w",
			r.topic, r.id.Index, from, kerr.KafkaStorageError, err)
	}
	return records, result.Records.Next, nil
}

// SuspectOffset has the segment scanned in which a reader has found a corrupt batch.
func (r *Replica) SuspectOffset(offset ident.Offset) {
	r.do(func(_ ident.Instant, p *exec.Partition) { p.Log().SuspectOffset(offset) })
}

// afterUnrecoverable returns the end of the known corruption at an offset if the partition has no other replica, and
// otherwise the offset.
func afterUnrecoverable(p *exec.Partition, offset ident.Offset) ident.Offset {
	for _, d := range p.Log().Damage() {
		if len(p.Core().Metadata().Replicas) == 1 && d.From <= offset && offset < d.To {
			offset = d.To
		}
	}
	return offset
}
