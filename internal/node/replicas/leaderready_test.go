package replicas

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// slowlyOpened returns a broker whose metadata has orders-0, but whose log opens only when open is called.
func slowlyOpened(t *testing.T, change func(*metadata.PartitionRecord)) (b *testBroker, open func()) {
	opened := make(chan struct{})
	b = newTestBroker(t, vfs.Inject(vfs.NewMem(), func(_, path string) error {
		if path == nodetest.DataDir+"/orders-0" {
			<-opened
		}
		return nil
	}))
	b.Register(1)
	b.Commit(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, change)...)
	open = sync.OnceFunc(func() { close(opened) })
	t.Cleanup(open)
	return b, open
}

var leaderRequests = map[string]func(*testBroker) int16{
	"Produce":     func(b *testBroker) int16 { return b.Write("orders", 0, nodetest.OrdersID, "v").ErrorCode },
	"ListOffsets": func(b *testBroker) int16 { return b.ListOffsets(11, TimestampEarliest)[0].ErrorCode },
	"Fetch": func(b *testBroker) int16 {
		response := <-b.Send(b.T.Context(), nodetest.FetchRequest(nodetest.OrdersID, time.Minute, 0, 0))
		return nodetest.FetchedPartitions(b.T, response)[0].ErrorCode
	},
	"OffsetForLeaderEpoch": func(b *testBroker) int16 {
		response := <-b.Send(b.T.Context(), &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
			{Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1}}},
		}})
		return response.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0].ErrorCode
	},
}

func (b *testBroker) expectResponse(request func(*testBroker) int16, code int16, after time.Duration) {
	b.T.Helper()
	began := time.Now()
	if got := request(b); got != code || time.Since(began) != after {
		b.T.Errorf("error code %d after %v, want %d after %v", got, time.Since(began), code, after)
	}
}

func TestBrokerThatNamesItselfLeaderServesTheRequest(t *testing.T) {
	for name, request := range leaderRequests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, open := slowlyOpened(t, nil)
				b.expectResponse(request, kerr.NotLeaderForPartition.Code, 5*time.Second)
				time.AfterFunc(time.Second, open)
				b.expectResponse(request, 0, time.Second)
			})
			synctest.Test(t, func(t *testing.T) { // the replica is open, and a follower until it applies the image
				b := leadershipWaitBroker(t, 1, 0, 2)
				delta := metadata.NewDelta(b.Committed)
				if err := delta.Replay(leads(0)); err != nil {
					t.Fatal(err)
				}
				image := delta.Image(b.Offset+1, 1)
				b.applier.progress.advance(false)
				b.env.SetImage(image)
				done := later(time.Second, func() { b.MetadataChanged(delta, image) })
				b.expectResponse(request, 0, time.Second)
				<-done
			})
		})
	}
}

func TestRequestWaitsOnlyWhileTheBrokerIsNamedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := slowlyOpened(t, nodetest.WithNode1)
		done := later(time.Second, func() { b.Commit(leads(ident.NodeID(1))) })
		b.expectResponse(leaderRequests["Produce"], kerr.NotLeaderForPartition.Code, time.Second)
		<-done
		b.expectResponse(leaderRequests["Produce"], kerr.NotLeaderForPartition.Code, 0)
	})
}
