package replicas

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// The average number per second, and the number at a time, of the indexes and the blocks of 1 MiB that a broker reads.
	remoteIndexRate, remoteIndexBurst = 10, 100
	remoteBlockRate, remoteBlockBurst = 1, 20
	// remoteSearchers leaves a part of the bucket's concurrent lookups to clients.
	remoteSearchers = 3
	// maxRemoteSearches limits the offsets that are kept, to about 5 MiB.
	maxRemoteSearches = 20_000
	// maxRemoteIndexes and maxIndexedBlocks limit the parts of indexes that are kept, to about 8 MiB.
	maxRemoteIndexes, maxIndexedBlocks = 2000, 256
	// remoteSearchLifetime is how long a result is kept after its last use, and the pause after a failure.
	remoteSearchLifetime = 30 * time.Second
	// stillAfter is the least time between 2 requests for an offset that show a group's committed offset to be unchanged.
	stillAfter = time.Second
	// maxEstimatedSpanMs is the longest time that a block may span for its largest timestamp to represent all its records.
	maxEstimatedSpanMs = 60_000
)

// remoteLog is a partition's records in the bucket. They cannot change within a leader epoch.
type remoteLog struct {
	id    ident.TopicPartition
	epoch ident.Epoch
}

type remoteOffset struct {
	remoteLog
	offset ident.Offset
	// committed skips aborted records.
	committed bool
}

// remoteRecord is the first record from an offset on. If none was found, there is none below end.
type remoteRecord struct {
	timestamp int64
	found     bool
	end       ident.Offset
}

// remoteIndex has consecutive blocks, and the one before them.
type remoteIndex struct {
	before  remoteBlock
	blocks  []remoteBlock
	expires ident.Instant
}

type remoteBlock struct {
	end          ident.Offset
	maxTimestamp int64
}

// remoteReader reads the bucket. Its methods block.
type remoteReader interface {
	index(context.Context, remoteOffset) (*remoteIndex, error)
	record(context.Context, remoteOffset) (remoteRecord, error)
}

// remoteSearch is what is known of an offset.
type remoteSearch struct {
	record *remoteRecord
	// loading is set during a download.
	loading                        chan struct{}
	firstAsked, notBefore, expires ident.Instant
}

// remoteRecords finds the timestamps of tiered records in the background, and keeps them while they are in use.
//
// A group that advances has another offset at each measurement. It gets the largest timestamp of that offset's block, which
// costs one index for many measurements, if the block spans a short time. Any other group gets the timestamp of its record,
// which costs one block however often its lag is measured there.
type remoteRecords struct {
	clock                      loop.Clock
	reader                     remoteReader
	indexLimiter, blockLimiter *rate.Limiter
	queued                     chan func(context.Context)

	mu         sync.Mutex
	searches   map[remoteOffset]*remoteSearch
	indexes    map[remoteLog][]*remoteIndex
	indexCount int
}

func newRemoteRecords(clock loop.Clock, reader remoteReader) *remoteRecords {
	return &remoteRecords{
		clock: clock, reader: reader, queued: make(chan func(context.Context), remoteIndexBurst+remoteBlockBurst),
		indexLimiter: rate.NewLimiter(remoteIndexRate, remoteIndexBurst), blockLimiter: rate.NewLimiter(remoteBlockRate, remoteBlockBurst),
		searches: map[remoteOffset]*remoteSearch{}, indexes: map[remoteLog][]*remoteIndex{},
	}
}

// find returns a record, or a channel that is closed when a download ends. It returns neither if that has failed or a
// limit prevents it. It does not block.
func (rr *remoteRecords) find(from remoteOffset) (*remoteRecord, <-chan struct{}) {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	now := rr.clock.Now()
	estimate, indexed := rr.estimate(now, from)
	s := rr.searches[from]
	if s == nil {
		if len(rr.searches) >= maxRemoteSearches {
			return estimate, nil
		}
		s = &remoteSearch{firstAsked: now, notBefore: now}
		rr.searches[from] = s
	}
	s.expires = now.Add(remoteSearchLifetime)
	switch {
	case s.record != nil, s.loading != nil, now < s.notBefore:
	case !indexed && rr.indexCount < maxRemoteIndexes:
		rr.start(s, rr.indexLimiter, func(ctx context.Context) bool { return rr.loadIndex(ctx, from) })
	case indexed && estimate == nil, now.Sub(s.firstAsked) >= stillAfter:
		rr.start(s, rr.blockLimiter, func(ctx context.Context) bool { return rr.loadRecord(ctx, from, s) })
	}
	if record := cmp.Or(s.record, estimate); record != nil {
		return record, nil
	}
	return nil, s.loading
}

// estimate returns a record with the largest timestamp of an offset's block, or nil if that may be far from its record's.
// indexed reports whether the block is known. The mutex is held.
func (rr *remoteRecords) estimate(now ident.Instant, from remoteOffset) (record *remoteRecord, indexed bool) {
	for _, index := range rr.indexes[from.remoteLog] {
		i, _ := slices.BinarySearchFunc(index.blocks, from.offset+1, func(b remoteBlock, end ident.Offset) int { return cmp.Compare(b.end, end) })
		if from.offset < index.before.end || i == len(index.blocks) {
			continue
		}
		index.expires = now.Add(remoteSearchLifetime)
		earliest, latest := index.before.maxTimestamp, index.blocks[i].maxTimestamp
		if i > 0 {
			earliest = index.blocks[i-1].maxTimestamp
		}
		if earliest < 0 || latest < earliest || latest-earliest > maxEstimatedSpanMs {
			return nil, true
		}
		return &remoteRecord{timestamp: latest, found: true}, true
	}
	return nil, false
}

// start queues a download, which reports its success, if the limits allow it. The mutex is held.
func (rr *remoteRecords) start(s *remoteSearch, limiter *rate.Limiter, download func(context.Context) bool) {
	if len(rr.queued) == cap(rr.queued) || !limiter.Allow() {
		return
	}
	s.loading = make(chan struct{})
	rr.queued <- func(ctx context.Context) {
		succeeded := download(ctx)
		rr.mu.Lock()
		defer rr.mu.Unlock()
		if !succeeded {
			s.notBefore = rr.clock.Now().Add(remoteSearchLifetime)
		}
		close(s.loading)
		s.loading = nil
	}
}

func (rr *remoteRecords) loadIndex(ctx context.Context, from remoteOffset) bool {
	index, err := rr.reader.index(ctx, from)
	rr.mu.Lock()
	defer rr.mu.Unlock()
	now := rr.clock.Now()
	if _, indexed := rr.estimate(now, from); err == nil && !indexed {
		index.expires = now.Add(remoteSearchLifetime)
		rr.indexes[from.remoteLog] = append(rr.indexes[from.remoteLog], index)
		rr.indexCount++
	}
	return err == nil
}

func (rr *remoteRecords) loadRecord(ctx context.Context, from remoteOffset, s *remoteSearch) bool {
	record, err := rr.reader.record(ctx, from)
	rr.mu.Lock()
	defer rr.mu.Unlock()
	if err == nil {
		s.record = &record
	}
	return err == nil
}

// run serves the downloads and drops expired results until ctx ends.
func (rr *remoteRecords) run(ctx context.Context) {
	var searchers sync.WaitGroup
	defer searchers.Wait()
	for range remoteSearchers {
		searchers.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case download := <-rr.queued:
					download(ctx)
				}
			}
		})
	}
	loop.Every(ctx, remoteSearchLifetime, rr.expire)
}

func (rr *remoteRecords) expire() {
	rr.mu.Lock()
	defer rr.mu.Unlock()
	now := rr.clock.Now()
	maps.DeleteFunc(rr.searches, func(_ remoteOffset, s *remoteSearch) bool { return s.loading == nil && s.expires <= now })
	for key, indexes := range rr.indexes {
		kept := slices.DeleteFunc(indexes, func(index *remoteIndex) bool { return index.expires <= now })
		rr.indexCount -= len(indexes) - len(kept)
		if rr.indexes[key] = kept; len(kept) == 0 {
			delete(rr.indexes, key)
		}
	}
}
