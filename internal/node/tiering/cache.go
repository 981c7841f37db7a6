package tiering

import (
	"container/list"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/buffer"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

const (
	// readPatience is how long an item that awaits its reader is safe from eviction. Without it, more readers than fit would
	// evict each other's blocks before reading them, and none would progress.
	readPatience = 5 * time.Second
	// errorLifetime spaces the requests for an item that cannot be loaded.
	errorLifetime = time.Second
	// cacheLifetime frees the memory of an idle broker.
	cacheLifetime = time.Minute
	itemOverhead  = 512
)

// Waiter is a fetch that has missed the cache.
type Waiter interface {
	// Changed is called once, with no lock held, when a retry may succeed.
	Changed(wake bool, in *loop.Inline)
}

// The values of itemKey.block for the index of an object, and for a page.
const indexBlock, pageBlock = -1, -2

// summaryShare is the part of an owner's share from which it gets no further index, and likewise no further page. A waiting reader
// keeps those from eviction, so a reader of many partitions would otherwise leave no room for their blocks.
const summaryShare = 4

// holding is one owner's indexes, pages or, with the kind 0, blocks.
type holding struct {
	owner string
	kind  int
}

// itemKey names a block, an index or a page. Objects are immutable, and names are never reused.
type itemKey struct {
	partition ident.TopicPartition
	object    string
	block     int
}

// content is a page, an index, a block or an error.
type content struct {
	page  []layout.Extent
	index *layout.Index
	block *buffer.Buffer
	err   error
}

type item struct {
	content
	key   itemKey
	owner string
	bytes int64
	// pins counts the load and the responses that use the item. Only an item without any is in a list, and can be evicted.
	pins    int
	loading bool
	waiters []Waiter
	// spent is set for a block that was read to its end, and for the index of such an object.
	spent  bool
	usedAt ident.Instant
	entry  *list.Element
}

// cache holds what was read from the bucket, within a quota. It never blocks. Its unexported methods that do not lock require mu.
type cache struct {
	quota *membudget.Quota
	clock loop.Clock

	mu    sync.Mutex
	items map[itemKey]*item
	// spent and awaited have the items without pins, the least recently used first.
	spent, awaited list.List
	spentBytes     int64
	// held has the bytes of the items that are not in spent, by the principal that loaded them.
	held map[holding]int64
	// heldBlocks and heldIndexes are sums over all principals.
	heldBlocks, heldIndexes int64
	// starved have found no room.
	starved map[Waiter]bool
}

func newCache(quota *membudget.Quota, clock loop.Clock) *cache {
	return &cache{quota: quota, clock: clock, items: map[itemKey]*item{}, held: map[holding]int64{}, starved: map[Waiter]bool{}}
}

// find returns an item, which may be loading, or nil.
func (c *cache) find(key itemKey) *item {
	it := c.items[key]
	if it != nil && it.err != nil && it.pins == 0 && c.mayRetry(it) {
		c.remove(it)
		return nil
	}
	return it
}

// mayRetry reports whether a failed item may be removed, which makes the next fetch load it again.
func (c *cache) mayRetry(it *item) bool { return c.clock.Now().Sub(it.usedAt) > errorLifetime }

// reserve adds an item that is loading, or returns nil if there is no room. owner is empty unless principals are limited to a
// share.
func (c *cache) reserve(key itemKey, bytes int64, owner string, ahead bool) *item {
	bytes += itemOverhead
	capacity := c.quota.Capacity()
	need := min(bytes, capacity/2) // A batch that is larger than that overdraws the quota, so there is one at a time.
	fits := func() bool { return c.fits(holding{owner, min(key.block, 0)}, need, ahead) }
	for e := c.awaited.Front(); !fits() && e != nil && c.clock.Now().Sub(e.Value.(*item).usedAt) > readPatience; e = c.awaited.Front() {
		c.remove(e.Value.(*item))
	}
	if !fits() || ahead && need < bytes {
		return nil
	}
	for e := c.spent.Front(); e != nil && c.quota.Used()+bytes > capacity; {
		oldest := e.Value.(*item)
		if e = e.Next(); oldest.err == nil || c.mayRetry(oldest) {
			c.remove(oldest)
		}
	}
	it := &item{key: key, owner: owner, bytes: bytes, pins: 1, loading: true}
	c.quota.Overdraw(bytes)
	c.items[key] = it
	c.hold(it, bytes)
	return it
}

// fits reports whether a holding may grow. Reading ahead may fill only half of the cache, so that it never delays a block that a
// consumer waits for. Only reading blocks frees indexes and pages, so those alone never keep such a block out, and pages alone
// never keep out the index that leads to it.
func (c *cache) fits(h holding, need int64, ahead bool) bool {
	limit := c.quota.Capacity()
	share := limit
	if h.owner != "" {
		share = membudget.PrincipalShare(limit)
	}
	if ahead {
		limit /= 2
	}
	if h.kind < 0 && c.held[h] >= share/summaryShare {
		return false
	}
	awaitedBlock := h.kind == 0 && !ahead
	awaitedIndex := h.kind == indexBlock && !ahead
	unblocks := c.heldBlocks == 0 && (awaitedBlock || awaitedIndex && c.heldIndexes == 0)
	own := c.held[holding{h.owner, 0}] + c.held[holding{h.owner, indexBlock}] + c.held[holding{h.owner, pageBlock}]
	return (own+need <= share || awaitedBlock && c.held[h] == 0) && (c.quota.Used()-c.spentBytes+need <= limit || unblocks)
}

func (c *cache) hold(it *item, bytes int64) {
	h := holding{it.owner, min(it.key.block, 0)}
	if c.held[h] += bytes; c.held[h] == 0 {
		delete(c.held, h)
	}
	switch h.kind {
	case 0:
		c.heldBlocks += bytes
	case indexBlock:
		c.heldIndexes += bytes
	}
}

// touch records the use of an index or a page that has loaded.
func (c *cache) touch(it *item, spent bool) {
	c.pin(it)
	it.spent = spent
	c.unpin(it)
}

// spendIndex lets other items replace the index of an object whose reader has reached its end or an invalid block.
func (c *cache) spendIndex(partition ident.TopicPartition, object string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.items[itemKey{partition, object, indexBlock}]; it != nil && !it.loading && it.err == nil {
		c.touch(it, true)
	}
}

// pin takes an item out of its list.
func (c *cache) pin(it *item) {
	if it.pins++; it.pins > 1 {
		return
	}
	if it.spent {
		c.spent.Remove(it.entry)
		c.spentBytes -= it.bytes
		c.hold(it, it.bytes)
	} else {
		c.awaited.Remove(it.entry)
	}
}

func (c *cache) unpin(it *item) {
	if it.pins--; it.pins > 0 {
		return
	}
	if it.usedAt = c.clock.Now(); it.spent {
		it.entry = c.spent.PushBack(it)
		c.spentBytes += it.bytes
		c.hold(it, -it.bytes)
	} else {
		it.entry = c.awaited.PushBack(it)
	}
}

// remove evicts an item without pins.
func (c *cache) remove(it *item) {
	c.pin(it)
	c.hold(it, -it.bytes)
	c.quota.Release(it.bytes)
	delete(c.items, it.key)
	if it.block != nil {
		it.block.Release()
	}
}

// loaded completes an item.
func (c *cache) loaded(it *item, result content) {
	c.mu.Lock()
	waiters := it.waiters
	it.content, it.loading, it.waiters, it.spent = result, false, nil, result.err != nil
	if unused := it.bytes - itemOverhead; it.err != nil {
		c.hold(it, -unused)
		c.quota.Release(unused)
		it.bytes -= unused
	}
	c.unpin(it)
	c.mu.Unlock()
	for _, w := range waiters {
		w.Changed(true, nil)
	}
}

// release unpins the blocks of a response, of which the first spent were read to their ends.
func (c *cache) release(blocks []*item, spent int) {
	c.mu.Lock()
	for i, it := range blocks {
		it.spent = i < spent
		c.unpin(it)
	}
	var starved map[Waiter]bool
	if spent > 0 && len(c.starved) > 0 {
		starved, c.starved = c.starved, map[Waiter]bool{}
	}
	c.mu.Unlock()
	for w := range starved {
		w.Changed(true, nil)
	}
}

// dropUnused evicts the items that have not been used for some time. It also forgets the starved fetches, which try again when
// their wait ends.
func (c *cache) dropUnused(age time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.starved)
	for _, l := range []*list.List{&c.spent, &c.awaited} {
		for e := l.Front(); e != nil && c.clock.Now().Sub(e.Value.(*item).usedAt) >= age; e = l.Front() {
			c.remove(e.Value.(*item))
		}
	}
}
