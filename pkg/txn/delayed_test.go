package txn

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// awaitingMarkers returns a shard that delays additions, and the next identity of a producer whose markers are held.
func awaitingMarkers(t *testing.T) (*harness, Producer) {
	t.Helper()
	h := newHarness(t)
	h.shard.cfg.MarkerWait, h.holdMarkers = DefaultMarkerWait, true
	return h, h.end(h.begin(TV2), TV2, true).ok()
}

func TestDelayedAdditionsShareTheWriteThatCompletesThePreviousTransaction(t *testing.T) {
	h, p := awaitingMarkers(t)
	stale := h.add(p.plus(-1), TV2, Partition{"late", 0}).waits()
	first, second := h.add(p, TV2, orders).waits(), h.add(p, TV2, payments).waits()
	writes := len(h.log)
	h.holdMarkers = false
	h.drain()
	stale.fails(kerr.ProducerFenced)
	first.ok()
	second.ok()
	equal(t, len(h.log), writes+1)
	h.wantMarker(p, true, TV2, orders)

	h.failover()
	h.wantMarker(h.end(p, TV2, true).ok(), true, TV2, orders, payments)
}

func TestStuckMarkersDelayOnlyTheFirstAdditions(t *testing.T) {
	h, p := awaitingMarkers(t)
	addition := h.add(p, TV2, orders)
	h.advance(DefaultMarkerWait - time.Millisecond)
	addition.waits()
	equal(t, h.shard.NextDeadline(), h.now.Monotonic.Add(time.Millisecond))
	h.advance(time.Millisecond)
	addition.fails(kerr.ConcurrentTransactions)
	h.add(p, TV2, orders).fails(kerr.ConcurrentTransactions)
}

func TestDelayedAdditionFailsWithItsShard(t *testing.T) {
	h, p := awaitingMarkers(t)
	addition := h.add(p, TV2, orders).waits()
	h.holdMarkers = false
	h.failover()
	addition.fails(kerr.NotCoordinator)
	h.wantState(kmsg.TransactionStateCompleteCommit)
}

func TestDelayedAdditionsAreLimited(t *testing.T) {
	h, p := awaitingMarkers(t)
	for range maxDelayed {
		h.add(p, TV2, orders).waits()
	}
	h.add(p, TV2, orders).fails(kerr.ConcurrentTransactions)
}

func TestAdditionsWaitForTwiceTheUsualTimeOfMarkers(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		markers []time.Duration
		want    time.Duration
	}{
		"near brokers":      {[]time.Duration{ms, ms}, DefaultMarkerWait},
		"distant brokers":   {[]time.Duration{210 * ms, 250 * ms}, 420 * ms},
		"one stuck marker":  {[]time.Duration{ms, 4 * time.Second}, DefaultMarkerWait},
		"an outage":         {[]time.Duration{4 * time.Second, 4 * time.Second}, DefaultMarkerWait},
		"very distant":      {[]time.Duration{400 * ms, 400 * ms}, maxMarkerWait},
		"the end of outage": {[]time.Duration{4 * time.Second, 4 * time.Second, ms}, DefaultMarkerWait},
	} {
		t.Run(name, func(t *testing.T) {
			h, p := awaitingMarkers(t)
			for _, took := range c.markers {
				h.advance(took)
				h.holdMarkers = false
				h.drain()
				h.add(p, TV2, orders).ok()
				h.holdMarkers = true
				p = h.end(p, TV2, true).ok()
			}
			addition := h.add(p, TV2, orders)
			h.advance(c.want - ms)
			addition.waits()
			h.advance(ms)
			addition.fails(kerr.ConcurrentTransactions)
		})
	}
}

func TestMarkersOfALoadedTransactionDoNotRaiseTheWait(t *testing.T) {
	h, _ := awaitingMarkers(t)
	h.advance(200 * time.Millisecond)
	h.failover()
	h.shard.cfg.MarkerWait, h.shard.markerTimes[1] = DefaultMarkerWait, 200*time.Millisecond
	h.holdMarkers = false
	h.drain()
	equal(t, len(h.written), 1)
	equal(t, h.shard.markerWait(), DefaultMarkerWait)
}
