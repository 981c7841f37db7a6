package log

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/membudget"
)

const firstAbortIndex = "/data/t-0/00000000000000000000.txnindex"

func inTransaction(producer int64, epoch int16, sequence int32, key, value string) *batch.Builder {
	return batch.NewBuilder(0, -1, 1000).Producer(producer, epoch, sequence).Transactional().Append([]byte(key), []byte(value))
}

func outside(key, value string) *batch.Builder {
	return batch.NewBuilder(0, -1, 1000).Append([]byte(key), []byte(value))
}

func mustMark(t tb, l *Log, m batch.Marker) {
	t.Helper()
	if _, err := l.AppendMarker(m, 1, 1000); err != nil {
		t.Fatal(err)
	}
}

// consumeCommitted returns the records that a read_committed consumer gets from an offset on, in reads of maxBytes.
func consumeCommitted(t tb, l *Log, from ident.Offset, maxBytes int) (records []batch.Record) {
	t.Helper()
	for stable := l.LastStableOffset(l.EndOffset()); from < stable; {
		chunk, aborted, err := l.ReadCommitted(from, maxBytes, stable, true)
		if err != nil {
			t.Fatal(err)
		}
		raw, err := chunk.AppendTo(nil)
		if chunk.Release(); err != nil {
			t.Fatal(err)
		}
		if len(raw) == 0 {
			break // compaction has left a gap up to the last stable offset
		}
		records, from = append(records, withoutAborted(t, raw, aborted)...), chunk.Next
	}
	return records
}

// withoutAborted filters one fetch response as Kafka's clients do.
func withoutAborted(t tb, raw []byte, aborted []AbortedTransaction) (records []batch.Record) {
	t.Helper()
	skipping := map[int64]bool{}
	for len(raw) > 0 {
		one, rest, h, err := batch.Next(raw)
		if err != nil {
			t.Fatal(err)
		}
		aborted = slices.DeleteFunc(aborted, func(a AbortedTransaction) bool {
			skipping[a.ProducerID] = skipping[a.ProducerID] || a.First <= h.LastOffset()
			return a.First <= h.LastOffset()
		})
		if raw = rest; h.IsControl() {
			if m, _, _ := batch.ParseMarker(one, h); !m.Commit {
				delete(skipping, h.ProducerID)
			}
		} else if !h.IsTransactional() || !skipping[h.ProducerID] {
			for r, err := range batch.Records(one) {
				if err != nil {
					t.Fatal(err)
				}
				records = append(records, r)
			}
		}
	}
	return records
}

func expectCommitted(t *testing.T, l *Log, want ...string) {
	t.Helper()
	var got []string
	for _, r := range consumeCommitted(t, l, l.StartOffset(), 1<<20) {
		got = append(got, fmt.Sprintf("%s=%s", r.Key, r.Value))
	}
	if !slices.Equal(got, want) {
		t.Fatalf("a read_committed consumer gets %q, want %q", got, want)
	}
}

func TestLastStableOffsetWaitsForTheHighWatermarkToPassTheMarker(t *testing.T) {
	l, _ := newLog(t, Config{})
	put(t, l, outside("a", "0"))
	put(t, l, inTransaction(1, 0, 0, "b", "1"))
	put(t, l, inTransaction(2, 0, 0, "c", "2"))
	put(t, l, inTransaction(3, 0, 0, "d", "3"))
	mustMark(t, l, batch.Marker{ProducerID: 2, Commit: true})
	mustMark(t, l, batch.Marker{ProducerID: 1})
	mustMark(t, l, batch.Marker{ProducerID: 3, Commit: true})
	for highWatermark, want := range []ident.Offset{0, 1, 1, 1, 1, 1, 3, 7} {
		if got := l.LastStableOffset(ident.Offset(highWatermark)); got != want {
			t.Errorf("at high watermark %d: %d, want %d", highWatermark, got, want)
		}
		oldest, found := l.OldestTransaction(ident.Offset(highWatermark))
		if found != (want < 7) || found && (!oldest.Marked || oldest.TransactionStart != max(want, 1) || oldest.ID != int64(max(want, 1))) {
			t.Errorf("at high watermark %d: the oldest transaction is %+v, %t", highWatermark, oldest, found)
		}
		l.ForgetStable(ident.Offset(highWatermark))
	}
	if kept, found := l.OldestTransaction(0); found {
		t.Errorf("a stable transaction is still in memory: %+v", kept)
	}
}

func TestOpenTransactionBelowTheLogStartHoldsConsumersThere(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, inTransaction(1, 0, 0, "a", "deleted"))
	mustRoll(t, l)
	put(t, l, inTransaction(1, 0, 1, "b", "aborted"))
	put(t, l, outside("c", "visible"))
	if err := l.SetStartOffset(1); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, m.CrashClone(nil, 100), Config{StartOffset: 1})
	if got := l.LastStableOffset(3); got != 1 {
		t.Fatalf("the last stable offset is %d, want the log start", got)
	}
	mustMark(t, l, batch.Marker{ProducerID: 1})
	expectCommitted(t, l, "c=visible")
}

func TestLeaderFencesMarkersAndBatches(t *testing.T) {
	l, _ := newLog(t, Config{})
	tv2 := batch.Marker{ProducerID: 1, ProducerEpoch: 1, CoordinatorEpoch: 5, Commit: true, RaisesEpoch: true}
	put(t, l, inTransaction(1, 0, 0, "a", "1"))
	mustMark(t, l, tv2)
	mustMark(t, l, tv2) // KAFKA-19999: the coordinator has lost the response
	put(t, l, inTransaction(1, 1, 0, "b", "2"))
	for m, want := range map[batch.Marker]error{
		tv2:                                  batch.ErrStaleMarker, // it would commit the next transaction
		{ProducerID: 1, CoordinatorEpoch: 5}: batch.ErrStaleMarker,
		{ProducerID: 1, ProducerEpoch: 2, CoordinatorEpoch: 4}: batch.ErrCoordinatorFenced,
	} {
		if _, err := l.AppendMarker(m, 1, 1000); !errors.Is(err, want) {
			t.Errorf("%+v: %v, want %v", m, err, want)
		}
	}
	if _, err := l.AppendAsLeader(outside("c", "3").Producer(1, 1, 1).Build(), 1); !errors.Is(err, ErrTransactionOpen) {
		t.Errorf("a batch outside of the open transaction: %v", err)
	}
	expectCommitted(t, l, "a=1")
}

func TestEvictionKeepsOpenTransactionsAndRemembersMarkers(t *testing.T) {
	quota := membudget.NewQuota(1 << 20)
	l, _ := newLog(t, Config{ProducerBudget: &ProducerBudget{Quota: quota, Exceeded: func() {}, Evicted: func(int) {}}})
	put(t, l, inTransaction(1, 0, 0, "a", "open"))
	verifiedAt := l.EndOffset()
	mustMark(t, l, batch.Marker{ProducerID: 2})
	p := l.Producers()
	p.Evict(0)
	p.ExpireBefore(1 << 60)
	if oldest, _ := l.OldestTransaction(l.EndOffset()); oldest.ID != 1 || p.Len() != 1 || quota.Used() != ProducerBytes {
		t.Errorf("%d producers in %d bytes are left, and the oldest transaction is %+v", p.Len(), quota.Used(), oldest)
	}
	if h := (batch.Header{ProducerID: 2}); !p.MarkedSince(h, verifiedAt) || p.MarkedSince(h, l.EndOffset()) {
		t.Error("the marker of an evicted producer must invalidate exactly the earlier verifications")
	}
}

func TestReadCommittedLimitsTheAbortsOfOneRead(t *testing.T) {
	l, _ := newLog(t, Config{})
	put(t, l, inTransaction(2, 0, 0, "long", "aborted last"))
	for i := range int32(MaxAbortsPerRead + 10) {
		put(t, l, inTransaction(1, 0, i, "short", "aborted"))
		mustMark(t, l, batch.Marker{ProducerID: 1})
	}
	mustMark(t, l, batch.Marker{ProducerID: 2})
	put(t, l, outside("a", "visible"))
	chunk, aborted, err := l.ReadCommitted(0, 1<<30, l.EndOffset(), true)
	if chunk.Release(); err != nil || chunk.Next != 1+2*MaxAbortsPerRead || len(aborted) != MaxAbortsPerRead+1 {
		t.Fatalf("read up to %d with %d aborts, %v", chunk.Next, len(aborted), err)
	}
	expectCommitted(t, l, "a=visible")
}

func TestCompactionRemovesAMarkerOnlyWhenNoReplicaCanMissIt(t *testing.T) {
	l, _ := newLog(t, Config{Settings: cleanSettings(100)})
	put(t, l, outside("a", "kept"))
	put(t, l, inTransaction(1, 0, 0, "a", "aborted"))
	mustMark(t, l, batch.Marker{ProducerID: 1})
	put(t, l, inTransaction(2, 0, 0, "b", "committed"))
	mustMark(t, l, batch.Marker{ProducerID: 2, Commit: true})
	l.Producers().ExpireBefore(1 << 60)
	const abortMarker, commitMarker = 2, 4
	expectMarkers := func(nowMs int64, holdFrom ident.Offset, want ...ident.Offset) {
		t.Helper()
		put(t, l, outside("filler", ""))
		mustRoll(t, l)
		mustFlush(t, l)
		c, err := l.BeginClean(nowMs, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)})
		if err != nil {
			t.Fatal(err)
		}
		c.HoldTombstones(holdFrom)
		if _, err := l.EndClean(c, c.Run()); err != nil {
			t.Fatal(err)
		}
		stored := keysAt(t, l)
		got := slices.DeleteFunc([]ident.Offset{1, abortMarker, commitMarker}, func(o ident.Offset) bool { return stored[o] == "" })
		if expectCommitted(t, l, "a=kept", "b=committed", "filler="); !slices.Equal(got, want) {
			t.Fatalf("at %d ms the log has offsets %v, want %v", nowMs, got, want)
		}
	}
	expectMarkers(2000, maxOffset, abortMarker, commitMarker)
	expectMarkers(2099, maxOffset, abortMarker, commitMarker)
	expectMarkers(2100, abortMarker, abortMarker, commitMarker)
	expectMarkers(2100, commitMarker, commitMarker)
	if got := l.TombstonesRemovedBelow(); got != abortMarker+1 {
		t.Errorf("a follower below offset %d must copy the log again, want %d", got, abortMarker+1)
	}
}

func TestCompactionStopsAtTheLastStableOffset(t *testing.T) {
	l, _ := newLog(t, Config{Settings: cleanSettings(0)})
	put(t, l, outside("a", "old"))
	put(t, l, inTransaction(1, 0, 0, "a", "new"))
	mustRoll(t, l)
	mustFlush(t, l)
	if c, err := l.BeginClean(2000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)}); c != nil || err != nil {
		t.Fatalf("compaction of an open transaction began: %v", err)
	}
	mustMark(t, l, batch.Marker{ProducerID: 1, Commit: true})
	if c, err := l.BeginClean(2000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)}); c != nil || err != nil {
		t.Fatalf("compaction relies on a marker that a power loss can take: %v", err)
	}
	if !l.CompactionAwaitsFlush() {
		t.Error("nothing would flush the marker")
	}
	if compact(t, l, 2000); l.CompactionAwaitsFlush() || l.CompactionBasis().End != 3 {
		t.Errorf("the basis is %+v, want it to include the marker", l.CompactionBasis())
	}
	expectCommitted(t, l, "a=new")
}

func TestFollowerOfACompactedLogNeedsNoMarker(t *testing.T) {
	leader, _ := newLog(t, Config{Settings: cleanSettings(0)})
	put(t, leader, inTransaction(1, 0, 0, "a", "committed"))
	put(t, leader, inTransaction(2, 0, 0, "b", "aborted"))
	mustMark(t, leader, batch.Marker{ProducerID: 1, Commit: true})
	mustMark(t, leader, batch.Marker{ProducerID: 2})
	mustRoll(t, leader)
	compact(t, leader, 2000)
	chunk, err := leader.Read(0, 1<<20, 2, true)
	if err != nil {
		t.Fatal(err)
	}
	defer chunk.Release()
	raw, _ := chunk.AppendTo(nil)
	follower, _ := newLog(t, Config{})
	if _, err := follower.AppendAsFollower(raw); err != nil || follower.LastStableOffset(2) != 2 {
		t.Fatalf("the follower's last stable offset is %d, %v", follower.LastStableOffset(2), err)
	}
	expectCommitted(t, follower, "a=committed")
}

// An earlier release wrote no abort index, and its compaction passed transactions without applying them.
func TestTransactionsThatAnEarlierReleaseCopiedAreIndexedAndCompacted(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, outside("a", "deleted"))
	put(t, l, outside("b", "kept"))
	put(t, l, batch.NewBuilder(0, -1, 1000).Producer(1, 0, 0).Transactional().Append([]byte("a"), nil))
	put(t, l, inTransaction(2, 0, 0, "b", "aborted"))
	mustMark(t, l, batch.Marker{ProducerID: 1, Commit: true})
	mustMark(t, l, batch.Marker{ProducerID: 2})
	mustRoll(t, l)
	if err := errors.Join(l.Close(), m.Remove(firstAbortIndex)); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, m, Config{Settings: cleanSettings(0), CleanShutdown: true, RecoveryPoint: 6, CleanOffset: 6, IndexAborts: true})
	expectCommitted(t, l, "a=deleted", "b=kept", "a=")
	for range 3 {
		put(t, l, outside("filler", ""))
		mustRoll(t, l)
		mustFlush(t, l)
		c, err := l.BeginClean(2000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)})
		if err == nil {
			_, err = l.EndClean(c, c.Run())
		}
		if err != nil || l.CleanOffset() < 6 {
			t.Fatalf("the cleaner offset is %d, %v", l.CleanOffset(), err)
		}
	}
	expectCommitted(t, l, "b=kept", "filler=")
}

func TestCompactedOffsetsHaveNoProducer(t *testing.T) {
	l, _ := newLog(t, Config{Settings: cleanSettings(0), CoordinatorLog: true})
	put(t, l, inTransaction(1, 0, 0, "a", "committed"))
	mustMark(t, l, batch.Marker{ProducerID: 1, Commit: true})
	mustRoll(t, l)
	compact(t, l, 2000)
	if h, err := batch.ParseHeader(readAll(t, l, 1<<20)); err != nil || h.HasProducer() || h.IsTransactional() {
		t.Errorf("%+v, %v", h, err)
	}
	expectCommitted(t, l, "a=committed")
}
