package txn

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const commit, abort = true, false

func TestOnlyTV2RaisesTheEpochWhenATransactionEnds(t *testing.T) {
	for version, raised := range map[Version]int16{TV0: 0, TV2: 1} {
		h := newHarness(t)
		p := h.init(NoProducer).ok()
		for _, outcome := range []bool{commit, abort} {
			h.add(p, version, payments, payments).ok()
			h.add(p, version, orders, payments).ok()
			equal(t, h.end(p, version, outcome).ok(), p.plus(raised))
			p = p.plus(raised)
			h.wantMarker(p, outcome, version, orders, payments)
		}
		if want := []EventKind{Committed, Aborted}; !slices.Equal(h.events, want) {
			t.Errorf("events %v, want %v", h.events, want)
		}
	}
}

// The expected results are Kafka's, and the states are loaded from records as Kafka writes them.
func TestEndWithoutAnOpenTransaction(t *testing.T) {
	stored, invalid, fenced := Producer{ID: 7, Epoch: 5}, kerr.InvalidTxnState, kerr.ProducerFenced
	for _, c := range []struct {
		version Version
		state   kmsg.TransactionState
		// The results of aborting with epochs 4 and 5, and of committing with them.
		want [4]*kerr.Error
	}{
		{TV0, empty, [4]*kerr.Error{fenced, invalid, fenced, invalid}},
		{TV0, completeAbort, [4]*kerr.Error{fenced, nil, fenced, invalid}},
		{TV0, completeCommit, [4]*kerr.Error{fenced, invalid, fenced, nil}},
		{TV2, empty, [4]*kerr.Error{fenced, nil, fenced, invalid}},
		{TV2, completeAbort, [4]*kerr.Error{nil, nil, invalid, invalid}},
		{TV2, completeCommit, [4]*kerr.Error{invalid, nil, nil, invalid}},
	} {
		for i, want := range c.want {
			sender, outcome := Producer{ID: 7, Epoch: int16(4 + i%2)}, i >= 2
			t.Run(fmt.Sprintf("TV%d %s epoch %d commit %t", c.version, c.state, sender.Epoch, outcome), func(t *testing.T) {
				h := newHarness(t)
				h.seed(c.state, stored, c.version)
				h.end(Producer{ID: 8, Epoch: sender.Epoch}, c.version, outcome).fails(kerr.InvalidProducerIDMapping)
				result := h.end(sender, c.version, outcome)
				if result.fails(want); want == nil && c.version == TV2 {
					equal(t, result.ok(), sender.plus(1))
				}
				equal(t, len(h.written), 0)
			})
		}
	}
}

// KAFKA-17754
func TestADelayedTV2EndDoesNotAffectTheNextTransaction(t *testing.T) {
	for _, outcome := range []bool{commit, abort} {
		h := newHarness(t)
		first := h.begin(TV2)
		h.add(h.end(first, TV2, outcome).ok(), TV2, orders).ok()
		h.end(first, TV2, outcome).fails(kerr.ProducerFenced)
		h.wantState(ongoing)
	}
}

// KAFKA-14561, KAFKA-15449
func TestAWriteAfterTheAbortIsNotVerified(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV0)
	if missing := h.verify(p, payments, orders).ok(); !slices.Equal(missing, []Partition{payments}) {
		t.Errorf("missing %v, want only %v", missing, payments)
	}
	h.end(p, TV0, abort).ok()
	equal(t, len(h.verify(p, orders).ok()), 1)

	p = h.begin(TV2)
	h.end(p, TV2, abort).ok()
	h.add(p, TV2, orders).fails(kerr.ProducerFenced)
}

func TestNothingIsDisclosedBeforeTheDecisionIsCommitted(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV2)
	h.stalled = true
	ended, added, described := h.end(p, TV2, commit).waits(), h.add(p, TV2, payments).waits(), h.describe(testID).waits()
	equal(t, len(h.held)+len(h.written), 0)
	h.stalled = false
	h.failover()
	ended.fails(kerr.NotCoordinator)
	added.fails(kerr.NotCoordinator)
	described.fails(kerr.NotCoordinator)
	h.wantState(ongoing)
}

func TestMarkersFollowADecisionWhoseResponseTimedOut(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV2)
	h.stalled = true
	ended := h.end(p, TV2, commit)
	h.advance(2 * testTimeout)
	ended.fails(kerr.CoordinatorNotAvailable)
	h.stalled = false
	h.drain()
	h.wantMarker(p.plus(1), commit, TV2, orders)
}

// KAFKA-19999, KAFKA-18137, Redpanda 3616
func TestANewCoordinatorFinishesACommit(t *testing.T) {
	for _, version := range []Version{TV0, TV2} {
		h := newHarness(t)
		p := h.begin(version)
		h.holdMarkers = true
		next := h.end(p, version, commit).ok()
		stale := h.held[0]
		h.failover()
		h.shard.MarkerWritten(h.now, stale)
		h.advance(2 * testTimeout)
		h.end(p, version, commit).fails(kerr.ConcurrentTransactions)
		h.init(NoProducer).fails(kerr.ConcurrentTransactions)

		h.holdMarkers = false
		h.drain()
		h.wantMarker(next, commit, version, orders)
		h.failover()
		equal(t, h.end(p, version, commit).ok(), next)
		equal(t, len(h.written), 0)
	}
}

func TestARepeatedAcknowledgementDoesNotCompleteTheNextTransaction(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV0)
	h.end(p, TV0, commit).ok()
	h.holdMarkers = true
	h.add(p, TV0, orders).ok()
	h.end(p, TV0, commit).ok()
	h.shard.MarkerWritten(h.now, h.written[0])
	h.wantState(prepareCommit)
}

func TestTheOldProtocolCanCommitATV2TransactionRepeatedly(t *testing.T) {
	for _, first := range []Version{TV0, TV2} {
		h := newHarness(t)
		p := h.begin(TV2)
		h.wantMarker(h.end(p, first, commit).ok(), commit, first, orders)
		h.failover()
		h.end(p, TV0, commit).ok()
	}
}

// KAFKA-18464, FLINK-40689
func TestTheLastEpochEndsWithANewProducerID(t *testing.T) {
	h, last := newHarness(t), Producer{ID: 700, Epoch: markerOnlyEpoch - 1}
	h.seed(ongoing, last, TV2, orders)
	h.noProducerIDs = true
	h.end(last, TV2, commit).fails(kerr.CoordinatorLoadInProgress)
	h.noProducerIDs, h.holdMarkers = false, true
	next := h.end(last, TV2, commit).ok()
	equal(t, next, Producer{ID: h.lastProducerID})
	h.add(next, TV2, orders).fails(kerr.ConcurrentTransactions)

	h.holdMarkers = false
	h.failover()
	h.wantMarker(last.plus(1), commit, TV2, orders)
	h.failover()
	equal(t, h.end(last, TV2, commit).ok(), next)
	h.end(last, TV0, commit).ok()
	h.add(next, TV2, orders).ok()
}

// KAFKA-18227
func TestRaisingTheLevelLetsOpenTransactionsFinish(t *testing.T) {
	h := newHarness(t)
	h.settings.Level = TV0
	h.failover()
	p := h.begin(TV0)
	h.settings.Level = TV2
	h.shard.Configure(h.settings)
	h.end(p, TV0, commit).ok()
	h.wantMarker(p, commit, TV0, orders)
	h.add(p, TV2, orders).ok()
	h.wantMarker(h.end(p, TV2, commit).ok(), commit, TV2, orders)
}

func TestATransactionThatKafkaBeganInTheMarkerOnlyEpochCanEnd(t *testing.T) {
	h, p := newHarness(t), Producer{ID: 700, Epoch: markerOnlyEpoch}
	h.seed(ongoing, p, TV2, orders)
	h.end(p, TV2, commit).fails(kerr.ProducerFenced)
	h.end(p, TV0, commit).ok()
	h.wantMarker(p, commit, TV0, orders)

	h.seed(ongoing, p, TV2, orders)
	h.advance(testTimeout)
	h.wantMarker(p, abort, TV0, orders)
	equal(t, h.init(p).ok(), Producer{ID: 1})
}

// A deposed shard commits nothing, so its state must not decide the response to a producer that has moved on with the successor.
func TestResponsesThatChangeNothingWaitForAWrite(t *testing.T) {
	h := newHarness(t)
	p := h.begin(TV0)
	h.stalled = true
	added, fenced := h.add(p, TV0, orders).waits(), h.end(p.plus(1), TV0, true).waits()
	missing, recovered := h.verify(p, payments).waits(), h.init(p.plus(1)).waits()
	equal(t, len(h.verify(p, orders).ok()), 0)
	h.failover()
	added.fails(kerr.NotCoordinator)
	fenced.fails(kerr.NotCoordinator)
	missing.fails(kerr.NotCoordinator)
	recovered.fails(kerr.NotCoordinator)

	h.stalled = false
	h.end(p, TV0, true).ok()
	h.stalled = true
	repeated, aborted := h.end(p, TV0, true).waits(), h.end(p, TV0, false).waits()
	h.stalled = false
	h.drain()
	repeated.ok()
	aborted.fails(kerr.InvalidTxnState)

	h.failover()
	equal(t, len(h.shard.entries), 1)
	h.wantState(completeCommit)
}
