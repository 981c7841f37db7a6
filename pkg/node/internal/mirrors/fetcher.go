package mirrors

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/mirror"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/node/internal/mirrors/source"
)

const (
	maxPartitionsPerRequest = 2000
	fetchWait               = 500 * time.Millisecond
	// replicationWait replaces fetchWait while a partition waits for its followers. It doubles up to that if they stay behind.
	replicationWait = 2 * time.Millisecond
	idleWait        = 100 * time.Millisecond
)

// fetcher serves the partitions that one broker of the source leads, one request at a time.
type fetcher struct {
	worker   *worker
	address  string
	conn     *source.Conn
	cancel   context.CancelFunc
	assigned atomic.Pointer[[]*partition]
	// served is the round in which each partition last received records. The source fills a response in the order of the
	// request, so those that have waited longest go first.
	served map[*partition]int64
	round  int64
}

// want is one partition's part of a request.
type want struct {
	mirror.Request
	*partition
	sent *route
}

type partitionKey struct {
	topic string
	id    ident.UUID
	index int32
}

func startFetcher(ctx context.Context, w *worker, address string) *fetcher {
	f := &fetcher{worker: w, address: address, conn: w.client.Conn(address), served: map[*partition]int64{}}
	f.assign(nil)
	ctx, f.cancel = context.WithCancel(ctx)
	w.running.Go(func() { f.run(ctx) })
	return f
}

func (f *fetcher) assign(partitions []*partition) { f.assigned.Store(&partitions) }

func (f *fetcher) run(ctx context.Context) {
	defer f.conn.Close()
	for wait := replicationWait; ctx.Err() == nil; f.round++ {
		bounds, fetches, replicating := f.wants()
		patience := fetchWait
		if replicating {
			patience, wait = wait, min(2*wait, fetchWait)
		} else {
			wait = replicationWait
		}
		if len(bounds) > 0 {
			f.listBounds(ctx, bounds)
			patience = 0 // They have their next requests.
		}
		if len(fetches) == 0 {
			sleep(ctx, min(patience, idleWait))
		} else if delay := f.worker.pace.delay(time.Now(), f.fetch(ctx, fetches, patience)); delay > 0 {
			sleep(ctx, delay)
		}
	}
}

func (f *fetcher) wants() (bounds, fetches []want, replicating bool) {
	now, assigned := f.worker.service.now(), *f.assigned.Load()
	if len(f.served) > 2*len(assigned) { // It has the partitions of earlier epochs.
		clear(f.served)
	}
	for _, p := range assigned {
		w := want{partition: p}
		p.mu.Lock()
		if w.sent = p.route; w.sent != nil && w.sent.Address == f.address {
			w.Request = p.copier.Next(now)
		}
		p.mu.Unlock()
		switch w.Kind {
		case mirror.Bounds:
			bounds = append(bounds, w)
		case mirror.Compare, mirror.Copy:
			fetches = append(fetches, w)
		case mirror.Replicating:
			replicating = true
		case mirror.Idle:
		}
	}
	slices.SortFunc(fetches, func(a, b want) int {
		return cmp.Or(cmp.Compare(f.served[a.partition], f.served[b.partition]), cmp.Compare(a.topic, b.topic))
	})
	if len(fetches) > maxPartitionsPerRequest { // Idle partitions take turns too.
		fetches = fetches[:maxPartitionsPerRequest]
		for _, w := range fetches {
			f.served[w.partition] = f.round
		}
	}
	return bounds[:min(len(bounds), maxPartitionsPerRequest)], fetches, replicating
}

// fetch returns the bytes of records that it received.
func (f *fetcher) fetch(ctx context.Context, wants []want, patience time.Duration) (received int) {
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes = int32(patience.Milliseconds()), 1, f.worker.client.MaxFetchBytes()
	if limit := f.worker.pace.bytesPerSecond; limit > 0 {
		request.MaxBytes = int32(min(int64(request.MaxBytes), limit/4+1))
	}
	pending := make(map[partitionKey]want, len(wants))
	for _, w := range wants {
		if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != w.topic {
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{Topic: w.topic, TopicID: w.sent.topicID})
		}
		p, topic := kmsg.NewFetchRequestTopicPartition(), &request.Topics[len(request.Topics)-1]
		p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = w.id.Index, w.sent.Epoch, int64(w.Offset), request.MaxBytes
		if w.Kind == mirror.Compare {
			p.PartitionMaxBytes = mirror.CompareBytes
		}
		if topic.Partitions = append(topic.Partitions, p); w.sent.topicID.IsZero() {
			request.Version = source.LastFetchWithNames
		}
		pending[partitionKey{topic: w.topic, index: w.id.Index}], pending[partitionKey{id: w.sent.topicID, index: w.id.Index}] = w, w
	}
	sent := f.worker.service.now()
	problem := source.Do(ctx, f.conn, request, func(r *kmsg.FetchResponse) {
		if r.ErrorCode != 0 {
			f.fail(ctx, source.ProblemOf(r.ErrorCode, "a fetch"), wants...)
			return
		}
		for _, topic := range r.Topics {
			for i := range topic.Partitions {
				p := &topic.Partitions[i]
				key := partitionKey{topic.Topic, topic.TopicID, p.Partition}
				if w, requested := pending[key]; requested && (key.topic != "" || !key.id.IsZero()) {
					delete(pending, key)
					received += len(p.RecordBatches)
					f.deliver(ctx, sent, w, p)
				}
			}
		}
	})
	if problem != nil {
		f.fail(ctx, problem, wants...)
	}
	f.worker.service.metrics.received.WithLabelValues(f.worker.config.Name).Add(float64(received))
	return received
}

func (f *fetcher) deliver(ctx context.Context, sent mirror.Time, w want, p *kmsg.FetchResponseTopicPartition) {
	if p.ErrorCode != 0 {
		f.reject(ctx, w, p.ErrorCode)
		return
	}
	if len(p.RecordBatches) > 0 {
		f.served[w.partition] = f.round + 1
	}
	w.respond(w.sent, func() {
		w.copier.OnFetch(sent, f.worker.service.now(), mirror.Fetched{
			LogStart: ident.Offset(p.LogStartOffset), HighWatermark: ident.Offset(p.HighWatermark), LastStable: ident.Offset(p.LastStableOffset), Records: p.RecordBatches,
		})
	})
}

// listBounds requests the log start before the end, so that they are in order.
func (f *fetcher) listBounds(ctx context.Context, wants []want) {
	starts := f.listOffsets(ctx, wants, source.Earliest)
	wants = slices.DeleteFunc(wants, func(w want) bool { _, found := starts[w.partition]; return !found })
	if len(wants) == 0 {
		return
	}
	ends := f.listOffsets(ctx, wants, source.Latest)
	for _, w := range wants {
		if end, found := ends[w.partition]; found {
			w.respond(w.sent, func() { w.copier.OnBounds(f.worker.service.now(), starts[w.partition], end) })
		}
	}
}

// listOffsets fails the partitions for which it has no result.
func (f *fetcher) listOffsets(ctx context.Context, wants []want, timestamp int64) map[*partition]ident.Offset {
	request, positions := kmsg.NewPtrListOffsetsRequest(), map[string]int{}
	for _, w := range wants {
		if _, listed := positions[w.topic]; !listed {
			positions[w.topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: w.topic})
		}
		topic := &request.Topics[positions[w.topic]]
		topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: w.id.Index, CurrentLeaderEpoch: w.sent.Epoch, Timestamp: timestamp})
	}
	offsets := map[*partition]ident.Offset{}
	if problem := source.Do(ctx, f.conn, request, func(r *kmsg.ListOffsetsResponse) {
		results := map[partitionKey]*kmsg.ListOffsetsResponseTopicPartition{}
		for _, topic := range r.Topics {
			for i, p := range topic.Partitions {
				results[partitionKey{topic: topic.Topic, index: p.Partition}] = &topic.Partitions[i]
			}
		}
		for _, w := range wants {
			switch p := results[partitionKey{topic: w.topic, index: w.id.Index}]; {
			case p == nil:
				f.reject(ctx, w, kerr.UnknownServerError.Code)
			case p.ErrorCode != 0:
				f.reject(ctx, w, p.ErrorCode)
			default:
				offsets[w.partition] = ident.Offset(p.Offset)
			}
		}
	}); problem != nil {
		f.fail(ctx, problem, wants...)
	}
	return offsets
}

// reject handles the error code of a partition.
func (f *fetcher) reject(ctx context.Context, w want, code int16) {
	switch code {
	case kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code, kerr.UnknownLeaderEpoch.Code, kerr.OffsetNotAvailable.Code, kerr.OffsetOutOfRange.Code:
		f.fail(ctx, nil, w)
	default:
		f.fail(ctx, source.ProblemOf(code, "a read of the partition"), w)
	}
}

// fail withdraws the routes until the worker has the source's metadata again, which also limits the rate of retries.
func (f *fetcher) fail(ctx context.Context, problem *nodeapi.MirrorProblem, wants ...want) {
	if ctx.Err() != nil {
		problem = nil
	}
	for _, w := range wants {
		w.respond(w.sent, func() {
			w.route = nil
			w.copier.OnError(f.worker.service.now(), problem)
		})
	}
	loop.Wake(f.worker.refresh)
}
