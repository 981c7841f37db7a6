package tiering

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/archive"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// blocksPerRequest trades the cost of requests against the memory of a reader, and blocksAhead hides their latency.
	blocksPerRequest = 4
	blocksAhead      = 12
	// pageBytes is the memory of a decoded page.
	pageBytes = layout.PageExtents * 128
	// responseShare is the part of the cache that one response may hold.
	responseShare = 4
	// maxEmptyBytes bounds the search for a record.
	maxEmptyBytes = 1000 * batch.HeaderSize
)

// Query is a consumer's read of records that only the bucket has.
type Query struct {
	layout.Selection
	Partition ident.TopicPartition
	// Principal limits the reader to a share of the cache, unless it is empty.
	Principal string
	Waiter    Waiter
	// Held is the sum of Records.Held over the earlier partitions of the response.
	Held int64
}

// Records is the result of a Query. It is empty while the records are loading, and while the store is unavailable: an error would
// end the whole fetch at once, and make the consumer poll its other partitions in a busy loop.
type Records struct {
	Batches [][]byte
	Bytes   int
	Aborts  []log.Abort
	// Release must be called once if there are batches, and frees Held bytes of the cache.
	Held    int64
	Release func()
	// Invalid means that the object with the first record is missing or corrupt.
	Invalid bool
}

// Fetch returns what the cache has, and loads what the reader needs next. It does not block.
//
// As in a local read, the empty batches that compaction leaves count as part of the next batch, because KafkaJS does not
// advance past them. If that one is still loading, such a client gets it when it repeats the fetch.
func (s *Service) Fetch(q Query) Records {
	r, next := s.fetchBlocks(q)
	for q.MinOne && r.Bytes < maxEmptyBytes && onlyEmpty(r.Batches) && next < q.Below {
		empty := Records{Batches: [][]byte{slices.Concat(r.Batches...)}, Bytes: r.Bytes, Aborts: r.Aborts, Release: func() {}}
		r.Release()
		q.From, q.MaxBytes = next, 0
		if r, next = s.fetchBlocks(q); r.Bytes == 0 {
			return empty
		}
		r.Batches = append(empty.Batches, r.Batches...)
		r.Bytes += empty.Bytes
		r.Aborts = append(empty.Aborts, slices.DeleteFunc(r.Aborts, func(a log.Abort) bool { return a.First < q.From })...)
	}
	return r
}

// onlyEmpty reports whether there are batches, and none has a record.
func onlyEmpty(runs [][]byte) bool {
	for _, run := range runs {
		for len(run) > 0 {
			one, rest, _, err := batch.Next(run)
			if err != nil || len(one) > batch.HeaderSize {
				return false
			}
			run = rest
		}
	}
	return len(runs) > 0
}

// fetchBlocks returns cached batches of one object, and the offset after them.
func (s *Service) fetchBlocks(q Query) (r Records, end ident.Offset) {
	history, known := s.history(q.Partition)
	full := q.Held >= s.cache.quota.Capacity()/responseShare || q.MaxBytes <= 0 && !q.MinOne
	if !known || full || q.From < history.Start || q.From >= history.End {
		return r, q.From
	}
	reader := reader{Service: s, history: history, query: q}
	at, blocks := reader.pinBlocks()
	r.Invalid = errors.Is(reader.err, layout.ErrInvalid)
	selection, spent := q.Selection, 0
	selection.Below = min(q.Below, at.object.End)
	for _, it := range blocks {
		batches, next, err := selection.Apply(it.block.B)
		if len(batches) > 0 {
			r.Batches, r.Bytes = append(r.Batches, batches), r.Bytes+len(batches)
		}
		selection.From, selection.MaxBytes, selection.MinOne = next, selection.MaxBytes-len(batches), selection.MinOne && r.Bytes == 0
		if r.Invalid = err != nil && r.Bytes == 0; next < min(at.index.Blocks[it.key.block].End, at.object.End) {
			break
		}
		spent++
	}
	if r.Invalid || r.Bytes > 0 && selection.From >= at.object.End {
		s.cache.spendIndex(q.Partition, at.object.Name)
	}
	if r.Bytes == 0 {
		s.cache.release(blocks, 0)
		return r, q.From
	}
	for _, it := range blocks {
		r.Held += it.bytes
	}
	r.Aborts = layout.Overlapping(at.index.Aborts, q.From, selection.From)
	r.Release = func() { s.cache.release(blocks, spent) }
	return r, selection.From
}

// reader is one Fetch.
type reader struct {
	*Service
	history archive.History
	query   Query
	// ahead is set once it loads for later fetches. Until then a miss registers the waiter, or sets err.
	ahead bool
	err   error
}

// position is a block of an object.
type position struct {
	object layout.Extent
	index  *layout.Index
	block  int
}

// pinBlocks returns the cached blocks that the query may cover, which are all of one object.
func (r *reader) pinBlocks() (first position, blocks []*item) {
	r.cache.mu.Lock()
	defer r.cache.mu.Unlock()
	first, found := r.locate(r.query.From)
	if !found {
		return first, nil
	}
	room := min(int64(r.query.MaxBytes), r.cache.quota.Capacity()/responseShare-r.query.Held)
	for at := first; at.block < len(at.index.Blocks) && (len(blocks) == 0 || at.index.Blocks[at.block].Bytes <= room); at.block++ {
		it := r.ready(r.block(at))
		if r.ahead = true; it == nil {
			break
		}
		r.cache.pin(it)
		blocks, room = append(blocks, it), room-at.index.Blocks[at.block].Bytes
	}
	if len(blocks) > 0 { // A reader that only probes, or waits for a store that is down, loads no more than it needs.
		r.readAhead(first, len(blocks)+blocksAhead-blocksPerRequest)
	}
	return first, blocks
}

// readAhead makes sure that some blocks after a position are cached or loading.
func (r *reader) readAhead(at position, blocks int) {
	var found bool
	for range blocks {
		if end := at.index.Blocks[at.block].End; end < at.object.End {
			at.block++
		} else if at, found = r.locate(at.object.End); !found {
			return
		}
		if it := r.block(at); it == nil || it.err != nil {
			return
		}
	}
}

// ready returns an item if it is loaded.
func (r *reader) ready(it *item) *item {
	switch {
	case it != nil && !it.loading && it.err == nil:
		return it
	case r.ahead:
	case it == nil:
		r.cache.starved[r.query.Waiter] = true
	case it.err != nil:
		r.err = it.err
	case !slices.Contains(it.waiters, r.query.Waiter):
		it.waiters = append(it.waiters, r.query.Waiter)
	}
	return nil
}

// locate returns the block with an offset, if its page and index are cached.
func (r *reader) locate(offset ident.Offset) (at position, found bool) {
	if offset >= r.history.End {
		return at, false
	}
	history := r.history
	at.object = history.Extents[layout.Find(history.Extents, offset)]
	if page := at.object; page.IsPage() {
		it := r.summary(page, pageBytes, func() (c content) { c.page, c.err = history.Page(r.ctx, page); return c })
		if it == nil {
			return at, false
		}
		at.object = it.page[layout.Find(it.page, offset)]
	}
	object := at.object
	it := r.summary(object, 2*object.IndexBytes, func() (c content) { c.index, c.err = history.Index(r.ctx, object); return c })
	if it == nil {
		return at, false
	}
	at.index, at.block = it.index, it.index.Find(offset)
	return at, true
}

// summary returns a page or an index if it is cached, and otherwise loads it.
func (r *reader) summary(e layout.Extent, bytes int64, load func() content) *item {
	key := itemKey{r.query.Partition, e.Name, indexBlock}
	if e.IsPage() {
		key.block = pageBlock
	}
	it := r.cache.find(key)
	if it == nil {
		if it = r.cache.reserve(key, bytes, r.query.Principal, r.ahead); it != nil {
			r.load([]*item{it}, func(deliver func(content)) { deliver(load()) })
		}
	}
	if it = r.ready(it); it != nil {
		r.cache.touch(it, false)
	}
	return it
}

// block returns the item of a block, or nil if there is no room. It loads a missing one together with those that follow.
func (r *reader) block(at position) *item {
	key := itemKey{r.query.Partition, at.object.Name, at.block}
	if it := r.cache.find(key); it != nil {
		return it
	}
	blocks, history := at.index.Blocks[at.block:], r.history
	if err := history.CheckSize(at.object, blocks[0]); err != nil {
		return &item{content: content{err: err}}
	}
	var items []*item
	for ; len(items) < min(blocksPerRequest, len(blocks)) && r.cache.find(key) == nil; key.block++ {
		it := r.cache.reserve(key, int64(buffer.Capacity(int(blocks[len(items)].Bytes))), r.query.Principal, r.ahead || len(items) > 0)
		if it == nil {
			break
		}
		items = append(items, it)
	}
	if len(items) == 0 {
		return nil
	}
	blocks, ctx := blocks[:len(items)], r.ctx
	r.load(items, func(deliver func(content)) {
		body, err := history.OpenBlocks(ctx, at.object, blocks)
		if err != nil {
			deliver(content{err: err})
			return
		}
		defer body.Close()
		for _, b := range blocks {
			data := buffer.Get(int(b.Bytes))
			data.B = data.B[:b.Bytes]
			if err = body.Next(b, data.B); err != nil {
				data.Release()
				data = nil
			}
			if deliver(content{block: data, err: err}); err != nil && !errors.Is(err, layout.ErrInvalid) {
				return
			}
		}
	})
	return items[0]
}

// load runs a request in the background. fill delivers the items in order. Those that it omits get the error of the last one.
func (s *Service) load(items []*item, fill func(deliver func(content))) {
	started := s.running.Go(func() {
		last := content{err: s.loads.Acquire(s.ctx, 1)}
		if last.err == nil {
			fill(func(c content) {
				s.noteRead(items[0].key, c.err)
				s.cache.loaded(items[0], c)
				items, last = items[1:], c
			})
			s.loads.Release(1)
		}
		for _, it := range items {
			s.cache.loaded(it, last)
		}
	})
	if !started { // The caller holds the cache's mutex.
		for _, it := range items {
			it.loading, it.err = false, s.ctx.Err()
			s.cache.unpin(it)
		}
	}
}

// noteRead counts a failed read. It logs only some invalid objects, because consumers retry them.
func (s *Service) noteRead(key itemKey, err error) {
	switch {
	case err == nil || s.ctx.Err() != nil:
	case errors.Is(err, layout.ErrInvalid):
		s.suspect(key.partition, err)
		s.o.Metrics.readErrors.WithLabelValues("invalid").Inc()
		s.invalidLog.Do(func() {
			s.o.Logger.Error("failed to read an object", "topicID", key.partition.Topic, "index", key.partition.Index, "error", err)
		})
	default:
		s.o.Metrics.readErrors.WithLabelValues("unavailable").Inc()
	}
}
