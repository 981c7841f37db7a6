package replication

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// fetchAhead is the fetch of a pipelined follower that has been sent the records up to sent.
func (b *bench) fetchAhead(id ident.NodeID, offset ident.Offset, sent EpochEnd) ReadResult {
	b.step(Fetch{
		Replica: id, BrokerEpoch: 100 + int64(id), LeaderEpoch: b.r.LeaderEpoch(), Offset: offset, LastFetchedEpoch: -1,
		Sent: sent,
	})
	return b.out.ReadResults[0]
}

func TestSentRecordsAreSkippedButNotAcknowledged(t *testing.T) {
	b := newBench(Config{})
	b.lead(2, 1, 2)
	b.produce(1, -1, 30)
	if a := b.fetchAhead(2, 10, EpochEnd{Epoch: 5, End: 20}); a.From != 20 || a.Below != 30 {
		t.Errorf("read %d to %d, want 20 to 30", a.From, a.Below)
	}
	b.wantHW(t, 10)
}

// A mirror's leader can replace records of earlier epochs without a new leader epoch.
func TestReadDoesNotContinueRecordsThatWereReplaced(t *testing.T) {
	b := newBench(Config{})
	b.log.append(4, 10)
	b.lead(2, 1, 2)
	b.produce(1, 1, 20)
	for _, sent := range []EpochEnd{{Epoch: 4, End: 20}, {Epoch: 5, End: 40}} {
		if a := b.fetchAhead(2, 5, sent); a.From != 5 {
			t.Errorf("after %+v was sent, the read starts at %d, want the fetch offset", sent, a.From)
		}
	}
}

func TestPipelinedFollowerStaysInSyncWhileItAcknowledges(t *testing.T) {
	const inFlight = 5
	b := newBench(Config{})
	b.lead(1, 1, 2, 3)
	for i := range ident.Offset(1000) {
		b.produce(Token(i), 1, 1)
		sent := EpochEnd{Epoch: 5, End: i}
		b.fetchAhead(2, max(i-inFlight, 0), sent)
		b.fetchAhead(3, 0, sent) // receives everything and appends nothing
		if b.wait(100 * time.Millisecond); b.r.Pending() {
			b.commit()
		}
	}
	if isr := b.r.Metadata().ISR; len(isr) != 2 || isr[1] != 2 {
		t.Errorf("the ISR is %v, want 1 and 2", isr)
	}
}

func TestSlowLeaderMeasuresAFollowerThatIsAlwaysSentAhead(t *testing.T) {
	s, id := NewSlowLeader(), ident.TopicPartition{}
	s.SentAhead(0, 2, id, 10)
	s.SentAhead(1*second, 2, id, 20)
	s.Fetched(2*second, 2, id, 10)
	s.Fetched(3*second, 2, id, 20)
	if got, _ := s.followersMean(3 * second); got != 3*time.Second {
		t.Errorf("the follower's latency is %s, want 3 s", got)
	}
}

// The store's delay keeps a busy leader's latest records unsent at every fetch, although the follower keeps up.
func TestRelayedFollowerStaysInSyncWhileRecordsWaitForARound(t *testing.T) {
	const unsent, inFlight = 3, 8
	b := newBench(Config{})
	b.lead(1, 1, 2, 3)
	for i := range ident.Offset(1000) {
		b.produce(Token(i), 1, 1)
		downloaded := max(i-unsent-inFlight, 0)
		for n, offset := range []ident.Offset{downloaded, min(downloaded, 100)} { // Broker 3 stops appending.
			id := 2 + n
			b.step(Fetch{
				Replica: ident.NodeID(id), BrokerEpoch: 100 + int64(id), LeaderEpoch: b.r.LeaderEpoch(), Offset: offset, LastFetchedEpoch: -1,
				Sent: EpochEnd{Epoch: 5, End: max(i-unsent, 0)}, Relayed: true,
			})
		}
		if b.wait(100 * time.Millisecond); b.r.Pending() {
			b.commit()
		}
	}
	if isr := b.r.Metadata().ISR; len(isr) != 2 || isr[1] != 2 {
		t.Errorf("the ISR is %v, want 1 and 2", isr)
	}
}
