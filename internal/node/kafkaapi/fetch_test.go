package kafkaapi

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// newFetchTest is a broker that leads two partitions of a topic.
func newFetchTest(t *testing.T) *testBroker {
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	return b
}

func partitionBytes(answer kmsg.Response) (sizes []int) {
	for _, p := range answer.(*kmsg.FetchResponse).Topics[0].Partitions {
		sizes = append(sizes, len(p.RecordBatches))
	}
	return sizes
}

func TestFetchOfNothingIsAnsweredAtOnce(t *testing.T) {
	b := newFetchTest(t)
	answer := <-b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1))
	if code := answer.(*kmsg.FetchResponse).ErrorCode; code != 0 {
		t.Fatalf("code %d", code)
	}
}

func TestFetchWhoseConnectionIsGoneIsAnsweredOnce(t *testing.T) {
	b := newFetchTest(t)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for range 200 {
		answers := b.Send(gone, nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1, 0, 0))
		<-answers
		if len(answers) != 0 {
			t.Fatal("answered twice")
		}
	}
	for i := range int32(2) {
		r := b.hostedReplica(nodetest.OrdersID, i)
		nodetest.Eventually(t, "nothing is parked", func() bool { return r.DelayedFetches() == 0 })
	}
}

func TestFetchWaitsForItsMinimumOverAllPartitions(t *testing.T) {
	b := newFetchTest(t)
	one := len(batch.NewBuilder(0, 1, 1000).Append(nil, []byte("v")).Build())
	answers := b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, time.Hour, int32(2*one), 0, 0))
	both := func() bool {
		return b.hostedReplica(nodetest.OrdersID, 0).DelayedFetches() == 1 && b.hostedReplica(nodetest.OrdersID, 1).DelayedFetches() == 1
	}
	nodetest.Eventually(t, "the fetch waits at both partitions", both)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	nodetest.Eventually(t, "half of it is not enough: it waits again", both)
	b.MustWrite("orders", 1, nodetest.OrdersID, "v")
	if sizes := partitionBytes(<-answers); sizes[0] != one || sizes[1] != one {
		t.Fatalf("got %v bytes, want %d of each", sizes, one)
	}
	if b.hostedReplica(nodetest.OrdersID, 0).DelayedFetches()+b.hostedReplica(nodetest.OrdersID, 1).DelayedFetches() != 0 {
		t.Fatal("the answered fetch is still parked")
	}
}

func TestFetchIsAnsweredWhenItsTimeIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFetchTest(t)
		b.MustWrite("orders", 1, nodetest.OrdersID, "v")
		answer := <-b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, 50*time.Millisecond, 1<<19, 0, 0))
		if sizes := partitionBytes(answer); sizes[0] != 0 || sizes[1] == 0 {
			t.Fatalf("got %v bytes, want what there is", sizes)
		}
	})
}

func TestFetchNeverWaitsForMoreThanItMayGet(t *testing.T) {
	b := newFetchTest(t)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	req := nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1<<20, 0, 0)
	req.MaxBytes = 10
	if sizes := partitionBytes(<-b.Send(t.Context(), req)); sizes[0] == 0 {
		t.Fatal("no records")
	}
}

func TestParkedFetchHearsThatItsReplicaIsGone(t *testing.T) {
	b := newFetchTest(t)
	answers := b.Send(t.Context(), nodetest.FetchRequest(nodetest.OrdersID, time.Hour, 1, 0, 0))
	nodetest.Eventually(t, "the fetch waits", func() bool { return b.hostedReplica(nodetest.OrdersID, 1).DelayedFetches() == 1 })
	b.Apply(&metadata.RemoveTopicRecord{TopicID: nodetest.OrdersID})
	for _, p := range (<-answers).(*kmsg.FetchResponse).Topics[0].Partitions {
		if p.ErrorCode != 0 && p.ErrorCode != kerr.NotLeaderForPartition.Code && p.ErrorCode != kerr.UnknownTopicID.Code {
			t.Fatalf("code %d", p.ErrorCode)
		}
	}
}
