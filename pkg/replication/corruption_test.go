package replication

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/ident"
)

// damaged creates a follower of broker 2 in epoch 5 with 40 records, which are corrupt from offset 20 on.
func damaged(t *testing.T) *bench {
	t.Helper()
	b := newBench(Config{HighWatermark: 40})
	b.log.append(5, 40)
	b.log.damagedFrom = 20
	b.r.log.highWatermark = 40
	b.meta(1, []ident.NodeID{1, 2, 3})
	b.step(CorruptionChanged{Corrupt: true, Discardable: true})
	return b
}

// meta applies a metadata record within leader epoch 5 of broker 2.
func (b *bench) meta(partitionEpoch int32, isr []ident.NodeID, lost ...ident.NodeID) {
	b.step(MetadataChanged{Leader: 2, LeaderEpoch: 5, PartitionEpoch: partitionEpoch, Replicas: []ident.NodeID{1, 2, 3}, ISR: isr, Lost: lost, MinISR: 2})
}

// leaderResponds responds to the next fetch as a leader whose log ends at end.
func (b *bench) leaderResponds(end, hw ident.Offset) {
	p, ok := b.r.NextFetch()
	if !ok {
		b.out = Effects{}
		return
	}
	ev := FetchResponse{LeaderEpoch: p.LeaderEpoch, Offset: p.Offset, LastFetchedEpoch: p.LastFetchedEpoch, HighWatermark: hw, Diverging: NoEpochEnd}
	if next := min(p.Offset+10, end); next > p.Offset {
		ev.Batches = []Batch{{Base: p.Offset, End: next, Epoch: 5}}
	}
	b.step(ev)
}

func TestCorruptFollowerLeavesDiscardsRefillsAndRejoins(t *testing.T) {
	b := damaged(t)
	if !b.out.Directory || b.r.DirectoryAssignment() != AssignLost || b.out.Discard {
		t.Fatalf("damaged in the ISR: %+v, wish %s", b.out, b.r.DirectoryAssignment())
	}
	b.leaderResponds(50, 40) // it keeps replicating
	if b.log.end != 50 || b.r.DirectoryAssignment() != AssignLost {
		t.Fatalf("ends at %d", b.log.end)
	}
	b.meta(2, []ident.NodeID{2, 3}) // removed for another reason: the controller does not know of the corruption
	if b.out.Discard {
		t.Fatal("cut before its damage is known")
	}
	b.cluster[2] = Broker{Epoch: 102, Fenced: true}
	b.meta(3, []ident.NodeID{2, 3}, 1)
	if b.out.Discard {
		t.Fatal("cut with nobody to fetch from")
	}
	b.cluster[2] = Broker{Epoch: 102}
	b.step(Tick{})
	if !b.out.Discard || b.log.end != 20 || b.r.HighWatermark() != 20 || b.r.DirectoryAssignment() != NoAssignment {
		t.Fatalf("ends at %d, high watermark %d, wish %s, %+v", b.log.end, b.r.HighWatermark(), b.r.DirectoryAssignment(), b.out)
	}
	for b.log.end < 50 {
		b.leaderResponds(60, 55)
		if b.out.Refilled {
			t.Fatalf("refilled at %d, below the leader's high watermark", b.log.end)
		}
	}
	b.leaderResponds(60, 55)
	if !b.out.Refilled || b.r.DirectoryAssignment() != AssignOnline || !b.out.Directory {
		t.Fatalf("at %d: %+v, wish %s", b.log.end, b.out, b.r.DirectoryAssignment())
	}
	b.meta(4, []ident.NodeID{2, 3})
	if b.r.DirectoryAssignment() != NoAssignment || b.r.Corruption() != (CorruptionChanged{}) {
		t.Fatalf("wish %s", b.r.DirectoryAssignment())
	}
}

// A replica that has reported its repair may be back in the ISR before it knows. It must not discard new corruption
// until the controller knows of that too.
func TestReplicaThatMayHaveRejoinedDoesNotDiscard(t *testing.T) {
	b := damaged(t)
	b.meta(2, []ident.NodeID{2, 3}, 1)
	for range 10 {
		b.leaderResponds(40, 40)
	}
	if b.r.DirectoryAssignment() != AssignOnline {
		t.Fatalf("wish %s", b.r.DirectoryAssignment())
	}
	// The controller commits it, and the replica rejoins the ISR, but that metadata has not arrived yet.
	b.log.damagedFrom = 10
	b.step(CorruptionChanged{Corrupt: true, Discardable: true})
	if b.out.Discard || b.log.end != 40 || b.r.DirectoryAssignment() != AssignOnline {
		t.Fatalf("ends at %d, wish %s", b.log.end, b.r.DirectoryAssignment())
	}
	b.meta(4, []ident.NodeID{2, 3, 1})
	if b.out.Discard || b.r.DirectoryAssignment() != AssignLost {
		t.Fatalf("ends at %d, wish %s", b.log.end, b.r.DirectoryAssignment())
	}
	b.meta(5, []ident.NodeID{2, 3}, 1)
	if !b.out.Discard || b.log.end != 10 {
		t.Fatalf("ends at %d, wish %s", b.log.end, b.r.DirectoryAssignment())
	}
}

func TestRefillEndsWhereTheLeadersLogDoes(t *testing.T) {
	b := damaged(t)
	b.meta(2, []ident.NodeID{2}, 1)
	b.leaderResponds(30, 30) // an unclean leader has less
	if b.out.Refilled {
		t.Fatal("there may be more")
	}
	b.leaderResponds(30, 30)
	if !b.out.Refilled || b.log.end != 30 {
		t.Fatalf("at %d: %+v", b.log.end, b.out)
	}
}

func TestCorruptLeaderNeverDiscards(t *testing.T) {
	b := newBench(Config{HighWatermark: 40})
	b.log.append(5, 40)
	b.step(CorruptionChanged{Corrupt: true, Discardable: true}) // found when the log was opened
	b.step(MetadataChanged{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 20, Replicas: []ident.NodeID{1, 2}, ISR: []ident.NodeID{1}, Lost: []ident.NodeID{1}, MinISR: 1})
	if b.out.Discard || b.r.Role() != Leader || b.r.DirectoryAssignment() != NoAssignment {
		t.Fatalf("%+v, %s", b.out, b.r.DirectoryAssignment())
	}
	b.produce(1, 1, 1)
	if len(b.out.Completed) != 1 || b.out.Completed[0].Code != None {
		t.Fatalf("produce: %+v", b.out.Completed)
	}
	b.step(CorruptionChanged{}) // the log start has passed it
	if b.r.DirectoryAssignment() != AssignOnline {
		t.Fatalf("wish %s", b.r.DirectoryAssignment())
	}
}

func TestFollowerThatReportedCorruptionIsNotProposed(t *testing.T) {
	b := newBench(Config{})
	b.step(MetadataChanged{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 20, Replicas: []ident.NodeID{1, 2}, ISR: []ident.NodeID{1}, Lost: []ident.NodeID{2}, MinISR: 1})
	fetch := Fetch{Token: 1, Replica: 2, BrokerEpoch: 102, LeaderEpoch: 5, LastFetchedEpoch: -1}
	b.step(fetch)
	if b.out.Proposal != nil {
		t.Fatalf("proposed %+v", b.out.Proposal)
	}
	b.produce(1, -1, 1)
	if b.r.HighWatermark() != 1 {
		t.Fatalf("high watermark %d: held back by a replica that can't join", b.r.HighWatermark())
	}
	b.step(MetadataChanged{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 21, Replicas: []ident.NodeID{1, 2}, ISR: []ident.NodeID{1}, MinISR: 1})
	fetch.Offset = 1
	b.step(fetch)
	if p := b.out.Proposal; p == nil || len(p.ISR) != 2 {
		t.Fatalf("proposed %+v", p)
	}
}

// A replica in the ELR can be elected, so it must keep its committed records.
func TestCorruptFollowerInTheELRDoesNotDiscard(t *testing.T) {
	b := damaged(t)
	m := MetadataChanged{Leader: 2, LeaderEpoch: 5, PartitionEpoch: 2, Replicas: []ident.NodeID{1, 2, 3}, ISR: []ident.NodeID{2}, ELR: []ident.NodeID{1}, Lost: []ident.NodeID{1}, MinISR: 2}
	if b.step(m); b.out.Discard {
		t.Fatal("cut while it is eligible")
	}
	m.PartitionEpoch, m.ELR = 3, nil
	if b.step(m); !b.out.Discard {
		t.Error("not cut when it is eligible no more")
	}
}
