package cluster

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// roundTripsPerRequest is what a timeout allows for: 1 each for TCP, TLS and ApiVersions, 1 to learn the leader's
	// epoch, and 8 for a response of 1 MiB during TCP's slow start.
	roundTripsPerRequest = 12
	// measureInterval is the time between measurements while requests fail.
	measureInterval = 2 * time.Second
	// A round trip above slowRoundTrip is measured again after remeasureInterval, even if nothing fails.
	slowRoundTrip     = 20 * time.Millisecond
	remeasureInterval = 30 * time.Second
)

// latency is what the observer adds to its timeouts. Timeouts that are always long enough would delay the detection of a
// hung quorum leader on every fast link.
func (l *live) latency() time.Duration { return roundTripsPerRequest * l.State().RoundTrip }

// trackRoundTrip updates State.RoundTrip until ctx ends: while requests fail, and while it is high, because a voter may
// have been slow only for a moment.
func (l *live) trackRoundTrip(ctx context.Context) {
	ticker := time.NewTicker(measureInterval)
	defer ticker.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		state := l.State()
		failing := l.timedOut.Swap(false) || state.Reach != Following
		if !failing && (state.RoundTrip <= slowRoundTrip || time.Since(last) < remeasureInterval) {
			continue
		}
		var measured time.Duration
		for _, address := range l.voterAddresses() {
			measured = max(measured, l.roundTrip(ctx, address))
		}
		last = time.Now()
		l.mu.Lock()
		l.state.RoundTrip = cmp.Or(measured, l.state.RoundTrip)
		l.mu.Unlock()
	}
}

// roundTrip returns the shortest of 3 round trips to a voter, or 0 if it does not respond.
func (l *live) roundTrip(ctx context.Context, address string) time.Duration {
	conn, err := l.dialer.Dial(ctx, address)
	if err != nil {
		return 0
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, AdminTimeout)
	defer cancel()
	shortest := AdminTimeout
	for range 3 {
		start := time.Now()
		if _, err := conn.RequestMax(ctx, kmsg.NewPtrApiVersionsRequest(), 0); err != nil {
			return 0
		}
		shortest = min(shortest, time.Since(start))
	}
	return shortest
}
