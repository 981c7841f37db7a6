package replicas

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/compression"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// Bucket uploads and reads the partitions that this broker leads. Its methods are called with no replica locked.
type Bucket interface {
	// Rolled reports that a partition may have sealed a segment.
	Rolled(id ident.TopicPartition)
	// BacksUp reports whether untiered partitions are uploaded too. It never changes, and takes no lock.
	BacksUp() bool
	// WithHistory calls f with a partition's uploaded records, and a limit on its time.
	WithHistory(ctx context.Context, id ident.TopicPartition, f func(context.Context, archive.History) error) error
}

var errNoBucket = errors.New("the records are in a bucket, and this broker has none")

// tiers connects the replicas to the bucket, and evicts uploaded segments from the volume. It has no lock.
type tiers struct {
	env           *host.Env
	hosted        *hostedReplicas
	evicted       *prometheus.CounterVec
	bucket        Bucket        // nil without tiered storage; set before the first image
	checkPressure chan struct{} // wakes pressureLoop
}

func newTiers(env *host.Env, hosted *hostedReplicas, evicted *prometheus.CounterVec) *tiers {
	return &tiers{env: env, hosted: hosted, evicted: evicted, checkPressure: make(chan struct{}, 1)}
}

// rolled reports that a partition may have sealed a segment. No replica is locked.
func (t *tiers) rolled(id ident.TopicPartition) {
	if t.bucket != nil {
		t.bucket.Rolled(id)
		loop.Wake(t.checkPressure)
	}
}

// UseBucket must precede the first image.
func (m *Manager) UseBucket(bucket Bucket) { m.tiers.bucket = bucket }

// Archive calls f with the replica locked. It returns archive.ErrNotLeader unless this broker leads the partition in
// that epoch.
func (m *Manager) Archive(id ident.TopicPartition, epoch ident.Epoch, f func(exec.Archive) error) error {
	err := archive.ErrNotLeader
	if r, hosted := m.hosted.get(id); hosted {
		r.do(func(now ident.Instant, p *exec.Partition) {
			if a, leads := p.AsArchive(now, epoch); leads {
				err = f(a)
			}
		})
	}
	return err
}

// BackgroundJob returns a decompression budget that lasts until ctx ends.
func (m *Manager) BackgroundJob(ctx context.Context) *compression.Job {
	return m.env.Decompression.BackgroundJob(ctx)
}

// ReadRemote returns batches that only the bucket has, and the offset after them. It blocks.
func (m *Manager) ReadRemote(
	ctx context.Context, id ident.TopicPartition, from ident.Offset, maxBytes int,
) (batches []byte, next ident.Offset, err error) {
	return m.tiers.read(ctx, id, from, maxBytes)
}

// scheduleRoll has maintenance seal an active segment that new configs have made oversized. The mutex is held.
func (r *Replica) scheduleRoll() {
	if r.partition.Tiers().Oversized() {
		r.services.maintenance.queue.Add(r)
	}
}

// History returns the local log and the leader epochs of both tiers, in any role. They are nil once it is closed.
func (r *Replica) History() (l *log.Log, epochs []epoch.Entry) {
	r.do(func(_ ident.Instant, p *exec.Partition) { l, epochs = p.Log(), p.Epochs() })
	return l, epochs
}

func (t *tiers) policy(image *metadata.Image, topic string, values topicconfig.Values) exec.Tiering {
	_, restoring := marks.RestoreOf(image, topic)
	inBucket := t.bucket != nil && (values.RemoteStorage || t.bucket.BacksUp() && deletedtopic.Incomplete(image, topic))
	return exec.Tiering{Enabled: values.RemoteStorage, HoldRecovering: restoring || inBucket}
}

// uploads reports whether the bucket gets the records of a topic.
func (t *tiers) uploads(values topicconfig.Values) bool {
	return t.bucket != nil && (values.RemoteStorage || t.bucket.BacksUp())
}

func (t *tiers) withHistory(
	ctx context.Context, id ident.TopicPartition, f func(context.Context, archive.History) error,
) error {
	if t.bucket == nil {
		return errNoBucket
	}
	return t.bucket.WithHistory(ctx, id, f)
}

// read returns batches that only the bucket has, and the offset after them. It blocks.
func (t *tiers) read(
	ctx context.Context, id ident.TopicPartition, from ident.Offset, maxBytes int,
) (batches []byte, next ident.Offset, err error) {
	err = t.withHistory(ctx, id, func(ctx context.Context, h archive.History) (err error) {
		selection := layout.Selection{From: from, Below: h.End, MaxBytes: maxBytes, MinOne: true}
		batches, next, _, err = h.Read(ctx, selection)
		return err
	})
	return batches, next, err
}

// searchRemote extends a search of the local log by timestamp to the records before it, which take precedence. It reads
// the local start only now, so that it covers segments that were dropped during the local search.
func (r *Replica) searchRemote(
	ctx context.Context, timestamp int64, local log.TimestampOffset, hit bool, job *compression.Job,
) (log.TimestampOffset, bool, error) {
	var start, localStart ident.Offset
	r.do(func(_ ident.Instant, p *exec.Partition) { start, localStart = p.StartOffset(), p.Log().StartOffset() })
	if start == localStart {
		return local, hit, nil
	}
	err := r.services.tiers.withHistory(ctx, r.id, func(ctx context.Context, h archive.History) error {
		if h.End < localStart {
			return archive.ErrNotListed
		}
		search := h.OffsetForTimestamp
		if timestamp == TimestampMax {
			search, timestamp = h.MaxTimestamp, 0
			if hit {
				timestamp = local.Timestamp
			}
		}
		remote, found, err := search(ctx, timestamp, start, localStart, job)
		if found {
			local, hit = remote, true
		}
		return err
	})
	return local, hit, err
}

// evict applies the local retention. The replica's mutex is held.
func (t *tiers) evict(now ident.Instant, p *exec.Partition, limits log.Limits) {
	bytes := p.Tiers().EvictConfirmed(now, t.env.Clock.PassedMillis(), limits)
	t.evicted.WithLabelValues("retention").Add(float64(bytes))
}
