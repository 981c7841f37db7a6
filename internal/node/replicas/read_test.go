package replicas

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/exec"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/replication"
)

func TestRequestThatHasNotBegunIsNotOvertaken(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	session := b.OpenSession(3, 1)
	session.Establish(t, 1)
	b.MustWrite("orders", 1, nodetest.OrdersID, "v")
	busy := b.hostedReplica(nodetest.OrdersID, 0)
	busy.mu.Lock()
	first, firstDone := session.Request(0, map[int32]int64{0: 0}), make(chan kmsg.Response)
	go func() { firstDone <- <-b.Send(t.Context(), first) }() // its handler waits for the replica
	nodetest.Eventually(t, "the first request begins", func() bool { return b.counter("highwater_purgatory_size", "Fetch") == 1 })
	second := b.Send(t.Context(), session.Request(0, map[int32]int64{1: 0}))
	third := b.Send(t.Context(), session.Request(0, map[int32]int64{2: 0}))
	busy.mu.Unlock()
	<-firstDone
	if p := nodetest.FetchedPartitions(t, <-second)[1]; len(p.RecordBatches) == 0 {
		t.Errorf("what the second request asks: %+v", p)
	}
	if got := (<-third).(*kmsg.FetchResponse).ErrorCode; got != kerr.InvalidFetchSessionEpoch.Code {
		t.Errorf("the third request: code %d", got)
	}
}

// A follower that has re-registered continues its session, and its new broker epoch applies to every partition.
func TestSessionTakesItsFollowersNewBrokerEpoch(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	session := b.OpenSession(3, 1)
	session.BrokerEpoch = 201
	<-b.Send(t.Context(), session.Request(0, nil))
	b.hosted.each(func(r *Replica) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if got := r.partition.Core().Followers(b.env.Clock.Now())[0].BrokerEpoch; got != 201 {
			t.Errorf("partition %d: broker epoch %d", r.id.Index, got)
		}
	})
}

// KAFKA-9731: the fetch of a follower that serves consumers completes when the high watermark advances.
func TestFollowerThatServesGetsTheHighWatermarkWithoutRecords(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	session := b.OpenSession(1, 1)
	for id, rack := range map[ident.NodeID]string{1: "b", 2: "c"} {
		b.Apply(&metadata.RegisterBrokerRecord{
			Version: 3, BrokerID: id, BrokerEpoch: int64(100 + id), IncarnationID: nodetest.UUID(8, id), LogDirs: []ident.UUID{nodetest.UUID(9, id)}, Rack: &rack,
		})
	}
	b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, ISR: []ident.NodeID{0, 1, 2}, Leader: metadata.NoLeaderChange})
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	has := session.Request(0, map[int32]int64{0: 1}) // node 1 has it
	has.Topics[0].Partitions[0].LogStartOffset = 0
	nodetest.FetchedPartitions(t, <-b.Send(t.Context(), has))
	consumer := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
	consumer.Rack = "b"
	if p := nodetest.FetchedPartitions(t, <-b.Send(t.Context(), consumer))[0]; p.PreferredReadReplica != 1 {
		t.Fatalf("sent to %d", p.PreferredReadReplica)
	}
	nodetest.FetchedPartitions(t, <-b.Send(t.Context(), session.Request(0, nil)))
	waiting := b.Send(t.Context(), session.Request(time.Hour, nil))
	r := b.hostedReplica(nodetest.OrdersID, 0)
	nodetest.Eventually(t, "the follower waits", func() bool { return r.DelayedFetches() > 0 && len(waiting) == 0 })
	other := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 1)
	wire.SetFetchReplica(other, 2, 102)
	other.Topics[0].Partitions[0].CurrentLeaderEpoch = 1
	nodetest.FetchedPartitions(t, <-b.Send(t.Context(), other)) // node 2 has it too: it is committed
	if p := nodetest.FetchedPartitions(t, <-waiting)[0]; p.HighWatermark != 1 || len(p.RecordBatches) != 0 {
		t.Fatalf("told %+v", p)
	}
	if hw := r.partition.HighWatermark(); hw != 1 || r.partition.Core().Role() != replication.Leader {
		t.Fatalf("high watermark %d", hw)
	}
}

func TestDelayedFetchLeavesNothingWhenItsConnectionCloses(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	ctx, cancel := context.WithCancel(t.Context())
	responses := b.Send(ctx, nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1, 0, 0))
	nodetest.Eventually(t, "the fetch waits at both partitions", func() bool {
		return b.hostedReplica(nodetest.OrdersID, 0).DelayedFetches() == 1 && b.hostedReplica(nodetest.OrdersID, 1).DelayedFetches() == 1
	})
	cancel()
	<-responses
	for i := range int32(2) {
		r := b.hostedReplica(nodetest.OrdersID, i)
		if r.DelayedFetches() != 0 {
			t.Fatalf("partition %d keeps the fetch", i)
		}
		r.do(func(_ ident.Instant, p *exec.Partition) {
			if at := p.NextDeadline(); at != ident.Never {
				t.Errorf("partition %d keeps its deadline %v", i, at)
			}
		})
	}
}
