package node

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// rackConsumerMemory is how long after its last fetch a consumer is expected to come again.
	rackConsumerMemory = time.Minute
	// rackConsumerGrace is how long a node that stops stays for such consumers.
	rackConsumerGrace = 5 * time.Second
)

// rackConsumers knows whether consumers read from this node's followers (KIP-392). Safe for concurrent use.
type rackConsumers struct {
	expectedUntil atomic.Int64 // an ident.Instant
}

func (c *rackConsumers) seen(now ident.Instant) {
	c.expectedUntil.Store(int64(now.Add(rackConsumerMemory)))
}

// sendBack keeps a node that has left its ISRs answering for a while, so that a consumer that is between two fetches is
// sent to the leader too. No leader has changed for it, and some clients would dial this node for half an hour.
func (c *rackConsumers) sendBack(ctx context.Context, now ident.Instant, logger *slog.Logger) {
	if int64(now) >= c.expectedUntil.Load() {
		return
	}
	logger.Info("staying to send the consumers of this rack back to the leaders", "for", rackConsumerGrace)
	select {
	case <-ctx.Done():
	case <-time.After(rackConsumerGrace):
	}
}
