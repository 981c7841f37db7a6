package replicas

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/nodetest"
	"github.com/highwater-io/highwater/pkg/vfs"
)

// successionBroker is node 0 with replicas of orders-0 and -1, which node 1 leads, and an ISR.
func successionBroker(t *testing.T, isr ...ident.NodeID) *testBroker {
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

// later has something happen while the test waits for an answer. The answer comes in the middle of it, so the test
// receives from done before it goes on.
func later(after time.Duration, happen func()) (done <-chan struct{}) {
	over := make(chan struct{})
	time.AfterFunc(after, func() { defer close(over); happen() })
	return over
}

// wrote says what became of a produce to orders-0 and how long it took.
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

func TestProduceThatComesBeforeTheNewsOfTheElectionIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := successionBroker(t, 1, 0, 2)
		done := later(20*time.Millisecond, func() {
			b.Apply(nodetest.TopicRecords("other", ident.UUID{0: 1, 15: 3}, 1, nil)...)
			virtualtime.Sleep(20 * time.Millisecond)
			b.Apply(leads(0))
		})
		b.expectWrite("before the election is known", 0, noHint, 40*time.Millisecond)
		<-done
		b.expectWrite("at the leader", 0, noHint, 0)
		// Leadership goes on. Clients that ask here still are behind, and told so at once; the idle ones a while later.
		b.Apply(leads(2))
		b.expectWrite("at the former leader", notLeader, 2, 0)
		virtualtime.Sleep(ledLately + time.Millisecond)
		b.expectWrite("long after", notLeader, 2, successionWait)
	})
}

func TestProduceToTheWrongNodeWaitsOnceAndShortly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := successionBroker(t, 1, 0, 2)
		b.expectWrite("the first", notLeader, 1, successionWait)
		for range 3 {
			virtualtime.Sleep(successionRow)
			b.expectWrite("one more", notLeader, 1, 0)
		}
		virtualtime.Sleep(successionRow + time.Millisecond)
		done := later(30*time.Millisecond, func() { b.Apply(leads(2)) })
		b.expectWrite("while another is elected", notLeader, 2, 30*time.Millisecond)
		<-done

		virtualtime.Sleep(successionRow + time.Millisecond)
		req := kmsg.NewPtrProduceRequest()
		req.Version, req.Acks, req.TimeoutMillis = 12, 1, 10_000
		asked := kmsg.NewProduceRequestTopic()
		asked.Topic = "orders"
		for i := range int32(2) {
			p := kmsg.NewProduceRequestTopicPartition()
			p.Partition, p.Records = i, batch.NewBuilder(0, -1, 1000).Append(nil, []byte("v")).Build()
			asked.Partitions = append(asked.Partitions, p)
		}
		req.Topics = append(req.Topics, asked)
		began := time.Now()
		for _, p := range (<-b.Send(t.Context(), req)).(*kmsg.ProduceResponse).Topics[0].Partitions {
			if p.ErrorCode != kerr.NotLeaderForPartition.Code {
				t.Errorf("partition %d: code %d", p.Partition, p.ErrorCode)
			}
		}
		if took := time.Since(began); took != successionWait {
			t.Errorf("two partitions: after %v", took)
		}
	})
}

func TestProduceWaitsOnlyWhereALeaderCanBe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := successionBroker(t, 1, 2)
		b.expectWrite("outside the ISR", notLeader, 1, 0)
	})
	synctest.Test(t, func(t *testing.T) {
		b := successionBroker(t, 1, 0, 2)
		done := later(10*time.Millisecond, func() { b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID}) })
		b.expectWrite("of a topic that goes", notLeader, noHint, 10*time.Millisecond)
		<-done
	})
}

// A node takes an image over replica by replica, and tells its clients by the new one meanwhile.
func TestProduceWaitsForAReplicaThatIsBehindItsNodesImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := successionBroker(t, 1, 0, 2)
		b.Apply(leads(0))
		b.Apply(leads(2)) // it led lately: by that alone nobody would wait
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
