package kafkaapi

import (
	"context"
	"sync"
	"time"

	"github.com/highwater-io/highwater/internal/node/loop"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// confirmInterval is the minimum time between two requests of a leaderConfirmer to the active controller.
const confirmInterval = 20 * time.Millisecond

// leaderConfirmer finds out which partitions this broker still leads. A deposed leader lacks the offsets that its successor has
// committed. If it reported one as out of range, the consumer would reset its position, and repeat or skip records.
type leaderConfirmer struct {
	self    ident.NodeID
	timeout time.Duration
	image   func() *metadata.Image
	// highWatermark asks the active controller for that of the metadata log.
	highWatermark func(context.Context) (ident.Offset, error)

	mu      sync.Mutex
	next    *metadataCheck // not begun yet; nil if no caller needs one
	running bool
	failing bool // the last check failed
}

// metadataCheck is shared by all callers that arrive before it begins.
type metadataCheck struct {
	done    chan struct{}
	current bool
}

func newLeaderConfirmer(o BrokerOptions) *leaderConfirmer {
	return &leaderConfirmer{
		self: o.Config.NodeID, timeout: o.Config.Timing.RequestTimeout, image: o.Replicas.Image,
		highWatermark: o.Controller.HighWatermark,
	}
}

// leadership reports whether this broker is confirmed to lead a partition.
type leadership func(ident.TopicPartition) bool

// confirm waits until this broker's metadata has all that was committed before the call. If that fails, no partition is confirmed.
func (c *leaderConfirmer) confirm(ctx context.Context) leadership {
	current := c.sharedCheck(ctx)
	return func(id ident.TopicPartition) bool {
		partition, ok := c.image().Partition(id)
		return current && ok && partition.Leader == c.self
	}
}

// sharedCheck reports whether a check that began after the call succeeded. After a failure it does not wait for the next check,
// so that a silent controller does not delay a consumer's other partitions in every fetch.
func (c *leaderConfirmer) sharedCheck(ctx context.Context) bool {
	next, failing := c.request()
	return !failing && next.await(ctx)
}

// metadataIsCurrent is sharedCheck for a caller that can wait. An earlier failure, which may be long past, does not count.
func (c *leaderConfirmer) metadataIsCurrent(ctx context.Context) bool {
	next, _ := c.request()
	return next.await(ctx)
}

// request returns a check that begins after the call, and whether the last one failed.
func (c *leaderConfirmer) request() (next *metadataCheck, failing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = &metadataCheck{done: make(chan struct{})}
	}
	if !c.running {
		c.running = true
		go c.run()
	}
	return c.next, c.failing
}

func (m *metadataCheck) await(ctx context.Context) bool {
	select {
	case <-m.done:
		return m.current
	case <-ctx.Done():
		return false
	}
}

// run makes one check at a time until none is needed.
func (c *leaderConfirmer) run() {
	for {
		c.mu.Lock()
		next := c.next
		c.next, c.running = nil, next != nil
		c.mu.Unlock()
		if next == nil {
			return
		}
		next.current = c.check()
		c.mu.Lock()
		c.failing = !next.current
		c.mu.Unlock()
		close(next.done)
		time.Sleep(confirmInterval)
	}
}

func (c *leaderConfirmer) check() bool {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	end, err := c.highWatermark(ctx)
	for ; err == nil; err = ctx.Err() {
		if last, _ := c.image().Position(); last+1 >= end {
			return true
		}
		time.Sleep(confirmInterval)
	}
	return false
}

// confirmAndRepeat discards an evaluation, and starts another once op.leads is known. Its caller may be a loop, which must not wait.
func (op *fetchOp) confirmAndRepeat() {
	op.release()
	op.endRound(0)
	op.fetchScratch = nil
	ctx, cancel := context.WithCancel(op.req.Context())
	op.reader.mu.Lock()
	op.stopConfirming = cancel
	if op.interrupted() {
		cancel()
	}
	op.reader.mu.Unlock()
	go func() {
		defer cancel()
		op.leads = op.reader.handler.confirmer.confirm(ctx)
		loop.Run(op)
	}()
}
