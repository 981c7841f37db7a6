package replicas

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// leadershipWaitBroker is node 0 with replicas of orders-0 and -1, which node 1 leads, and an ISR.
func leadershipWaitBroker(t *testing.T, isr ...ident.NodeID) *testBroker {
	b := newTestBroker(t, vfs.NewMem())
	b.Register(1, 2)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Leader, p.LeaderEpoch = []ident.NodeID{1, 0, 2}, isr, 1, 4
		p.Directories = []ident.UUID{nodetest.UUID(9, 1), nodetest.UUID(9, 0), nodetest.UUID(9, 2)}
	})...)
	return b
}

func leads(leader ident.NodeID) *metadata.PartitionChangeRecord {
	return &metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: leader}
}

// later runs an action while the test waits for a response. The response arrives during the action, so the test must
// receive from done before it continues.
func later(after time.Duration, happen func()) (done <-chan struct{}) {
	over := make(chan struct{})
	time.AfterFunc(after, func() { defer close(over); happen() })
	return over
}

// wrote returns the result and the duration of a produce to orders-0.
func (b *testBroker) wrote() (code int16, leader int32, took time.Duration) {
	began := time.Now()
	p := b.Write("orders", 0, nodetest.OrdersID, "v")
	return p.ErrorCode, p.CurrentLeader.LeaderID, time.Since(began)
}

func (b *testBroker) expectWrite(what string, code int16, leader int32, took time.Duration) {
	b.T.Helper()
	if c, l, d := b.wrote(); c != code || l != leader || d != took {
		b.T.Errorf("%s: code %d, leader %d after %v; want %d, %d after %v", what, c, l, d, code, leader, took)
	}
}

const (
	notLeader = int16(6) // NOT_LEADER_OR_FOLLOWER
	noHint    = int32(-1)
)

func TestProduceThatArrivesBeforeTheElectionsMetadataIsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := leadershipWaitBroker(t, 1, 0, 2)
		done := later(20*time.Millisecond, func() {
			b.Apply(nodetest.TopicRecords("other", ident.UUID{0: 1, 15: 3}, 1, nil)...)
			virtualtime.Sleep(20 * time.Millisecond)
			b.Apply(leads(0))
		})
		b.expectWrite("before the election is known", 0, noHint, 40*time.Millisecond)
		<-done
		b.expectWrite("at the leader", 0, noHint, 0)
		// Leadership moves on. Clients with stale metadata are rejected immediately, and idle ones after a short wait.
		b.Apply(leads(2))
		b.expectWrite("at the former leader", notLeader, 2, 0)
		virtualtime.Sleep(formerLeaderWindow + time.Millisecond)
		b.expectWrite("long after", notLeader, 2, maxLeadershipWait)
	})
}

func TestProduceToTheWrongNodeWaitsOnceAndShortly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := leadershipWaitBroker(t, 1, 0, 2)
		b.expectWrite("the first", notLeader, 1, maxLeadershipWait)
		for range 3 {
			virtualtime.Sleep(produceSeriesGap)
			b.expectWrite("one more", notLeader, 1, 0)
		}
		virtualtime.Sleep(produceSeriesGap + time.Millisecond)
		done := later(30*time.Millisecond, func() { b.Apply(leads(2)) })
		b.expectWrite("while another is elected", notLeader, 2, 30*time.Millisecond)
		<-done

		virtualtime.Sleep(produceSeriesGap + time.Millisecond)
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks, req.TimeoutMillis = 12, 1, 10_000
		requested := kmsg.NewProduceRequestTopic()
		requested.Topic = "orders"
		for i := range int32(2) {
			p := kmsg.NewProduceRequestTopicPartition()
			p.Partition, p.Records = i, batch.NewBuilder(0, -1, 1000).Append(nil, []byte("v")).Build()
			requested.Partitions = append(requested.Partitions, p)
		}
		req.Topics = append(req.Topics, requested)
		began := time.Now()
		for _, p := range (<-b.Send(t.Context(), req)).(*kmsg.ProduceResponse).Topics[0].Partitions {
			if p.ErrorCode != kerr.NotLeaderForPartition.Code {
				t.Errorf("partition %d: code %d", p.Partition, p.ErrorCode)
			}
		}
		if took := time.Since(began); took != maxLeadershipWait {
			t.Errorf("two partitions: after %v", took)
		}
	})
}

func TestProduceWaitsOnlyWhereALeaderCanBe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := leadershipWaitBroker(t, 1, 2)
		b.expectWrite("outside the ISR", notLeader, 1, 0)
	})
	synctest.Test(t, func(t *testing.T) {
		b := leadershipWaitBroker(t, 1, 0, 2)
		done := later(10*time.Millisecond, func() { b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID}) })
		b.expectWrite("of a topic that goes", notLeader, noHint, 10*time.Millisecond)
		<-done
	})
}

// A node applies an image one replica at a time, but already serves the new one in Metadata responses.
func TestProduceWaitsForAReplicaThatIsBehindItsNodesImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := leadershipWaitBroker(t, 1, 0, 2)
		b.Apply(leads(0))
		b.Apply(leads(2)) // it led recently, which alone would prevent the wait
		delta := metadata.NewDelta(b.Committed)
		if err := delta.Replay(leads(0)); err != nil {
			t.Fatal(err)
		}
		image := delta.Image(b.Offset+1, 1)
		b.env.SetImage(image)
		done := later(25*time.Millisecond, func() { b.MetadataChanged(delta, image) })
		b.expectWrite("while the image is taken over", 0, noHint, 25*time.Millisecond)
		<-done
	})
}
