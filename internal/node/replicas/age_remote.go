package replicas

import (
	"context"
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/node/replicas/host"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// A broker starts at most remoteSearchRate searches per second on average, and remoteSearchBurst at a time. Each usually
	// downloads an index and a block of 1 MiB.
	remoteSearchRate, remoteSearchBurst = 10, 100
	// remoteSearchers leaves a part of the bucket's concurrent lookups to clients.
	remoteSearchers = 3
	// maxRemoteSearches limits the results that are kept, to about 5 MiB.
	maxRemoteSearches = 20_000
	// remoteSearchLifetime is how long a result is kept after its last use, and a failure before the search is repeated.
	remoteSearchLifetime = 30 * time.Second
)

// remoteOffset is an offset that only the bucket has. Its record cannot change within a leader epoch.
type remoteOffset struct {
	id     ident.TopicPartition
	epoch  ident.Epoch
	offset ident.Offset
}

// remoteRecord is the first committed record from an offset on. If none was found, there is none below end.
type remoteRecord struct {
	timestamp int64
	found     bool
	end       ident.Offset
}

type remoteSearch struct {
	from remoteOffset
	done chan struct{}
	// Guarded by remoteRecords.mu. record is nil until the search has succeeded, and expires is zero until it has ended.
	record  *remoteRecord
	expires ident.Instant
}

// remoteRecords finds the timestamps of tiered records in the background, and keeps them while they are in use. A group
// that does not move therefore costs one download, however often its lag is measured.
type remoteRecords struct {
	clock   loop.Clock
	search  func(context.Context, remoteOffset) (remoteRecord, error)
	limiter *rate.Limiter
	queued  chan *remoteSearch

	mu       sync.Mutex
	searches map[remoteOffset]*remoteSearch
}

func newRemoteRecords(clock loop.Clock, search func(context.Context, remoteOffset) (remoteRecord, error)) *remoteRecords {
	return &remoteRecords{
		clock: clock, search: search, limiter: rate.NewLimiter(remoteSearchRate, remoteSearchBurst),
		queued: make(chan *remoteSearch, remoteSearchBurst), searches: map[remoteOffset]*remoteSearch{},
	}
}

// bucketSearch returns the search function of a broker's remoteRecords.
func bucketSearch(env *host.Env, t *tiers) func(context.Context, remoteOffset) (remoteRecord, error) {
	return func(ctx context.Context, from remoteOffset) (record remoteRecord, err error) {
		err = t.withHistory(ctx, from.id, func(ctx context.Context, h archive.History) (err error) {
			record.end = h.End
			record.timestamp, record.found, err = h.NextTimestamp(ctx, from.offset, env.Decompression.BackgroundJob(ctx))
			return err
		})
		if err != nil {
			env.Logger.Debug("failed to read the timestamp of a tiered record",
				"topicID", from.id.Topic, "index", from.id.Index, "offset", from.offset, "error", err)
		}
		return record, err
	}
}

// find returns a record, or a channel that is closed when its search ends. It returns neither if the search has failed or a
// limit prevents it. It does not block.
func (rr *remoteRecords) find(from remoteOffset) (*remoteRecord, <-chan struct{}) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	s := rr.searches[from]
	if s == nil {
		if len(rr.searches) >= maxRemoteSearches || len(rr.queued) == cap(rr.queued) || !rr.limiter.Allow() {
			return nil, nil
		}
		s = &remoteSearch{from: from, done: make(chan struct{})}
		rr.searches[from] = s
		rr.queued <- s
	}
	if s.expires == 0 {
		return nil, s.done
	}
	if s.record != nil {
		s.expires = rr.clock.Now().Add(remoteSearchLifetime)
	}
	return s.record, nil
}

// run serves the searches and drops expired results until ctx ends.
func (rr *remoteRecords) run(ctx context.Context) {
	var searchers sync.WaitGroup
	defer searchers.Wait()
	for range remoteSearchers {
		searchers.Go(func() { rr.serve(ctx) })
	}
	loop.Every(ctx, remoteSearchLifetime, func() {
		rr.mu.Lock()
		defer rr.mu.Unlock()
		now := rr.clock.Now()
		maps.DeleteFunc(rr.searches, func(_ remoteOffset, s *remoteSearch) bool { return s.expires != 0 && s.expires <= now })
	})
}

func (rr *remoteRecords) serve(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-rr.queued:
			record, err := rr.search(ctx, s.from)
			rr.mu.Lock()
			if s.expires = rr.clock.Now().Add(remoteSearchLifetime); err == nil {
				s.record = &record
			}
			rr.mu.Unlock()
			close(s.done)
		}
	}
}
