package mirror

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func (h *harness) wantLag(offsets, millis int64) {
	h.t.Helper()
	if p := h.progress(); p.LagOffsets() != offsets || p.LagMillis != millis {
		h.t.Fatalf("the lag is %d offsets and %d ms, want %d and %d", p.LagOffsets(), p.LagMillis, offsets, millis)
	}
}

func TestLagIsTheTimeSinceAllRecordsWereCommittedHere(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 10, "a")), logOf())
	h.wantLag(0, -1)
	h.pass(time.Hour).run().wantLag(0, 0) // The age of the records does not count.

	h.local.stalledAt = new(ident.Offset(10))
	h.source.write(batches(10, 30, "a"))
	h.pass(2*time.Second).run().wantLag(20, 2000)
	h.local.stalledAt = nil
	h.pass(time.Second).wantLag(0, 1000)

	h.copier.OnError(h.now, nodeapi.Problemf(nodeapi.MirrorUnreachable, "down"))
	h.pass(time.Minute).wantLag(0, 61_000)
	h.enter(mirrorlink.Closing).wantLag(0, 61_000)
}

func TestNewLeaderEstimatesTheLagFromItsLastRecord(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 50, "a")), logOf(batches(0, 20, "a"))).pass(time.Minute)
	h.wantLag(0, 60_000) // even if the source never responds
	h.step()             // Bounds
	h.step()             // Compare
	h.wantLag(30, 60_000)
}

func TestLongBacklogNeverUnderstatesTheLag(t *testing.T) {
	const seconds = 5 * maxMarks
	h := newHarness(t, mirrorlink.Copying, logOf(), logOf()).run()
	for second := range ident.Offset(seconds) { // The source gains 1 offset per second, and the fetches are empty.
		h.pass(time.Second).copier.OnFetch(h.now, h.now, Fetched{HighWatermark: second + 1})
	}
	for copied := range ident.Offset(seconds) {
		if lag := h.progress().LagMillis; lag < int64(seconds-copied)*1000 || lag > seconds*1000 {
			t.Fatalf("the lag is %d ms after %d of %d offsets", lag, copied, seconds)
		}
		h.local.write(records(copied, copied+1, "a"))
	}
	h.wantLag(0, 0)
}

func TestSettledTimeCountsOnlyWhileTheSourceIsSeenIdle(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*harness)
		want  time.Duration
	}{
		"idle":             {func(*harness) {}, 14 * time.Second},
		"record":           {func(h *harness) { h.source.write(records(10, 11, "a")) }, 3 * time.Second},
		"election":         {func(h *harness) { h.copier.OnError(h.now, nil) }, 3 * time.Second},
		"promotion begins": {func(h *harness) { h.enter(mirrorlink.Finishing) }, 3 * time.Second},
		"open transaction": {func(h *harness) { h.source.write(transactional(10, 1)) }, 0},
		"not replicated":   {func(h *harness) { h.local.stalledAt = new(ident.Offset(5)) }, 0},
	} {
		h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 10, "a")), logOf()).run()
		c.event(h.pass(10 * time.Second).run())
		h.pass(time.Second).run().pass(3 * time.Second).run()
		h.pass(time.Minute) // Time without a response does not count.
		if got := h.progress().SettledMillis; got != c.want.Milliseconds() {
			t.Errorf("%s: settled for %d ms, want %s", name, got, c.want)
		}
	}
}

func TestGapAfterDeleteRetentionWarnsOfMissingTombstones(t *testing.T) {
	for name, c := range map[string]struct {
		downtime time.Duration
		fetched  []byte
		want     bool
	}{
		"late, batch removed":  {2 * time.Hour, records(15, 20, "a"), true},
		"late, record removed": {2 * time.Hour, keeping(t, records(10, 20, "a"), 19), true},
		"late, no gap":         {2 * time.Hour, records(10, 20, "a"), false},
		"in time":              {time.Hour, records(15, 20, "a"), false},
	} {
		h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 10, "a")), logOf()).run()
		h.local.state.Compacted, h.local.state.DeleteRetentionMs = true, time.Hour.Milliseconds()
		h.source.write(c.fetched)
		if h.pass(c.downtime); c.want {
			h.recordGap(mirrorlink.MissedTombstones)
		}
		if h.run().wantCaughtUp(); h.progress().Gaps != 0 {
			t.Errorf("%s: a gap is left to record", name)
		}
	}
}

func TestEmptiedCopyIsNotCompleteAtAnyTime(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 10, "a")), logOf()).run()
	h.source = logOf(batches(0, 30, "b"))
	h.pass(time.Minute).enter(mirrorlink.Discarding).run().wantLog(0, 0, nil)
	h.enter(mirrorlink.Closing).wantLag(30, -1)
}

func TestResyncDoesNotHideTheLagOfAPartitionThatKeepsItsRecords(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 10, "a")), logOf()).run()
	h.local.state.Compacted, h.local.state.DeleteRetentionMs = true, time.Hour.Milliseconds()
	h.pass(50 * time.Minute)
	h.copier = New(mirrorlink.Link{State: mirrorlink.Seeding, SeededAtMs: h.now.WallMillis}, h.local, h.copier)
	h.source.write(records(15, 20, "a"))
	h.pass(20 * time.Minute).recordGap(mirrorlink.MissedTombstones)
}

func TestRecordsThatTheSourceLostBeforeTheyWereCopiedAreNotAwaited(t *testing.T) {
	h := newHarness(t, mirrorlink.Seeding, logOf(batches(0, 10, "a")), logOf())
	h.step() // Bounds
	h.copier.OnFetch(h.now, h.now, Fetched{HighWatermark: 20})
	h.copier.OnError(h.now, nil) // an unclean election
	h.pass(time.Minute).run().wantCaughtUp()
	h.wantLag(0, 0)
}
