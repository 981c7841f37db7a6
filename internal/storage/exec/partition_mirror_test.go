package exec

import (
	"maps"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/replication"
)

func transactionalBatch(sequence int32) []byte {
	b := batch.NewBuilder(0, 0, 1).Append([]byte("t"), []byte("1"))
	b.Producer(9, 0, sequence)
	b.Transactional()
	return b.Build()
}

// leadInTransaction leaves a transaction open at the offsets 0 and 1, and writes another record at 2.
func (r *rig) leadInTransaction(state mirrorlink.State) *rig {
	r.Mirror().SetState(state)
	r.role(1, 1, 1)
	for _, data := range [][]byte{transactionalBatch(0), transactionalBatch(1), batch.NewBuilder(0, 0, 1).Append([]byte("a"), []byte("1")).Build()} {
		r.ProduceAsCoordinator(r.now, replication.Produce{Acks: 1}, data)
	}
	r.drain()
	return r
}

func (r *rig) deleteBelow(start ident.Offset) {
	r.DeleteRecords(r.now, replication.DeleteRecords{Before: start})
	r.drain()
}

// restartPromoted reopens the log. Without a clean shutdown, it replays all batches, including the deleted ones.
func (r *rig) restartPromoted(leaderEpoch ident.Epoch, clean bool) {
	r.t.Helper()
	if clean {
		if err := r.Close(r.now); err != nil {
			r.t.Fatal(err)
		}
	}
	r.cfg.Log.StartOffset, r.cfg.Log.CleanOffset = r.Log().StartOffset(), r.Log().CleanOffset()
	tiering := r.tiers.config
	r.open()
	r.Tiers().Configure(r.now, tiering)
	r.Mirror().SetState(mirrorlink.Promoted)
	r.role(1, leaderEpoch, 1)
}

func (r *rig) expectStable(want ident.Offset) {
	r.t.Helper()
	if got := r.LastStableOffset(); got != want {
		r.t.Fatalf("got the last stable offset %d, want %d", got, want)
	}
}

func TestOnlyAMirroredTopicForgetsADeletedTransaction(t *testing.T) {
	for name, test := range map[string]struct {
		state             mirrorlink.State
		start, wantStable ident.Offset
	}{
		"while it is copied":           {mirrorlink.Copying, 2, 3},
		"after its promotion":          {mirrorlink.Promoted, 2, 3},
		"one of its records is left":   {mirrorlink.Promoted, 1, 1},
		"the topic was never mirrored": {"", 2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, false).leadInTransaction(test.state)
			r.deleteBelow(test.start)
			r.expectStable(test.wantStable)
		})
	}
}

func TestFollowerForgetsADeletedTransaction(t *testing.T) {
	leader, follower := newRig(t, 1, false).leadInTransaction(mirrorlink.Copying), newRig(t, 2, false)
	follower.Mirror().SetState(mirrorlink.Copying)
	follower.role(1, 1, 1)
	pull(follower, leader)
	follower.expectStable(0)
	leader.deleteBelow(2)
	pull(follower, leader)
	follower.expectStable(3)
}

func TestTransactionIsForgottenOnlyOnceACrashCannotRestoreItsRecords(t *testing.T) {
	r := newRig(t, 1, false)
	r.cfg.CheckpointApart = true
	r.open()
	r.leadInTransaction(mirrorlink.Copying).deleteBelow(2)
	r.expectStable(2)
	r.step(r.now, replication.DelayFetch{Seen: 2, Fetch: replication.Fetch{Token: 5, Replica: ident.NoNode, LeaderEpoch: 1, Offset: 2, ReadCommitted: true}})
	if woken := r.drain().Wake; len(woken) > 0 {
		t.Fatalf("before the checkpoint, the fetches %v were woken", woken)
	}
	r.LogStartCheckpointed(r.now, 2)
	if woken := r.drain().Wake; !slices.Equal(woken, []replication.Token{5}) {
		t.Errorf("got the woken fetches %v, want the consumer's", woken)
	}
	r.expectStable(3)
}

func TestStartIsReplicatedOnceTheFollowerHasCheckpointedIt(t *testing.T) {
	r := newRig(t, 1, false).leadInTransaction(mirrorlink.Closing)
	r.deleteBelow(2)
	r.role(1, 2, 1, 2)
	m, _ := r.AsMirror(r.now, 2)
	for _, pending := range []ident.Offset{2, 0} {
		r.Fetch(r.now, Fetch{Fetch: replication.Fetch{
			Replica: 2, BrokerEpoch: 102, LeaderEpoch: 2, Offset: 3, LastFetchedEpoch: 1, LogStart: 2, LogStartPending: pending,
		}})
		if s := m.State(); !s.Replicated || s.StartReplicated != (pending == 0) {
			t.Errorf("with %d offsets that a restart would restore, got %+v", pending, s)
		}
	}
}

func TestForgettingExposesNoTransactionBeforeItsMarkerIsReplicated(t *testing.T) {
	leader, follower := newRig(t, 1, false).leadInTransaction(mirrorlink.Copying), newRig(t, 2, false)
	younger := records("y")
	younger.Producer(10, 0, 0)
	younger.Transactional()
	leader.ProduceAsCoordinator(leader.now, replication.Produce{Acks: 1}, younger.Build())
	leader.role(1, 2, 1, 2)
	follower.role(1, 2, 1, 2)
	pull(follower, leader)
	leader.ProduceAsCoordinator(leader.now, replication.Produce{Acks: 1}, batch.Marker{ProducerID: 10, Commit: true}.Batch(1))
	leader.deleteBelow(2)
	leader.expectStable(2)
	pull(follower, leader)
	pull(follower, leader)
	leader.expectStable(5)
}

func TestPlainBatchOfItsProducerDoesNotKeepADeletedTransactionOpen(t *testing.T) {
	for _, clean := range []bool{false, true} {
		r := newRig(t, 1, true).leadInTransaction(mirrorlink.Copying)
		settled := records("s") // The source's compaction clears the transactional attribute.
		settled.Producer(9, 0, 2)
		r.ProduceAsCoordinator(r.now, replication.Produce{Acks: 1}, settled.Build())
		r.restartPromoted(2, clean)
		r.deleteBelow(1)
		r.expectStable(1)
		r.deleteBelow(2)
		r.expectStable(4)
	}
}

func TestForgottenTransactionContinuesAcrossRestarts(t *testing.T) {
	for _, clean := range []bool{false, true} {
		r := newRig(t, 1, true).leadInTransaction(mirrorlink.Promoted)
		r.deleteBelow(2)
		r.restartPromoted(2, clean)
		r.expectStable(3)
		r.produce(1, transactionalBatch(2))
		r.expectStable(3)
		r.restartPromoted(3, clean)
		if stable := r.LastStableOffset(); stable > 3 {
			t.Fatalf("got the last stable offset %d, although the record at 3 is undecided", stable)
		}
		r.ProduceMarker(r.now, 1, replication.Produce{Acks: 1}, batch.Marker{ProducerID: 9})
		r.drain()
		r.expectStable(5)
		aborts, _, err := r.Log().Aborts(3, 5, 10)
		if err != nil || !slices.ContainsFunc(aborts, func(a log.Abort) bool { return a.First <= 3 && a.Marker == 4 }) {
			t.Errorf("got the aborts %v and %v, want the record at 3 to be aborted", aborts, err)
		}
	}
}

func TestCompactionPassesAForgottenTransaction(t *testing.T) {
	r := newCompactedRig(t, 1).leadInTransaction(mirrorlink.Promoted)
	r.deleteBelow(2)
	r.writeAndCompact("a=2", "b=1")
	r.restartPromoted(2, false)
	r.expectStable(r.Log().EndOffset())
	want := map[string]string{"a": "2", "b": "1", "filler": "1"}
	if got := r.table(); !maps.Equal(got, want) || r.Log().CleanOffset() != r.Log().EndOffset() {
		t.Errorf("got %v, compacted below %d, want %v, compacted to the end", got, r.Log().CleanOffset(), want)
	}
}

func TestRestoredTransactionStaysOpenWhileTheBucketMayHaveItsRecords(t *testing.T) {
	for start, wantOpen := range map[ident.Offset]int{7: 1, 8: 0} {
		r := newRig(t, 1, false)
		r.Mirror().SetState(mirrorlink.Copying)
		r.Tiers().Configure(r.now, Tiering{Enabled: true, HoldRecovering: true})
		r.ApplyMetadata(r.now, replication.MetadataChanged{
			Leader: 1, LeaderEpoch: 2, Replicas: []ident.NodeID{1}, ISR: []ident.NodeID{1}, MinISR: 1, Recovering: true,
		})
		archive, _ := r.AsArchive(r.now, 2)
		m := &layout.Manifest{End: 8, Epochs: []epoch.Entry{{Epoch: 1}}, Open: []layout.Transaction{{ProducerID: 9, First: 3}}}
		if err := archive.Continue(0, m); err != nil {
			t.Fatal(err)
		}
		archive.Release()
		r.ProduceAsCoordinator(r.now, replication.Produce{Acks: 1}, records("a").Build())
		r.restartPromoted(3, true)
		r.deleteBelow(start)
		if open := r.Log().Producers().OpenTransactions(); open != wantOpen {
			t.Errorf("with the log start %d, got %d open transactions, want %d", start, open, wantOpen)
		}
	}
}

func TestOnlyAResyncEmptiesAPartialCopyOfACompactedLog(t *testing.T) {
	for name, test := range map[string]struct {
		state     mirrorlink.State
		leader    ident.NodeID
		fetches   int
		tiered    bool
		wantEmpty bool
	}{
		"it is elected":       {mirrorlink.Discarding, 2, 1, false, true},
		"it is tiered":        {mirrorlink.Discarding, 2, 1, true, true},
		"no replica leads":    {mirrorlink.Discarding, ident.NoNode, 1, false, false},
		"it follows":          {mirrorlink.Discarding, 1, 1, false, true},
		"it is complete":      {mirrorlink.Discarding, 2, 10, false, false},
		"the topic is copied": {mirrorlink.Copying, 2, 1, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			leader, follower := newCompactedRig(t, 1), newCompactedRig(t, 2)
			leader.role(1, 1, 1)
			leader.writeAndCompact("a=1", "b=1", "c=1", "a=2")
			follower.role(1, 1, 1)
			for range test.fetches {
				pullAtMost(1, follower, leader)
			}
			if test.tiered {
				follower.Tiers().Configure(follower.now, Tiering{Enabled: true})
				if err := follower.tiers.both.SetStart(0); err != nil || !follower.tiers.both.Attached() {
					t.Fatalf("the log has no tier checkpoint: %v", err)
				}
			}
			follower.Mirror().SetState(test.state)
			follower.role(test.leader, 2, 1, 2)
			if end := follower.Log().EndOffset(); (end == 0) != test.wantEmpty {
				t.Errorf("the log ends at %d, want it to be empty: %t", end, test.wantEmpty)
			}
		})
	}
}
