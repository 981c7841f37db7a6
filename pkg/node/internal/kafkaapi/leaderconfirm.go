package kafkaapi

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
)

// confirmInterval is the minimum time between two requests of a leaderConfirmer to the active controller.
const confirmInterval = 20 * time.Millisecond

// leaderConfirmer finds out which partitions this broker still leads. A deposed leader lacks the offsets that its successor has
// committed. If it reported one as out of range, the consumer would reset its position, and repeat or skip records.
type leaderConfirmer struct {
	self    ident.NodeID
	clock   loop.Clock
	timeout time.Duration
	image   func() *metadata.Image
	// highWatermark asks the active controller for that of the metadata log.
	highWatermark func(context.Context) (ident.Offset, error)

	turn    chan struct{} // a mutex for the fields below, with a wait that can be cancelled
	began   ident.Instant // of the last check
	current bool          // its result
}

func newLeaderConfirmer(o BrokerOptions) *leaderConfirmer {
	return &leaderConfirmer{
		self: o.Config.NodeID, clock: o.Clock, timeout: o.Config.Timing.RequestTimeout, image: o.Replicas.Image,
		highWatermark: o.Controller.HighWatermark, turn: make(chan struct{}, 1),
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

// sharedCheck returns the result of a check that began after the call. All callers that wait for their turn share the next one.
func (c *leaderConfirmer) sharedCheck(ctx context.Context) bool {
	called := c.clock.Now()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return false
	}
	if c.began <= called {
		time.Sleep(c.clock.Until(c.began.Add(confirmInterval)))
		c.began = c.clock.Now()
		c.current = c.check(context.WithoutCancel(ctx)) // One client's disconnect must not fail the others.
	}
	return c.current
}

func (c *leaderConfirmer) check(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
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
