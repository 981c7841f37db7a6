package mirror

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestCopyKeepsOffsetsGapsAndTransactions(t *testing.T) {
	for _, fetchBytes := range []int{1, 200, 1 << 20} {
		source := logOf(
			keeping(t, records(5, 10, "a"), 6, 8), keeping(t, records(20, 30, "a")), records(40, 45, "a"),
			transactional(45, 1), transactional(46, 2), marker(47, 1, true), marker(48, 2, false),
		)
		h := newHarness(t, mirrorlink.Seeding, source, logOf())
		h.fetchBytes = fetchBytes
		h.wantDone(false)
		h.run().wantCaughtUp()
	}
}

func TestFillersSpanAGapInPiecesThatFitASegment(t *testing.T) {
	const far = 1 << 33
	h := newHarness(t, mirrorlink.Copying, logOf(records(5, 10, "a"), records(far, far+1, "a")), logOf()).run()
	h.wantCaughtUp()
	var next ident.Offset
	for header := range headers(h.local.data) {
		if header.BaseOffset != next || header.LastOffsetDelta >= maxFillerOffsets {
			t.Fatalf("%+v follows the offset %d", header, next)
		}
		next = header.NextOffset()
	}
	h.enter(mirrorlink.Checking).run().wantCaughtUp()

	h.source.write(records(1<<40, 1<<40+1, "a"))
	h.enter(mirrorlink.Copying).run().wantProblem(nodeapi.MirrorInvalid, "offsets away")
}

func TestCopyFollowsTheSourcesLogStart(t *testing.T) {
	// After DeleteRecords, a log can start inside a batch.
	h := newHarness(t, mirrorlink.Seeding, logOf(batches(0, 50, "a")).startingAt(15), logOf()).run()
	h.wantCaughtUp()
	h.source.DeleteBelow(30)
	h.run().wantCaughtUp()
}

func TestCopyingStopsWhenOvertakenByRetention(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 20, "a")), logOf()).run()
	h.source.write(batches(20, 80, "a"))
	h.source.DeleteBelow(50)
	h.run().wantProblem(nodeapi.MirrorOvertaken, "from 20 to 49")
	h.wantLog(0, 20, batches(0, 20, "a"))

	h.enter(mirrorlink.Discarding).run().wantDone(true)
	h.enter(mirrorlink.Seeding).run().wantCaughtUp()
}

func TestSeedingSkipsAndReportsWhatRetentionDeletesFirst(t *testing.T) {
	h := newHarness(t, mirrorlink.Seeding, logOf(batches(0, 80, "a")).startingAt(50), logOf(batches(0, 20, "a")))
	h.recordGap(mirrorlink.SkippedRecords).run().wantCaughtUp()
}

func TestEmptyCopyReportsWhatRetentionDeletesFirst(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(), logOf()).run()
	h.source.write(batches(0, 80, "a"))
	h.source.DeleteBelow(50)
	h.recordGap(mirrorlink.SkippedRecords).run().wantCaughtUp()
}

func TestCopyingStopsWhenTheSourceIsTruncated(t *testing.T) {
	for name, c := range map[string]struct {
		source *fakeLog
		lost   string
	}{
		"shorter":           {logOf(batches(0, 30, "a")), "from 30 to 49"},
		"empty":             {logOf(), "from 0 to 49"},
		"replaced":          {logOf(batches(0, 30, "a"), batches(30, 50, "b")), "from 30 to 49"},
		"replaced and more": {logOf(batches(0, 30, "a"), batches(30, 90, "b")), "from 30 to 49"},
		"other boundaries":  {logOf(batches(0, 30, "a"), records(30, 35, "b"), batches(35, 90, "b")), "from 30 to 49"},
		"all replaced":      {logOf(batches(0, 90, "b")), "from 0 to 49"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 50, "a")), logOf()).run()
			h.source = c.source
			h.copier.OnError(h.now, nil) // The source has another leader.
			h.run().wantProblem(nodeapi.MirrorTruncated, c.lost)
			h.pass(recheckDelay).run().wantProblem(nodeapi.MirrorTruncated, c.lost)
			h.enter(mirrorlink.Copying).run().wantProblem(nodeapi.MirrorTruncated, c.lost)
			h.wantLog(0, 50, batches(0, 50, "a"))

			h.enter(mirrorlink.Discarding).run().wantDone(true)
			h.enter(mirrorlink.Seeding).run().wantCaughtUp()
		})
	}
}

func TestTruncationIsFoundAlthoughTheSourceHasDeletedAllThatWasCopied(t *testing.T) {
	source := logOf(batches(0, 30, "a"), records(30, 55, "b")).startingAt(50)
	h := newHarness(t, mirrorlink.Copying, source, logOf(batches(0, 50, "a"))).run()
	h.wantProblem(nodeapi.MirrorTruncated, "before 50")
	h.enter(mirrorlink.Discarding).run().wantDone(true)
	h.enter(mirrorlink.Seeding).run().wantCaughtUp()
}

func TestCopyingResumesWhenTheSourceHasTheRecordsAgain(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 30, "a")), logOf(batches(0, 50, "a"))).run()
	h.wantProblem(nodeapi.MirrorTruncated, "")
	h.source.write(batches(30, 70, "a"))
	h.pass(recheckDelay).run().wantCaughtUp()
}

func TestCompactionOfTheSourceIsNoTruncation(t *testing.T) {
	for name, tail := range map[string][]byte{"removed": nil, "emptied": keeping(t, records(10, 20, "a")), "thinned": keeping(t, records(10, 20, "a"), 12)} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, mirrorlink.Copying, logOf(records(0, 10, "a"), tail, records(20, 30, "a")), logOf(batches(0, 20, "a"))).run()
			h.wantDone(true)
			h.wantLog(0, 30, batches(0, 30, "a"))
		})
	}
}

func TestCompactionOfTheSourceDoesNotHideATruncationThatWasFound(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 20, "a"), records(20, 30, "b")), logOf(batches(0, 30, "a"))).run()
	h.wantProblem(nodeapi.MirrorTruncated, "from 20 to 29")
	h.source = logOf(batches(0, 20, "a"), records(30, 40, "b"))
	h.pass(recheckDelay).run().wantProblem(nodeapi.MirrorTruncated, "from 20 to 29")
	h.copier = New(mirrorlink.Link{State: mirrorlink.Copying, Truncated: true}, h.local, nil)
	h.run().wantProblem(nodeapi.MirrorTruncated, "from 20 to 29")
}

func TestEmptyLogIsTakenOverAtTheSourcesStart(t *testing.T) {
	for _, end := range []ident.Offset{10, 30, 90} {
		h := newHarness(t, mirrorlink.Checking, logOf(batches(0, 50, "a")).startingAt(20), logOf(batches(0, end, "b")).startingAt(end)).run()
		if h.wantDone(true); !h.progress().Empty {
			t.Errorf("the log that ended at %d is not reported as empty", end)
		}
		h.enter(mirrorlink.Seeding).run().wantCaughtUp()
	}
}

func TestCheckingChangesNothingAndDiscardingKeepsTheCommonPrefix(t *testing.T) {
	// The producer has retried its last batch in the other cluster, and got the same offset.
	retried := batch.NewBuilder(40, 0, startMs).Producer(1, 0, 7).Append(nil, nil).Build()
	sameProducer := batch.NewBuilder(40, 0, startMs).Producer(1, 0, 7).Append(nil, []byte("other")).Build()
	for name, c := range map[string]struct {
		source, local []byte
		agreed        ident.Offset
	}{
		"empty":                   {batches(0, 60, "a"), nil, 0},
		"prefix":                  {batches(0, 60, "a"), batches(0, 30, "a"), 30},
		"unreplicated tail":       {batches(0, 30, "a"), batches(0, 50, "a"), 30},
		"diverged tail":           {slices.Concat(batches(0, 30, "a"), batches(30, 60, "b")), batches(0, 50, "a"), 30},
		"same last batch":         {slices.Concat(batches(0, 30, "a"), records(30, 40, "b"), retried), slices.Concat(batches(0, 40, "a"), retried), 30},
		"same producer id":        {slices.Concat(batches(0, 40, "a"), sameProducer), slices.Concat(batches(0, 40, "a"), retried), 40},
		"aborted by force":        {slices.Concat(transactional(0, 1), marker(1, 1, false)), slices.Concat(transactional(0, 1), marker(1, 1, true)), 1},
		"compacted in the source": {slices.Concat(batches(0, 30, "a"), batches(60, 70, "b")), batches(0, 50, "a"), 30},
		"unrelated":               {batches(0, 60, "b"), batches(0, 50, "a"), 0},
		"long diverged tail":      {slices.Concat(batches(0, 33_330, "a"), batches(33_330, 90_000, "b")), batches(0, 80_000, "a"), 33_330},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, mirrorlink.Checking, logOf(c.source), logOf(c.local))
			end, common := h.local.state.End, c.local[:h.local.position(c.agreed)]
			h.wantDone(false)
			if h.run(); c.agreed == end {
				h.wantDone(true)
			} else {
				h.wantProblem(nodeapi.MirrorDiverged, fmt.Sprintf("from %d to %d", c.agreed, end-1))
			}
			if h.wantLog(0, end, c.local); h.requests > 20 {
				t.Errorf("the comparison took %d requests", h.requests)
			}
			h.enter(mirrorlink.Discarding).run().wantDone(true)
			h.wantLog(0, c.agreed, common)
			h.enter(mirrorlink.Seeding).run().wantCaughtUp()
		})
	}
}

func TestDiscardingEmptiesACompactedLogWhosePrefixMayBeIncomplete(t *testing.T) {
	for name, c := range map[string]struct {
		compactedBelow, kept ident.Offset
		downtime             time.Duration
	}{
		"compacted within the prefix":    {compactedBelow: 30, kept: 30},
		"compacted in favour of a tail":  {compactedBelow: 40},
		"tombstones could have expired":  {downtime: time.Hour + time.Second},
		"tombstones cannot have expired": {downtime: time.Hour, kept: 30},
	} {
		t.Run(name, func(t *testing.T) {
			local := logOf(batches(0, 50, "a"))
			local.state.Compacted, local.state.DeleteRetentionMs, local.state.CompactedBelow = true, time.Hour.Milliseconds(), c.compactedBelow
			h := newHarness(t, mirrorlink.Discarding, logOf(batches(0, 30, "a"), batches(30, 60, "b")), local).pass(c.downtime).run()
			h.wantDone(true)
			h.wantLog(0, c.kept, batches(0, c.kept, "a"))
		})
	}
}

func TestRecentRecordsOfADivergedTailDoNotHideExpiredTombstones(t *testing.T) {
	const downtime = 2 * time.Hour
	local := logOf(batches(0, 30, "a"), batch.NewBuilder(30, 0, startMs+downtime.Milliseconds()).Append(nil, nil).Build())
	local.state.Compacted, local.state.DeleteRetentionMs = true, time.Hour.Milliseconds()
	h := newHarness(t, mirrorlink.Checking, logOf(batches(0, 30, "a"), batches(50, 60, "b")), local).pass(downtime)
	h.wantDone(false) // The operator polls before the first comparison.
	h.run().wantProblem(nodeapi.MirrorDiverged, "from 30 to 30")
	h.enter(mirrorlink.Discarding).run().wantLog(0, 0, nil)
}

func TestWaitingForConsentComparesAgainOnlyAfterAnError(t *testing.T) {
	for _, tail := range []string{"a", "b"} {
		h := newHarness(t, mirrorlink.Checking, logOf(batches(0, 30, "a"), batches(30, 60, tail)), logOf(batches(0, 50, "a"))).run()
		want, requests := h.progress(), h.requests
		h.source.write(batches(60, 70, tail))
		if got := h.pass(recheckDelay).run().progress(); h.requests != requests+2 || got.Done != want.Done {
			t.Errorf("tail %s: %d steps lead to %+v, want Bounds and Idle", tail, h.requests-requests, got)
		}
		h.source = logOf(batches(0, 20, "a"), batches(20, 70, "c"))
		h.copier.OnError(h.now, nil)
		h.pass(recheckDelay).run().wantProblem(nodeapi.MirrorDiverged, "from 20 to 49")
	}
}

func TestDiscardingAndClosingAreDoneOnlyOnceReplicated(t *testing.T) {
	for _, state := range []mirrorlink.State{mirrorlink.Discarding, mirrorlink.Closing} {
		h := newHarness(t, state, logOf(batches(0, 30, "a")), logOf(batches(0, 50, "a")))
		h.local.stalledAt = new(ident.Offset(10))
		h.run().wantDone(false)
		h.local.stalledAt = nil
		h.wantDone(true)
	}
}

func TestClosingWaitsForTheLogStartsOfTheFollowers(t *testing.T) {
	h := newHarness(t, mirrorlink.Closing, logOf(), logOf(batches(10, 20, "a")))
	h.local.startPending = true
	h.wantDone(false)
	h.local.startPending = false
	h.wantDone(true)
}

func TestClosingAbortsOpenTransactionsWithoutTheSource(t *testing.T) {
	h := newHarness(t, mirrorlink.Closing, logOf(), logOf(transactional(0, 1)))
	if request := h.copier.Next(h.now); request.Kind != Idle {
		t.Errorf("the Copier needs %+v", request)
	}
	h.wantDone(false)
	h.copier.Close(h.now)
	h.copier.Close(h.now)
	h.wantDone(true)
	h.wantLog(0, 2, slices.Concat(transactional(0, 1), marker(1, 1, false)))
}

func TestCopyStopsAtAnInvalidBatchAndKeepsThoseBeforeIt(t *testing.T) {
	withByte := func(at int, value byte) []byte {
		raw := records(10, 20, "a")
		raw[at] = value
		return raw
	}
	const lengthAt, magicAt = 8, 16
	for name, c := range map[string]struct {
		invalid []byte
		text    string
	}{
		"message format 1":       {withByte(magicAt, 1), "offset 10 has the message format of Kafka 0.10"},
		"short message format 0": {withByte(magicAt, 0)[:26], "offset 10 has the message format of Kafka 0.10"},
		"unknown format":         {withByte(magicAt, 3), "at offset 10"},
		"negative length":        {withByte(lengthAt, 0x80), "at offset 10"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, mirrorlink.Copying, logOf(records(0, 10, "a"), c.invalid), logOf()).run()
			h.wantProblem(nodeapi.MirrorInvalid, c.text)
			h.wantLog(0, 10, records(0, 10, "a"))
		})
	}
}

func TestCopyRejectsOverlappingBatchesAndImpossibleBounds(t *testing.T) {
	for _, fetched := range [][]byte{records(0, 10, "a"), records(5, 15, "a"), slices.Concat(records(10, 20, "a"), records(19, 30, "a"))} {
		h := newHarness(t, mirrorlink.Copying, logOf(records(0, 10, "a")), logOf()).run()
		h.copier.OnFetch(h.now, h.now, Fetched{HighWatermark: 30, LastStable: 30, Records: fetched})
		h.wantProblem(nodeapi.MirrorInvalid, "overlaps")
		h.wantLog(0, 10, records(0, 10, "a"))
	}
	for _, bounds := range [][2]ident.Offset{{-1, 5}, {50, 5}} {
		h := newHarness(t, mirrorlink.Discarding, logOf(), logOf(records(0, 10, "a")))
		h.copier.OnBounds(h.now, bounds[0], bounds[1])
		h.wantProblem(nodeapi.MirrorInvalid, "")
		h.wantLog(0, 10, records(0, 10, "a"))
	}
}

func TestOnlyOpenTransactionsCountTowardsTheLimit(t *testing.T) {
	var open, committed []byte
	for i := range ident.Offset(MaxOpenTransactions + 1) {
		open = append(open, transactional(i, int64(i))...)
		committed = append(append(committed, transactional(2*i, int64(i))...), marker(2*i+1, int64(i), true)...)
	}
	h := newHarness(t, mirrorlink.Copying, logOf(committed), logOf())
	h.fetchBytes = len(committed)
	h.run().wantCaughtUp()

	h = newHarness(t, mirrorlink.Copying, logOf(open), logOf())
	h.fetchBytes = len(open)
	if h.run().wantProblem(nodeapi.MirrorInvalid, "open transactions"); h.progress().OpenTransactions != MaxOpenTransactions {
		t.Errorf("%d transactions are open", h.progress().OpenTransactions)
	}
}

func TestTransactionWhoseMarkerTheSourceHasRemovedIsReported(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(transactional(0, 1)), logOf()).run()
	h.wantCaughtUp()
	h.source = logOf(records(2, 10, "a"))
	h.run().wantProblem(nodeapi.MirrorOvertaken, "transaction at offset 0")
	if gaps := h.progress().Gaps; gaps != mirrorlink.StoppedAtMarker {
		t.Errorf("the gaps are %b, so an election would hide the lost marker", gaps)
	}
	h.source.write(transactional(10, 1), marker(11, 1, true)) // That marker would commit the offset 0 too.
	h.pass(recheckDelay).run().wantProblem(nodeapi.MirrorOvertaken, "transaction at offset 0")
	h.enter(mirrorlink.Finishing).run().wantLog(0, 10, slices.Concat(transactional(0, 1), records(2, 10, "a")))
	h.enter(mirrorlink.Discarding).run().wantDone(true)
	h.enter(mirrorlink.Seeding).run().wantCaughtUp()
}

func TestLaterMarkerDoesNotDecideATransactionWhoseOwnMayBeCompacted(t *testing.T) {
	for _, state := range []mirrorlink.State{mirrorlink.Seeding, mirrorlink.Copying} {
		h := newHarness(t, state, logOf(transactional(0, 1)), logOf()).run()
		h.local.state.Compacted, h.local.state.DeleteRetentionMs = true, time.Hour.Milliseconds()
		h.source.write(transactional(2, 1), marker(3, 1, true))
		h.pass(2*time.Hour).run().wantProblem(nodeapi.MirrorOvertaken, "transaction at offset 0")
		h.wantLog(0, 1, transactional(0, 1))
		h.enter(mirrorlink.Discarding).run().wantLog(0, 0, nil)
	}
}

func TestSlowFirstCopyContinuesWhileItsOpenTransactionsAreRecent(t *testing.T) {
	source := logOf(transactional(0, 0))
	for i := range int64(20) { // A transaction is open at every gap.
		source.write(transactional(ident.Offset(4*i+2), i+1), marker(ident.Offset(4*i+4), i, true))
	}
	h := newHarness(t, mirrorlink.Seeding, source, logOf())
	h.local.state.Compacted, h.local.state.DeleteRetentionMs = true, time.Hour.Milliseconds()
	h.fetchBytes, h.copier.link.Gaps = 1, mirrorlink.MissedTombstones
	for h.step() {
		h.pass(5 * time.Minute)
	}
	h.wantCaughtUp()
}

func TestTransactionThatTheSourceNeverMarkedIsAGap(t *testing.T) {
	next := batch.NewBuilder(1, 0, startMs).Producer(1, 1, 0).Transactional().Append(nil, nil).Build()
	for _, local := range []*fakeLog{logOf(), logOf(transactional(0, 1))} {
		h := newHarness(t, mirrorlink.Copying, logOf(transactional(0, 1), next, marker(2, 1, true)), local)
		h.recordGap(mirrorlink.MissedMarker).run().wantCaughtUp()
	}
	batch.SetBaseOffset(next, 2)
	newHarness(t, mirrorlink.Copying, logOf(transactional(0, 1), marker(1, 1, false), next), logOf()).run().wantCaughtUp()
}

func TestTombstonesExpireByTheSourcesConfigs(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(records(0, 10, "a")), logOf()).run()
	h.local.state.Compacted, h.local.state.DeleteRetentionMs = true, 24*time.Hour.Milliseconds()
	h.copier.link.Compaction = mirrorlink.Compaction{Known: true, Enabled: true, DeleteRetentionMs: 1000}
	h.source.write(records(20, 30, "a"))
	h.pass(time.Hour).recordGap(mirrorlink.MissedTombstones).run().wantCaughtUp()
}

func TestCopyThatStartsAfterItsSourceIsReportedUntilItIsComplete(t *testing.T) {
	for name, resolve := range map[string]func(*harness){
		"resync":             func(h *harness) { h.enter(mirrorlink.Discarding).run().enter(mirrorlink.Seeding) },
		"source's retention": func(h *harness) { h.source.DeleteBelow(50) },
	} {
		for _, start := range []ident.Offset{30, 50} {
			source, local := logOf(batches(0, 70, "a")).startingAt(10), logOf(batches(0, 50, "a")).startingAt(start)
			h := newHarness(t, mirrorlink.Copying, source, local).run()
			h.wantLog(start, 70, batches(start, 70, "a"))
			want := nodeapi.OffsetRange{From: 10, To: start}
			if got := h.enter(mirrorlink.Finishing).progress().MissingHead; got == nil || *got != want {
				t.Errorf("the missing offsets are %v, want %v", got, want)
			}
			resolve(h.run())
			h.run().wantCaughtUp()
			if got := h.progress().MissingHead; got != nil {
				t.Errorf("after the %s, the offsets %v are still reported", name, got)
			}
		}
	}
}

func TestFailedAppendIsRetriedAfterADelay(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 30, "a")), logOf())
	h.local.appendErr = errors.New("no space left on device")
	h.run().wantProblem(nodeapi.MirrorLocalError, "no space left")
	h.local.appendErr = nil
	h.run().wantLog(0, 0, nil)
	h.pass(retryDelay).run().wantCaughtUp()
}

func TestCopyStaysAtMost2FetchesAheadOfItsFollowers(t *testing.T) {
	h := newHarness(t, mirrorlink.Copying, logOf(batches(0, 90, "a")), logOf())
	h.fetchBytes, h.local.stalledAt = 1, new(ident.Offset(0))
	h.run().wantLog(0, 20, batches(0, 20, "a"))
	h.local.stalledAt = nil
	h.run().wantCaughtUp()
}

func TestRecopyFillsAHoleWithinTheLog(t *testing.T) {
	h := newHarness(t, mirrorlink.Discarding, logOf(batches(0, 30, "a")), logOf(records(0, 10, "a"), records(20, 30, "a")))
	h.copier.link.Recopy = true
	h.run().wantDone(true)
	h.enter(mirrorlink.Seeding).run().wantCaughtUp()
}
