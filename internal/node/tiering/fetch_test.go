package tiering

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/tier/objstore/storetest"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

// fetchWait is a consumer's default fetch.max.wait.ms.
const fetchWait = 500 * time.Millisecond

type consumer struct {
	h     *harness
	query Query
	woken chan struct{}
}

func (h *harness) consumer(id ident.TopicPartition, maxBytes int) *consumer {
	c := &consumer{h: h, woken: make(chan struct{}, 1)}
	c.query = Query{Partition: id, Waiter: c, Selection: layout.Selection{Below: math.MaxInt64, MaxBytes: maxBytes, MinOne: true}}
	return c
}

func (c *consumer) Changed(bool, *loop.Inline) { loop.Wake(c.woken) }

// fetch waits like a Fetch request. The caller releases a result that has records.
func (c *consumer) fetch() Records {
	for timeout := time.After(fetchWait); ; {
		if r := c.h.Fetch(c.query); r.Bytes > 0 || r.Invalid {
			return r
		}
		select {
		case <-c.woken:
		case <-timeout:
			return Records{}
		}
	}
}

// readTo checks that every batch arrives once, intact and within the byte limit.
func (c *consumer) readTo(end ident.Offset) {
	t := c.h.t
	for deadline := time.Now().Add(time.Minute); c.query.From < end; {
		r, first := c.fetch(), c.query.From
		if r.Invalid || time.Now().After(deadline) {
			t.Errorf("offset %d cannot be read: %+v", c.query.From, r)
			return
		}
		for rest := slices.Concat(r.Batches...); len(rest) > 0; c.query.From++ {
			one, after, h, err := batch.Next(rest)
			if rest = after; err != nil || h.BaseOffset != c.query.From || batch.Verify(one) != nil {
				t.Errorf("got offset %d, %v; want %d", h.BaseOffset, err, c.query.From)
				return
			}
		}
		if r.Bytes > c.query.MaxBytes && c.query.From > first+1 {
			t.Errorf("got %d bytes in several batches, with a limit of %d", r.Bytes, c.query.MaxBytes)
		}
		if r.Release != nil {
			r.Release()
		}
	}
}

// onRead runs a function before each download of records. The function's error fails the download.
func (h *harness) onRead(before func() error) {
	h.store.Intercept = func(op storetest.Op, key string, do func() error) error {
		if op == storetest.OpGet && strings.HasSuffix(key, layout.Records) {
			if err := before(); err != nil {
				return err
			}
		}
		return do()
	}
}

// corrupt changes a byte of the first object with records.
func (h *harness) corrupt(position int64) {
	keys := h.store.Keys()
	h.store.Corrupt(keys[slices.IndexFunc(keys, func(key string) bool { return strings.HasSuffix(key, layout.Records) })], position)
}

func TestSequentialReaderNeedsOneRequestFor4Blocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.cache.quota = membudget.NewQuota(64 << 20)
		id := h.upload(ident.UUID{2}, 0, 240, 100_000)
		var requests atomic.Int32
		h.onRead(func() error { requests.Add(1); virtualtime.Sleep(50 * time.Millisecond); return nil })
		began := time.Now()
		h.consumer(id, 1<<20).readTo(240)
		// 24 blocks and an index. Reading ahead overlaps most of the requests.
		if took := time.Since(began); requests.Load() != 7 || took > 250*time.Millisecond {
			t.Errorf("it took %d requests and %s", requests.Load(), took)
		}
	})
}

// KAFKA-19462, KAFKA-19763 and KAFKA-15481.
func TestMoreReadersThanFitTheCacheAllFinishWithinItsQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		var consumers []*consumer
		for index := range int32(20) {
			consumers = append(consumers, h.consumer(h.upload(ident.UUID{2}, index, 25, 100_000), 150_000+int(index)*200_000))
		}
		var requests atomic.Int32
		h.onRead(func() error {
			requests.Add(1)
			h.cache.dropUnused(readPatience) // An item that is loading is not evicted.
			if quota := h.cache.quota; quota.Used() > quota.Capacity() {
				t.Errorf("the cache has %d of %d bytes", quota.Used(), quota.Capacity())
			}
			virtualtime.Sleep(20 * time.Millisecond)
			return nil
		})
		var readers sync.WaitGroup
		for _, c := range consumers {
			readers.Go(func() { c.readTo(25) })
		}
		if readers.Wait(); requests.Load() > 20*4 {
			t.Errorf("20 indexes and 60 blocks took %d requests, so readers have evicted each other's", requests.Load())
		}
	})
}

func TestIndexesOfManyPartitionsLeaveRoomForTheirBlocks(t *testing.T) {
	for _, principal := range []string{"", "User:wide"} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t)
			h.cache.quota = membudget.NewQuota(32 << 10)
			var consumers []*consumer
			for index := range int32(60) {
				c := h.consumer(h.upload(ident.UUID{2}, index, 1, 100), 1<<20)
				c.query.Principal = principal
				consumers = append(consumers, c)
			}
			h.onRead(func() error { virtualtime.Sleep(20 * time.Millisecond); return nil })
			var readers sync.WaitGroup
			began := time.Now()
			for _, c := range consumers {
				readers.Go(func() { c.readTo(1) })
			}
			if readers.Wait(); time.Since(began) >= readPatience {
				t.Errorf("principal %q waited for the indexes of finished objects to expire", principal)
			}
		})
	}
}

func TestLargeIndexesKeepOutNeitherABlockNorAnotherPrincipal(t *testing.T) {
	c := newCache(membudget.NewQuota(16<<20), loop.NewClock())
	for _, step := range []struct {
		name, owner string
		block       int
		bytes       int64
		fits        bool
	}{
		{"a small index", "a", indexBlock, 1 << 10, true},
		{"a large index", "a", indexBlock, 5 << 20, true},
		{"an index beyond the share", "a", indexBlock, 1 << 10, false},
		{"a page", "a", pageBlock, pageBytes, true},
		{"another principal's index", "b", indexBlock, 5 << 20, true},
		{"the first block", "a", 0, 8 << 20, true},
		{"a block while the cache is overdrawn", "b", 0, 1 << 20, false},
	} {
		if fits := c.reserve(itemKey{object: step.name, block: step.block}, step.bytes, step.owner, false) != nil; fits != step.fits {
			t.Errorf("%s fits: %t", step.name, fits)
		}
	}
}

func TestPagesOfManyPrincipalsLeaveRoomForOneIndexAndOneBlock(t *testing.T) {
	c := newCache(membudget.NewQuota(1<<20), loop.NewClock())
	for i := range 200 {
		c.reserve(itemKey{object: strconv.Itoa(i), block: pageBlock}, pageBytes, strconv.Itoa(i), false)
	}
	for _, block := range []int{indexBlock, 0} {
		if c.reserve(itemKey{object: "ahead", block: block}, 100<<10, "a", true) != nil {
			t.Errorf("kind %d: reading ahead overdraws the cache", block)
		}
		first := c.reserve(itemKey{object: "a", block: block}, 100<<10, "a", false)
		second := c.reserve(itemKey{object: "b", block: block}, 100<<10, "b", false)
		if first == nil || second != nil {
			t.Errorf("kind %d: the first fits: %t, the second: %t", block, first != nil, second != nil)
		}
	}
}

func TestReaderThatStopsDoesNotKeepTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		for index := range int32(10) {
			h.Fetch(h.consumer(h.upload(ident.UUID{2}, index, 10, 100_000), 1).query)
			synctest.Wait()
			h.Fetch(h.consumer(ident.TopicPartition{Topic: ident.UUID{2}, Index: index}, 1).query)
		}
		h.consumer(h.upload(ident.UUID{3}, 0, 30, 100_000), 1<<20).readTo(30)
	})
}

func TestPrincipalThatReadsNoResponseLeavesRoomForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		for index := range int32(10) {
			stuck := h.consumer(h.upload(ident.UUID{2}, index, 10, 100_000), 1<<20)
			stuck.query.Principal = "User:stuck"
			if r := stuck.fetch(); r.Release != nil {
				defer r.Release()
			}
		}
		other := h.consumer(h.upload(ident.UUID{3}, 0, 30, 100_000), 1<<20)
		other.query.Principal = "User:other"
		other.readTo(30)
	})
}

func TestOneResponseHoldsAboutAQuarterOfTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, held := newHarness(t), int64(0)
		for index := range int32(10) {
			c := h.consumer(h.upload(ident.UUID{2}, index, 30, 100_000), 50<<20)
			c.query.Held = held
			if r := c.fetch(); r.Bytes > 0 {
				defer r.Release()
				held += r.Held
			}
		}
		if quarter := h.cache.quota.Capacity() / 4; held < quarter || held > quarter+layout.BlockBytes {
			t.Errorf("the response holds %d bytes", held)
		}
	})
}

func TestBatchLargerThanTheCacheIsReadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.consumer(h.upload(ident.UUID{2}, 0, 2, 9<<20), 1<<20).readTo(2)
	})
}

func TestCorruptBlockFailsOnlyItsOwnOffsets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		c := h.consumer(h.upload(ident.UUID{2}, 0, 30, 100_000), 4<<20)
		h.corrupt(1_500_000)
		if c.readTo(10); !c.fetch().Invalid {
			t.Error("the corrupt block was served")
		}
		c.query.From = 20
		c.readTo(30)
	})
}

func TestRetriesOfACorruptBlockDoNotKeepOtherIndexesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.cache.quota = membudget.NewQuota(summaryShare * itemOverhead) // One index reaches the limit.
		stuck := h.consumer(h.upload(ident.UUID{2}, 0, 1, 100), 1<<20)
		h.corrupt(80)
		other := h.consumer(h.upload(ident.UUID{3}, 0, 1, 100), 1<<20)
		if !stuck.fetch().Invalid {
			t.Error("the corrupt block was served")
		}
		began := time.Now()
		if other.readTo(1); time.Since(began) >= readPatience {
			t.Error("the other reader waited for the index to expire, which a retry would prevent")
		}
	})
}

func TestFailedLoadsDoNotEvictEachOthersErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, bytes := range []int64{1 << 20, 9 << 20} {
			c := newCache(membudget.NewQuota(8<<20), loop.NewClock())
			for block := range 10 {
				c.loaded(c.reserve(itemKey{block: block}, bytes, "", false), content{err: errors.New("connection refused")})
			}
			if len(c.items) != 10 || c.quota.Used() != 10*itemOverhead || len(c.held) != 0 {
				t.Errorf("blocks of %d bytes: %d errors use %d bytes, and hold %v", bytes, len(c.items), c.quota.Used(), c.held)
			}
		}
	})
}

func TestOutageGivesEmptyResponsesAndFewRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		c := h.consumer(h.upload(ident.UUID{2}, 0, 30, 100_000), 1<<20)
		var requests atomic.Int32
		end := time.Now().Add(10 * time.Second)
		h.onRead(func() error {
			if time.Now().Before(end) {
				requests.Add(1)
				return errors.New("connection refused")
			}
			return nil
		})
		if c.readTo(30); requests.Load() > 10 {
			t.Errorf("%d requests have failed in 10 s", requests.Load())
		}
	})
}

func TestEmptyBatchesComeWithTheNextRecord(t *testing.T) {
	for _, size := range []int{500, 2 * layout.BlockBytes} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t)
			c := h.consumer(h.uploadSizes(ident.UUID{2}, 0, 0, 0, size, size), 100)
			c.fetch().Release()
			synctest.Wait()
			r := c.fetch()
			defer r.Release()
			if r.Bytes < size+3*batch.HeaderSize || r.Bytes > 2*size || len(slices.Concat(r.Batches...)) != r.Bytes {
				t.Errorf("got %d bytes, want 2 empty batches and a record of %d", r.Bytes, size)
			}
		})
	}
}
