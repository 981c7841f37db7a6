package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/internal/txn"
	"github.com/highwater-io/highwater/pkg/ident"
)

var errNoLeader = errors.New("the partition has no leader")

type markerBatcher = batcher[int64, kmsg.WriteTxnMarkersRequestMarker]

// markerSender writes transaction markers to the leaders of their partitions.
type markerSender struct {
	// again has its own connections, so that a partition that is stuck does not keep delaying the first attempts of others.
	first, again *markerBatcher
	logger       *slog.Logger
	metrics      *TransactionMetrics
	warnings     rate.Sometimes
}

func newMarkerSender(p peers, logger *slog.Logger, metrics *TransactionMetrics) *markerSender {
	return &markerSender{
		first: newBatcher(p, "markers", encodeMarkers, decodeMarkers), again: newBatcher(p, "marker-retries", encodeMarkers, decodeMarkers),
		logger: logger, metrics: metrics, warnings: rate.Sometimes{Interval: 10 * time.Second},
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
	d.send(s.first, marker.Partitions, minBackoff)
}

// send makes one attempt for some of the partitions. backoff is the pause before the next.
func (d *delivery) send(batcher *markerBatcher, partitions []txn.Partition, backoff time.Duration) {
	if d.ctx.Err() != nil {
		return
	}
	image, byAddress, deleted := batcher.image(), map[string][]txn.Partition{}, 0
	for _, p := range partitions {
		topic, exists := image.Topic(p.Topic)
		if !exists || int(p.Index) >= topic.NumPartitions() {
			deleted++
			continue
		}
		state, _ := topic.Partition(p.Index)
		address, _ := internalAddress(image, state.Leader)
		byAddress[address] = append(byAddress[address], p)
	}
	d.retry(byAddress[""], errNoLeader, backoff)
	delete(byAddress, "")
	for address, led := range byAddress {
		for part := range slices.Chunk(led, batchWeight) {
			batcher.add(address, call[int64, kmsg.WriteTxnMarkersRequestMarker]{
				ctx: d.ctx, key: d.marker.Producer.ID, entry: d.entry(part), weight: len(part),
				done: func(codes partitionCodes, err error) { d.settle(part, codes, err, backoff) },
			})
		}
	}
	d.finish(deleted)
}

// settle acts on the outcome of an attempt.
func (d *delivery) settle(partitions []txn.Partition, codes partitionCodes, err error, backoff time.Duration) {
	var failed []txn.Partition
	for _, p := range partitions {
		code, listed := codes[p]
		// After INVALID_PRODUCER_EPOCH, the partition has a later epoch, so nothing of this transaction is open there.
		if listed && (code == 0 || code == kerr.InvalidProducerEpoch.Code) {
			continue
		}
		if failed = append(failed, p); err == nil {
			err = kerr.ErrorForCode(code)
		}
	}
	d.retry(failed, err, backoff)
	d.finish(len(partitions) - len(failed))
}

// retry applies to every error: a decided transaction can only be completed. A coordinator that has been replaced learns that
// from its metadata.
func (d *delivery) retry(partitions []txn.Partition, cause error, backoff time.Duration) {
	if len(partitions) == 0 {
		return
	}
	d.metrics.markerRetries.Add(float64(len(partitions)))
	if time.Since(d.started) >= journal.CommitTimeout {
		d.warnings.Do(func() {
			d.logger.Warn("a transaction is waiting for its marker; check the partition's leader and in-sync replicas",
				"transactionalId", d.marker.ID, "topic", partitions[0].Topic, "index", partitions[0].Index, "error", cause)
		})
	}
	time.AfterFunc(backoff, func() { d.send(d.again, partitions, min(2*backoff, maxBackoff)) })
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
