package replication

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

func (b *bench) shrinkTo(minISR int, isr, elr []ident.NodeID) {
	m := b.r.Metadata()
	m.PartitionEpoch++
	m.ISR, m.ELR, m.MinISR = isr, elr, minISR
	b.step(m)
}

func (b *bench) fetchPending(id ident.NodeID, start, pending ident.Offset) {
	b.step(Fetch{Replica: id, BrokerEpoch: 100 + int64(id), LeaderEpoch: 5, Offset: 10, LastFetchedEpoch: -1, LogStart: start, LogStartPending: pending})
}

func TestDeletionWaitsForCheckpointsAndForTheELR(t *testing.T) {
	b := leaderOfTen(t)
	b.cluster[3] = Broker{Epoch: 103, Fenced: true}
	b.shrinkTo(3, []ident.NodeID{1, 2}, []ident.NodeID{3})
	b.deleteRecords(9, 6)
	for _, f := range []struct {
		id      ident.NodeID
		pending ident.Offset
	}{{2, 0}, {3, 6}} {
		if b.fetchPending(f.id, 6, f.pending); len(b.out.Deleted) != 0 {
			t.Fatalf("answered %+v after the fetch of %d", b.out.Deleted, f.id)
		}
	}
	b.fetchPending(3, 6, 0)
	wantDeletion(t, b.out.Deleted, Deletion{Token: 9, LowWatermark: 6})
}

func TestFollowerJoinsTheISROnlyAtTheAcknowledgedLogStart(t *testing.T) {
	b := leaderOfTen(t)
	b.cluster[3] = Broker{Epoch: 103, Fenced: true}
	b.shrinkTo(1, []ident.NodeID{1, 2}, nil)
	b.deleteRecords(9, 6)
	b.fetchPending(2, 6, 0)
	wantDeletion(t, b.out.Deleted, Deletion{Token: 9, LowWatermark: 6})
	b.cluster[3] = Broker{Epoch: 103}
	if b.fetchPending(3, 6, 1); b.out.Proposal != nil {
		t.Fatalf("proposed %+v", b.out.Proposal)
	}
	if b.fetchPending(3, 6, 0); b.out.Proposal == nil {
		t.Fatal("no proposal")
	}
}

func TestFollowerReportsItsLogStartAsPendingUntilItIsCheckpointed(t *testing.T) {
	b := newBench(Config{CheckpointsLogStart: true})
	b.log.appendTo(4, 10)
	b.follow(5, 20)
	r := b.respond(t)
	r.HighWatermark, r.LeaderLogStart = 10, 6
	b.step(r)
	if p, _ := b.r.NextFetch(); p.LogStart != 6 || p.LogStartPending != 6 {
		t.Fatalf("asks %+v", p)
	}
	b.step(LogStartCheckpointed{Start: 6})
	if p, _ := b.r.NextFetch(); p.LogStartPending != 0 || !b.out.Fetcher {
		t.Fatalf("asks %+v, notifies the fetcher: %v", p, b.out.Fetcher)
	}
}

func TestFollowerDiscardsOnlyWhatItCanCopyAgain(t *testing.T) {
	diverge := func(r *FetchResponse) { r.Diverging = EpochEnd{4, 20} }
	for name, c := range map[string]struct {
		respond      func(*FetchResponse)
		corruptBelow ident.Offset
		end          ident.Offset
	}{
		"divergence above the leader's corruption": {diverge, 20, 20},
		"divergence inside it":                     {diverge, 21, 30},
		"corrupt leader with a shorter log":        {func(r *FetchResponse) { r.Code, r.Diverging = OffsetOutOfRange, EpochEnd{4, 10} }, 11, 30},
		"divergence in compacted records":          {func(r *FetchResponse) { diverge(r); r.CompactedBelow = 21 }, 0, 5},
		"missed tombstones":                        {func(r *FetchResponse) { r.MissesTombstones = true }, 0, 5},
		"missed tombstones of a corrupt leader": {func(r *FetchResponse) {
			r.MissesTombstones, r.Batches = true, []Batch{{30, 40, 4}}
		}, 6, 30},
	} {
		b := newBench(Config{})
		b.log.appendTo(4, 30)
		b.log.start = 5
		b.follow(5, 20)
		r := b.respond(t)
		c.respond(&r)
		r.LeaderLog.CorruptBelow = c.corruptBelow
		if b.step(r); b.log.start != 5 || b.log.end != c.end {
			t.Errorf("%s: offsets %d to %d, want 5 to %d", name, b.log.start, b.log.end, c.end)
		}
	}
}

func TestCorruptFollowerKeepsItsLogWhileTheLeaderCannotRefillIt(t *testing.T) {
	b := newBench(Config{})
	b.log.appendTo(4, 30)
	b.log.damagedFrom = 10
	b.step(CorruptionChanged{Corrupt: true, Discardable: true, DiscardFrom: 10})
	b.step(MetadataChanged{Leader: 2, LeaderEpoch: 5, PartitionEpoch: 20, Replicas: []ident.NodeID{1, 2}, ISR: []ident.NodeID{2}, Lost: []ident.NodeID{1, 2}})
	for _, corruptBelow := range []ident.Offset{25, 10} {
		if b.log.end != 30 {
			t.Fatalf("discarded before the leader reported corruption below %d", corruptBelow)
		}
		r := b.respond(t)
		r.Code, r.LeaderLog = KafkaStorageError, LeaderLog{CorruptBelow: corruptBelow, ReportsCorruption: true}
		b.step(r)
		b.wait(time.Second)
	}
	if b.log.end != 10 {
		t.Fatalf("log end %d", b.log.end)
	}
}

func TestTombstonesAreHeldForAFollowerUntilItHasBeenAbsentTooLong(t *testing.T) {
	b := newBench(Config{LagTimeMax: time.Hour})
	b.lead(1, 1, 2)
	b.produce(1, -1, 10)
	b.fetch(2, 10)
	want := func(hold TombstoneHold, cause ident.NodeID) {
		t.Helper()
		if got, id := b.r.TombstoneHold(b.now, time.Minute); got != hold || id != cause {
			t.Fatalf("%+v for %d, want %+v for %d", got, id, hold, cause)
		}
	}
	want(TombstoneHold{Active: true}, 3)
	b.wait(time.Minute)
	b.fetch(3, 4)
	b.wait(time.Minute)
	want(TombstoneHold{Active: true, From: 4}, 3)
	b.wait(time.Second)
	want(TombstoneHold{}, ident.NoNode)

	b.follow(6, 21)
	want(TombstoneHold{Active: true}, ident.NoNode)
	r := b.respond(t)
	r.LeaderLog.Hold = TombstoneHold{Active: true, From: 7}
	b.step(r)
	want(r.LeaderLog.Hold, ident.NoNode)
}

func TestFollowerKeepsItsLogIfALostLeaderDoesNotReportWhere(t *testing.T) {
	for reports, end := range map[bool]ident.Offset{false: 30, true: 20} {
		b := newBench(Config{})
		b.log.appendTo(4, 30)
		b.step(MetadataChanged{Leader: 2, LeaderEpoch: 5, PartitionEpoch: 20, Replicas: []ident.NodeID{1, 2}, ISR: []ident.NodeID{2}, Lost: []ident.NodeID{2}})
		r := b.respond(t)
		r.Diverging, r.LeaderLog.ReportsCorruption = EpochEnd{4, 20}, reports
		if b.step(r); b.log.end != end {
			t.Errorf("leader reports its corruption: %v: log end %d, want %d", reports, b.log.end, end)
		}
	}
}

// After an unclean election, offsets 0 to 5 may hold acknowledged records that the follower never had.
func TestEmptyFollowerWithoutAnEpochCopiesWhatLiesBelowItsStart(t *testing.T) {
	b := leaderOfTen(t)
	if a := b.fetchAt(3, 6, 6); a.Diverging != NoEpochEnd {
		t.Fatalf("a member of the ISR is sent to %+v", a.Diverging)
	}
	b.shrinkTo(1, []ident.NodeID{1, 2}, nil)
	if a := b.fetchAt(3, 6, 6); a.Diverging.End != 0 {
		t.Fatalf("diverging %+v", a.Diverging)
	}
}

func TestFollowerTruncatedToItsStartSendsTheDivergedEpoch(t *testing.T) {
	b := newBench(Config{})
	b.log.start, b.log.end = 5, 5
	b.log.appendTo(2, 10)
	b.follow(5, 20)
	r := b.respond(t)
	r.Diverging = EpochEnd{0, 20}
	b.step(r)
	if p, _ := b.r.NextFetch(); p.LogStart != 5 || p.Offset != 5 || p.LastFetchedEpoch != 0 {
		t.Fatalf("asks %+v", p)
	}
}
