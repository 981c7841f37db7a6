package mirrors

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/mirror"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	maxPartitionsPerRequest = 2000
	fetchWait               = 500 * time.Millisecond
	// replicationWait replaces fetchWait while a partition waits for its followers. It doubles up to that if they stay behind.
	replicationWait = 2 * time.Millisecond
	idleWait        = 100 * time.Millisecond
)

// fetcher serves partitions that one broker of the source leads, over one connection and one request at a time.
type fetcher struct {
	worker   *worker
	address  string
	conn     *source.Conn
	cancel   context.CancelFunc
	assigned atomic.Pointer[assignment]
	// maxBytes is the size of the next fetch, before the assignment's limits.
	maxBytes int32
	// served is the round in which each partition last received records. The source fills a response in the order of the
	// request, so those that have waited longest go first.
	served map[*partition]int64
	round  int64
	// suspects were in a fetch whose response was invalid, as it is if one batch is too large or a partition is omitted. Each is
	// fetched on its own until that succeeds, so that it cannot stop the others.
	suspects map[*partition]bool
}

type assignment struct {
	partitions []*partition
	sizes      sizes
}

// want is one partition's part of a request.
type want struct {
	mirror.Request
	*partition
	sent *route
}

func startFetcher(ctx context.Context, w *worker, address string) *fetcher {
	f := &fetcher{worker: w, address: address, conn: w.client.Conn(address), served: map[*partition]int64{}, suspects: map[*partition]bool{}}
	f.assign(nil, sizes{})
	ctx, f.cancel = context.WithCancel(ctx)
	w.running.Go(func() { f.run(ctx) })
	return f
}

func (f *fetcher) assign(partitions []*partition, s sizes) {
	f.assigned.Store(&assignment{partitions, s})
}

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
		together := fetches[:0]
		for _, w := range fetches {
			if f.suspects[w.partition] {
				f.fetch(ctx, []want{w}, 0)
			} else {
				together = append(together, w)
			}
		}
		if len(together) == 0 {
			sleep(ctx, min(patience, idleWait))
		} else {
			f.fetch(ctx, together, patience)
		}
	}
}

func (f *fetcher) wants() (bounds, fetches []want, replicating bool) {
	now, assigned := f.worker.service.now(), f.assigned.Load().partitions
	if max(len(f.served), len(f.suspects)) > 2*len(assigned) { // They have the partitions of earlier epochs.
		clear(f.served)
		clear(f.suspects)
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

// requested describes the wants to the source. maxBytes applies to each that copies.
func requested(wants []want, maxBytes int32) []source.Partition {
	all := make([]source.Partition, len(wants))
	for i, w := range wants {
		all[i] = source.Partition{Topic: w.topic, TopicID: w.sent.topicID, Index: w.id.Index, LeaderEpoch: w.sent.Epoch, Offset: w.Offset, MaxBytes: maxBytes}
		if w.Kind == mirror.Compare {
			all[i].MaxBytes = mirror.CompareBytes
		}
	}
	return all
}

// fetch returns when the Mirror's rate limit and the source's quota allow the next one.
func (f *fetcher) fetch(ctx context.Context, wants []want, patience time.Duration) {
	sizes := f.assigned.Load().sizes
	maxBytes := sizes.limit(f.maxBytes)
	if limit := f.worker.pace.bytesPerSecond; limit > 0 {
		maxBytes = int32(min(int64(maxBytes), limit/4+1))
	}
	sent, received := f.worker.service.now(), 0
	throttle, problem := source.Fetch(ctx, f.conn, requested(wants, maxBytes), maxBytes, patience, func(i int, p *kmsg.FetchResponseTopicPartition) {
		if wants[i].Kind == mirror.Copy {
			delete(f.suspects, wants[i].partition)
		}
		received += len(p.RecordBatches)
		f.deliver(ctx, sent, wants[i], p)
	})
	f.maxBytes = sizes.next(maxBytes, received, f.worker.service.now().Monotonic.Sub(sent.Monotonic))
	if problem != nil {
		f.maxBytes = sizes.least
	}
	if problem != nil && problem.Reason == nodeapi.MirrorInvalid && len(wants) > 1 {
		for _, w := range wants {
			f.suspects[w.partition] = true
		}
	} else if problem != nil {
		f.fail(ctx, problem, wants...)
	}
	f.worker.service.metrics.received.WithLabelValues(f.worker.config.Name).Add(float64(received))
	if delay := max(throttle, f.worker.pace.delay(time.Now(), received)); delay > 0 {
		sleep(ctx, delay)
	}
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

func (f *fetcher) listBounds(ctx context.Context, wants []want) {
	starts, ends, problem := source.ListBounds(ctx, f.conn, requested(wants, 0))
	if problem != nil {
		f.fail(ctx, problem, wants...)
		return
	}
	for i, w := range wants {
		if code := cmp.Or(starts[i].Code, ends[i].Code); code != 0 {
			f.reject(ctx, w, code)
		} else {
			w.respond(w.sent, func() { w.copier.OnBounds(f.worker.service.now(), starts[i].Offset, ends[i].Offset) })
		}
	}
}

// reject handles the error code of a partition.
func (f *fetcher) reject(ctx context.Context, w want, code int16) {
	switch code {
	case kerr.NotLeaderForPartition.Code, kerr.FencedLeaderEpoch.Code, kerr.UnknownLeaderEpoch.Code, kerr.OffsetNotAvailable.Code, kerr.OffsetOutOfRange.Code:
		f.fail(ctx, nil, w)
	default:
		f.fail(ctx, source.ReadProblem(code), w)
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
