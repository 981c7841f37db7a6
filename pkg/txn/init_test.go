package txn

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

func TestInitRejectsInvalidRequests(t *testing.T) {
	h := newHarness(t)
	h.initAs(InitRequest{}).fails(kerr.InvalidRequest)
	h.initAs(InitRequest{ID: strings.Repeat("x", MaxIDBytes+1)}).fails(kerr.InvalidRequest)
	h.initAs(InitRequest{ID: testID, TimeoutMillis: -1}).fails(kerr.InvalidTransactionTimeout)
	flink := InitRequest{ID: testID, TimeoutMillis: int32(time.Hour.Milliseconds())}
	h.initAs(flink).fails(kerr.InvalidTransactionTimeout)
	equal(t, len(h.log), 0)

	h.settings.MaxTimeout = time.Hour
	h.shard.Configure(h.settings)
	equal(t, h.initAs(flink).ok().Epoch, 0)
}

func TestATakeoverAbortsTheTransactionAndFencesItsProducer(t *testing.T) {
	for _, level := range []Version{TV0, TV2} {
		h := newHarness(t)
		h.settings.Level = level
		h.failover()
		zombie := h.begin(level)
		h.init(NoProducer).fails(kerr.ConcurrentTransactions)
		h.wantMarker(zombie.plus(1), abort, level, orders)
		wantFenced := func() {
			t.Helper()
			h.failover()
			h.end(zombie, level, abort).fails(kerr.ProducerFenced)
			h.end(zombie, level, commit).fails(kerr.ProducerFenced)
			h.add(zombie, level, orders).fails(kerr.ProducerFenced)
			h.init(zombie).fails(kerr.ProducerFenced)
		}
		wantFenced()
		equal(t, h.begin(level), zombie.plus(2))
		wantFenced()
		h.wantState(ongoing)
	}
}

func TestARetryOfInitGetsTheSameIdentityAfterAFailover(t *testing.T) {
	for _, epoch := range []int16{3, markerOnlyEpoch - 1} {
		h, p := newHarness(t), Producer{ID: 700, Epoch: epoch}
		h.seed(empty, p, TV0)
		next := h.init(p).ok()
		if p.exhausted() {
			equal(t, next, Producer{ID: h.lastProducerID})
		} else {
			equal(t, next, p.plus(1))
		}
		h.failover()
		equal(t, h.init(p).ok(), next)
		h.init(NoProducer).ok()
		h.init(p).fails(kerr.ProducerFenced)
		h.init(next).fails(kerr.ProducerFenced)
	}
}

func TestADelayedInitDoesNotEraseACommit(t *testing.T) {
	h := newHarness(t)
	first := h.init(NoProducer).ok()
	p := h.init(first).ok()
	h.add(p, TV0, orders).ok()
	h.end(p, TV0, commit).ok()
	h.init(first).fails(kerr.ProducerFenced)
	h.end(p, TV0, commit).ok()
}

// KAFKA-9666
func TestRetriesDuringAnOutageDoNotUseUpEpochs(t *testing.T) {
	h := newHarness(t)
	p := h.init(NoProducer).ok()
	h.stalled = true
	for range 100 {
		h.init(NoProducer)
		h.advance(journal.CommitTimeout / 10)
	}
	h.initAs(InitRequest{ID: "other"}).fails(kerr.CoordinatorNotAvailable)
	h.stalled = false
	h.drain()
	equal(t, h.init(NoProducer).ok(), p.plus(2))
}
