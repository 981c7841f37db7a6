package coordinator

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// fencedPause is ample for a replaced coordinator to learn of it. One that was fenced by an administrator's marker tries again then.
const fencedPause = 30 * time.Second

var errNoLeader = errors.New("the partition has no leader")

type markerBatcher = batcher[int64, kmsg.WriteTxnMarkersRequestMarker]

// markerSender writes transaction markers to the leaders of their partitions.
type markerSender struct {
	// A response waits for its slowest partition. So the partitions in stalled have their own connections, those of slow.
	fast, slow *markerBatcher
	controller Controller
	stalled    stalledPartitions
	logger     *slog.Logger
	metrics    *TransactionMetrics
	warnings   rate.Sometimes
}

func newMarkerSender(p peers, controller Controller, logger *slog.Logger, metrics *TransactionMetrics) *markerSender {
	return &markerSender{
		fast: newBatcher(p, "markers", encodeMarkers, decodeMarkers), slow: newBatcher(p, "slow-markers", encodeMarkers, decodeMarkers),
		controller: controller, logger: logger, metrics: metrics, warnings: rate.Sometimes{Interval: 10 * time.Second},
	}
}

// delivery is one marker in flight. It uses timers rather than a goroutine, because an outage can delay every transaction.
type delivery struct {
	*markerSender
	ctx     context.Context
	marker  txn.Marker
	epoch   func() ident.Epoch
	written func()
	started time.Time
	// remaining counts the partitions that still lack the marker.
	remaining atomic.Int64
}

// deliver sends a marker until ctx ends or each partition has it or no longer exists, and in the latter case calls written.
// epoch returns the coordinator epoch.
func (s *markerSender) deliver(ctx context.Context, marker txn.Marker, epoch func() ident.Epoch, written func()) {
	d := &delivery{markerSender: s, ctx: ctx, marker: marker, epoch: epoch, written: written, started: time.Now()}
	d.remaining.Store(int64(len(marker.Partitions)))
	d.send(attempt{partitions: marker.Partitions, backoff: minBackoff})
}

// attempt is the sending of a marker to some of its partitions.
type attempt struct {
	partitions []txn.Partition
	// backoff is the pause before the next attempt.
	backoff time.Duration
	// premature, if set, reports whether the outcome of the last attempt still forbids one at an address.
	premature func(address string) bool
	// cause is the error of the last attempt.
	cause error
}

// route is where a partition's marker is sent. The zero value stands for none at present.
type route struct {
	address string
	batcher *markerBatcher
}

func (d *delivery) send(a attempt) {
	if d.ctx.Err() != nil {
		return
	}
	image := d.fast.image()
	if notes := d.unrecordedOutcomes(image, a.partitions); len(notes) > 0 {
		d.fast.workers.Go(func() { d.recordOutcomes(image, a, notes) })
		return
	}
	d.route(image, a)
}

// route sends the marker to the leaders in an image.
func (d *delivery) route(image *metadata.Image, a attempt) {
	routes, deleted := map[route][]txn.Partition{}, 0
	for _, p := range a.partitions {
		topic, exists := image.Topic(p.Topic)
		if !exists || int(p.Index) >= topic.NumPartitions() {
			deleted++
			continue
		}
		state, _ := topic.Partition(p.Index)
		var to route
		if address, ok := InternalAddress(image, state.Leader); ok && (a.premature == nil || !a.premature(address)) {
			if to = (route{address, d.fast}); d.stalled.has(p) {
				to.batcher = d.slow
			}
		}
		routes[to] = append(routes[to], p)
	}
	d.retry(attempt{routes[route{}], a.backoff, a.premature, cmp.Or(a.cause, errNoLeader)})
	delete(routes, route{})
	for to, led := range routes {
		for part := range slices.Chunk(led, batchWeight) {
			entry, queued := d.entry(part), time.Now()
			to.batcher.add(to.address, call[int64, kmsg.WriteTxnMarkersRequestMarker]{
				ctx: d.ctx, key: d.marker.Producer.ID, entry: entry, weight: len(part),
				done: func(codes partitionCodes, err error) {
					failed, cause := d.settle(part, codes, time.Since(queued))
					d.retry(attempt{failed, a.backoff, d.holdAfter(to.address, ident.Epoch(entry.CoordinatorEpoch), codes, err), cmp.Or(err, cause)})
					d.finish(len(part) - len(failed))
				},
			})
		}
	}
	d.finish(deleted)
}

// settle returns the partitions that still lack the marker, and the error of the first.
func (d *delivery) settle(partitions []txn.Partition, codes partitionCodes, took time.Duration) (failed []txn.Partition, cause error) {
	for _, p := range partitions {
		code, listed := codes[p]
		// After INVALID_PRODUCER_EPOCH, the partition has a later epoch, so nothing of this transaction is open there.
		written := listed && (code == 0 || code == kerr.InvalidProducerEpoch.Code)
		if d.stalled.note(p, listed && !written && took >= stalledAfter); !written {
			failed, cause = append(failed, p), cmp.Or(cause, kerr.ErrorForCode(code))
		}
	}
	return failed, cause
}

// holdAfter returns the next attempt's premature. In the old protocol, a marker that is appended after its transaction has
// completed can end the producer's next one, so a copy should not outlive the one that succeeds. Only TV2 rules that out.
func (d *delivery) holdAfter(address string, epoch ident.Epoch, codes partitionCodes, err error) func(string) bool {
	if err != nil && !errors.Is(err, errNotSent) && d.marker.Version < txn.TV2 {
		// The leader may have the request, and appends it for up to CommitTimeout unless it is replaced.
		until := time.Now().Add(journal.CommitTimeout)
		return func(next string) bool { return next == address && time.Now().Before(until) }
	}
	for _, code := range codes {
		if code == kerr.TransactionCoordinatorFenced.Code {
			// Another coordinator has taken over, unless this one has merely got a new epoch.
			until := time.Now().Add(fencedPause)
			return func(string) bool { return d.epoch() == epoch && time.Now().Before(until) }
		}
	}
	return nil
}

// retry applies to every error: a decided transaction can only be completed. A coordinator that has been replaced learns that
// from its metadata.
func (d *delivery) retry(a attempt) {
	if len(a.partitions) == 0 {
		return
	}
	d.metrics.markerRetries.Add(float64(len(a.partitions)))
	if time.Since(d.started) >= journal.CommitTimeout {
		d.warnings.Do(func() {
			d.logger.Warn("a transaction is waiting for its marker; check the partition's leader and in-sync replicas",
				"transactionalId", d.marker.ID, "topic", a.partitions[0].Topic, "index", a.partitions[0].Index, "error", a.cause)
		})
	}
	time.AfterFunc(a.backoff, func() { d.send(attempt{a.partitions, min(2*a.backoff, maxBackoff), a.premature, a.cause}) })
}

func (d *delivery) finish(partitions int) {
	if partitions > 0 && d.remaining.Add(-int64(partitions)) == 0 {
		d.written()
	}
}

func (d *delivery) entry(partitions []txn.Partition) kmsg.WriteTxnMarkersRequestMarker {
	m := d.marker
	entry := kmsg.WriteTxnMarkersRequestMarker{
		ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch, Committed: m.Commit, CoordinatorEpoch: int32(d.epoch()), TransactionVersion: int8(m.Version),
	}
	for topic, indexes := range txn.ByTopic(partitions) {
		entry.Topics = append(entry.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: indexes})
	}
	return entry
}

func encodeMarkers(markers []kmsg.WriteTxnMarkersRequestMarker) kmsg.Request {
	return &kmsg.WriteTxnMarkersRequest{Markers: markers}
}

func decodeMarkers(response kmsg.Response) (map[int64]partitionCodes, error) {
	results := map[int64]partitionCodes{}
	for _, m := range response.(*kmsg.WriteTxnMarkersResponse).Markers {
		codes := partitionCodes{}
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				codes[txn.Partition{Topic: t.Topic, Index: p.Partition}] = p.ErrorCode
			}
		}
		results[m.ProducerID] = codes
	}
	return results, nil
}
