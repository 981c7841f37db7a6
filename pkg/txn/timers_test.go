package txn

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// KAFKA-19690
func TestATimedOutProducerCanRecoverOnlyAtLevelTV2(t *testing.T) {
	for level, want := range map[Version]*kerr.Error{TV0: kerr.ProducerFenced, TV2: nil} {
		h := newHarness(t)
		h.settings.Level = level
		h.failover()
		p := h.begin(level)
		h.advance(testTimeout - time.Millisecond)
		h.add(p, level, payments).ok()
		h.advance(time.Millisecond)
		h.wantMarker(p.plus(1), abort, level, orders, payments)
		equal(t, h.events[0], TimedOut)
		h.verify(p, orders).fails(kerr.ProducerFenced)
		h.end(p, TV0, commit).fails(kerr.ProducerFenced)
		h.init(p).fails(want)
	}
}

func TestAProducerThatTimesOutInItsLastEpochGetsANewID(t *testing.T) {
	last := Producer{ID: 700, Epoch: markerOnlyEpoch - 1}
	for _, resume := range []func(*harness) *call[Producer]{
		func(h *harness) *call[Producer] { return h.init(last) },
		func(h *harness) *call[Producer] { return h.end(last, TV2, abort) },
	} {
		h := newHarness(t)
		h.seed(ongoing, last, TV2, orders)
		h.advance(testTimeout)
		h.wantMarker(last.plus(1), abort, TV2, orders)
		h.add(last.plus(1), TV2, orders).fails(kerr.ProducerFenced)
		next := resume(h).ok()
		equal(t, next, Producer{ID: h.lastProducerID})
		equal(t, resume(h).ok(), next)
	}
}

// KAFKA-8803
func TestATransactionTimesOutWhateverTheWallClockDoes(t *testing.T) {
	for _, c := range []struct {
		step     time.Duration
		failover bool
		left     time.Duration
	}{
		{-time.Hour, false, testTimeout / 2},
		{time.Hour, false, testTimeout / 2},
		{0, true, testTimeout / 2},
		{-time.Hour, true, testTimeout},
	} {
		h := newHarness(t)
		h.begin(TV2)
		h.advance(testTimeout / 2)
		if h.now.WallMillis += c.step.Milliseconds(); c.failover {
			h.failover()
		}
		h.advance(c.left - time.Millisecond)
		h.wantState(ongoing)
		h.advance(time.Millisecond)
		h.wantState(completeAbort)
	}
}

// KAFKA-13099
func TestManyIDsExpireInSmallBatches(t *testing.T) {
	const ids, maxBatchBytes = 2*maxTombstones + 1, 1 << 20
	h := newHarness(t)
	for i := range ids {
		h.initAs(InitRequest{ID: fmt.Sprintf("%0100d", i)}).ok()
	}
	p := h.begin(TV2)
	h.holdMarkers = true
	h.end(p, TV2, commit).ok()
	h.onCommit = func(records []byte) {
		if len(records) > maxBatchBytes {
			t.Errorf("a batch has %d bytes", len(records))
		}
	}
	h.now.WallMillis += h.settings.IDExpiration.Milliseconds() - expiryInterval.Milliseconds()
	h.advance(expiryInterval - time.Millisecond)
	equal(t, len(h.shard.entries), ids+1)
	h.advance(time.Millisecond + time.Second)
	equal(t, len(h.shard.entries), ids+1-maxTombstones)
	h.initAs(InitRequest{ID: fmt.Sprintf("%0100d", ids-1)}).ok()
	h.advance(2 * time.Second)
	h.failover()
	equal(t, len(h.shard.entries), 2)
	h.wantState(prepareCommit)
}

func TestIDsExpireOnlyByTimeThatHasCertainlyPassed(t *testing.T) {
	h := newHarness(t)
	h.init(NoProducer).ok()
	h.now.UncertainMillis = h.settings.IDExpiration.Milliseconds()
	h.now.WallMillis += h.now.UncertainMillis
	h.advance(2 * expiryInterval)
	equal(t, len(h.shard.entries), 1)
	h.now.UncertainMillis = 0
	h.advance(2 * expiryInterval)
	equal(t, len(h.shard.entries), 0)
}

func TestAnExpiredIDStartsAgainWithANewProducerID(t *testing.T) {
	h := newHarness(t)
	old := h.init(NoProducer).ok()
	h.now.WallMillis += h.settings.IDExpiration.Milliseconds()
	h.stalled = true
	h.advance(time.Second)
	added := h.add(old, TV0, orders).waits()
	h.stalled = false
	h.drain()
	added.fails(kerr.InvalidProducerIDMapping)
	h.describe(testID).fails(kerr.TransactionalIDNotFound)
	equal(t, h.init(old).ok(), Producer{ID: old.ID + 1})
}
