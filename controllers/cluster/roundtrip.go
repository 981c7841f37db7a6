package cluster

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/quorum/observer"
)

const (
	// roundTripsPerRequest is what a timeout allows for: 1 each for TCP, TLS and ApiVersions, 1 to learn the leader's
	// epoch, and 8 for a response of 1 MiB during TCP's slow start.
	roundTripsPerRequest = 12
	// measureInterval is the time between measurements while the observer has no leader.
	measureInterval = 2 * time.Second
)

// observerTimeouts extends the observer's defaults by a link's latency. Timeouts that are always long enough would delay
// the detection of a hung quorum leader on every fast link.
func observerTimeouts(roundTrip time.Duration) (attempt, request time.Duration) {
	latency := roundTripsPerRequest * roundTrip
	return observer.DefaultAttemptTimeout + latency, observer.DefaultRequestTimeout + latency
}

// tooSlow reports whether a link needs longer timeouts than those for the assumed round trip. The margin keeps jitter
// from restarting the observer.
func tooSlow(measured, assumed time.Duration) bool {
	return measured > assumed+assumed/2+50*time.Millisecond
}

// awaitSlowLink updates State.RoundTrip while requests fail. It returns when ctx ends, or when the observer has no leader
// and the link is slower than it assumes. A restart rereads the whole log, so an observer that works keeps running.
func (l *live) awaitSlowLink(ctx context.Context, assumed time.Duration) {
	ticker := time.NewTicker(measureInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if timedOut := l.timedOut.Swap(false); l.State().Reach == Following && !timedOut {
			continue
		}
		var measured time.Duration
		for _, address := range l.voterAddresses() {
			measured = max(measured, l.roundTrip(ctx, address))
		}
		l.mu.Lock()
		l.state.RoundTrip = cmp.Or(measured, l.state.RoundTrip)
		works := l.state.Reach == Following && l.state.Image != nil
		l.mu.Unlock()
		if !works && tooSlow(measured, assumed) {
			l.log.Info("restarting the observer with longer timeouts, because a voter responds slowly", "roundTrip", measured.String())
			return
		}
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
