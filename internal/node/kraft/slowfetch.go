package kraft

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/quorum/raft"
	"github.com/highwater-io/highwater/pkg/quorum/raft/rpc"
)

const (
	// fetchTimeout is how long the core waits for the response to a fetch.
	fetchTimeout = raft.DefaultFetchMaxWait + raft.DefaultRequestTimeout
	// maxSlowFetch is enough for the controller's largest batch, 4 MiB, on the slowest link that carries a snapshot.
	maxSlowFetch = 3 * time.Minute
	// slowFetchPoll is the time between checks for new bytes.
	slowFetchPoll = 100 * time.Millisecond
)

// fetchSlowly sends a fetch that times out only when its response stops arriving. It is for fetches that the core cannot
// make smaller. Larger ones must time out, because a leader resigns if its voters do not fetch often enough.
func (p *quorumPeers) fetchSlowly(conn *wire.Conn, correlation uint64, request kmsg.Request, highest int16) (raft.Message, error) {
	ctx, cancel := context.WithTimeout(p.ctx, maxSlowFetch)
	defer cancel()
	timedOut := make(chan bool, 1)
	go func() { timedOut <- p.closeWhenSilent(ctx, conn, correlation) }()
	resp, err := conn.RequestMax(ctx, request, highest)
	cancel()
	if <-timedOut {
		return nil, fmt.Errorf("no response from %s for %v", conn.Addr(), fetchTimeout)
	}
	if err != nil {
		return nil, err
	}
	return rpc.FromResponse(resp)
}

// closeWhenSilent keeps the core waiting for a fetch while conn receives bytes, until ctx ends. It reports whether it has
// closed conn after a timeout.
func (p *quorumPeers) closeWhenSilent(ctx context.Context, conn *wire.Conn, correlation uint64) bool {
	poll, silence := time.NewTicker(slowFetchPoll), time.NewTimer(fetchTimeout)
	defer poll.Stop()
	defer silence.Stop()
	seen := conn.ReceivedBytes()
	for {
		select {
		case <-ctx.Done():
			return false
		case <-silence.C:
			conn.Close()
			return true
		case <-poll.C:
		}
		if received := conn.ReceivedBytes(); received > seen && p.lastFetch.Load() == correlation {
			seen = received
			silence.Reset(fetchTimeout)
			p.quorum.do(func(now ident.Instant) error { return p.quorum.exec.FetchReceiving(now, correlation) })
		}
	}
}
