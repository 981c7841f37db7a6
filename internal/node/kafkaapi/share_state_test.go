package kafkaapi

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/queues"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/access"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/membudget"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/share"
)

// letterCoordinator has a state with 1 pending dead letter, and responds to writes with writeErr.
type letterCoordinator struct{ writeErr atomic.Pointer[kerr.Error] }

func (c *letterCoordinator) send(_ context.Context, _ ident.NodeID, _ string, req kmsg.Request) (kmsg.Response, error) {
	if write, ok := req.(*kmsg.WriteShareGroupStateRequest); ok {
		return rejectedShareWrite(write, c.writeErr.Load()), nil
	}
	state := share.State{LeaderEpoch: ident.UnknownEpoch, Ranges: []share.Range{{Status: share.Archiving, Deliveries: 1}}}
	return &kmsg.ReadShareGroupStateResponse{Topics: []kmsg.ReadShareGroupStateResponseTopic{{
		Partitions: []share.ReadResult{state.ReadResult(0)},
	}}}, nil
}

// newQueueTest serves group g, whose first record waits for a dead-letter topic that does not exist.
func newQueueTest(t *testing.T) (*sessionTest, *letterCoordinator, *membudget.Budget) {
	b, coordinator, memory := newSessionTest(t, 1, -1), &letterCoordinator{}, membudget.New(0)
	coordinator.writeErr.Store(&kerr.Error{})
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	b.Apply(&metadata.ConfigRecord{
		ResourceType: metadata.ResourceGroup, ResourceName: "g", Name: brokerconfig.DeadLetterTopic, Value: new("dlq.absent"),
	})
	b.shareFetch.queues = queues.New(queues.Options{
		NodeID: b.options.Config.NodeID, Clock: b.options.Clock, Memory: memory, Replicas: b.replicas, Send: coordinator.send,
		EachShard:   func(func(*group.Shard)) int { return 0 },
		Coordinator: func(*metadata.Image, string) (ident.NodeID, bool) { return 0, true },
	})
	go b.shareFetch.queues.Run(t.Context())
	return b, coordinator, memory
}

func TestShareFetchWaitsBrieflyWhileItCanHoldBackAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, _ := newQueueTest(t)
		b.MustWrite("orders", 0, nodetest.OrdersID, "v")
		r, err := b.shareFetch.queues.Open(t.Context(), queues.Member{Group: "g", ID: "m"}, "alice")
		if err != nil || r.Update([]ident.TopicPartition{{Topic: nodetest.OrdersID}}, nil) != nil {
			t.Fatal("the session was rejected: ", err)
		}
		const brief = 20 * time.Millisecond
		for i, step := range []struct {
			acknowledges bool
			minBytes     int
			want         time.Duration
		}{{false, 1, 0}, {false, 1, brief}, {false, 1, time.Second}, {true, 1, brief}, {true, 2, time.Second}} {
			began := time.Now()
			for _, result := range r.Fetch(queues.Limits{
				MaxWait: time.Second, MinBytes: step.minBytes, MaxBytes: 1000, MaxRecords: 1, Acknowledges: step.acknowledges,
				Authorize: func(ident.UUID) *kerr.Error { return nil }, Measure: func(read func()) { read() },
			}) {
				result.Release()
			}
			if waited := time.Since(began); waited != step.want {
				t.Errorf("fetch %d waited for %v, want %v", i, waited, step.want)
			}
		}
	})
}

func TestByteRateQuotaDelaysAQueuesRecordsButNotItsAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, _ := newQueueTest(t)
		b.Apply(&metadata.FeatureLevelRecord{Name: share.Feature, FeatureLevel: share.Level})
		b.setQuota(access.ConsumerByteRate, 1000)
		for range 2 {
			b.MustWrite("orders", 0, nodetest.OrdersID, strings.Repeat("v", 60_000))
		}
		partitions := make([]kmsg.ShareFetchRequestTopicPartition, 1)
		req := &kmsg.ShareFetchRequest{
			Version: 1, GroupID: new("g"), MemberID: new("m"), MaxWaitMillis: 500, MaxRecords: 1, MaxBytes: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: nodetest.OrdersID, Partitions: partitions}},
		}
		send, began := b.connect(), time.Now()
		for next := int64(1); next <= 2; req.ShareSessionEpoch++ {
			resp := send(req).(*kmsg.ShareFetchResponse)
			if resp.ErrorCode != 0 || resp.ThrottleMillis > 1000 || time.Since(began) > time.Minute {
				t.Fatalf("error %d and a throttle time of %d ms after %v", resp.ErrorCode, resp.ThrottleMillis, time.Since(began))
			}
			partitions[0].AcknowledgementBatches = nil
			if len(resp.Topics) == 0 {
				continue
			}
			for _, r := range resp.Topics[0].Partitions[0].AcquiredRecords {
				if r.FirstOffset != next {
					t.Fatalf("got %+v, want offset %d", r, next)
				}
				partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
					{FirstOffset: next, LastOffset: next, AcknowledgeTypes: []int8{share.Accept}},
				}
				next++
			}
		}
		if took := time.Since(began); took < 50*time.Second {
			t.Errorf("the second record arrived after %v, which exceeds the quota", took)
		}
	})
}

func TestQueueWithoutMembersIsBlockedForAsLongAsItHasPendingDeadLetters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, coordinator, memory := newQueueTest(t)
		remind := func() {
			reminder := share.Reminder{Group: "g", Partitions: []ident.TopicPartition{{Topic: nodetest.OrdersID}}}
			roundTrip(t, Backends{Broker: b.Broker}, wire.Internal, wire.Anonymous, reminder.Request())
		}
		expectAfter := func(d time.Duration, want string) {
			t.Helper()
			virtualtime.Sleep(d)
			var got string
			for _, q := range b.shareFetch.queues.Blocked() {
				got += q.Reason
			}
			if got != want {
				t.Fatalf("the queue is blocked by %q, want %q", got, want)
			}
		}

		memory.Queues.Overdraw(memory.Queues.Capacity())
		remind()
		expectAfter(2*time.Second, nodeapi.QueueStateUnavailable)
		memory.Queues.Release(memory.Queues.Capacity())
		remind()
		expectAfter(5*time.Minute, nodeapi.QueueDeadLetterFailing)
		coordinator.writeErr.Store(kerr.CoordinatorNotAvailable)
		expectAfter(5*time.Minute, nodeapi.QueueStateUnavailable)
		coordinator.writeErr.Store(kerr.FencedStateEpoch) // The group has been deleted.
		expectAfter(time.Minute, "")
		if used := memory.Queues.Used(); used != 0 {
			t.Errorf("%d bytes are still reserved", used)
		}
	})
}
