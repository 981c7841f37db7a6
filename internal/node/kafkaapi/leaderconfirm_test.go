package kafkaapi

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/ctrlclient"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func noController(context.Context) (ident.Offset, error) { return 0, ctrlclient.ErrNoController }

func TestOnlyAConfirmedLeaderRejectsAConsumersPosition(t *testing.T) {
	for name, change := range map[string]func(*testBroker){
		"confirmed": nil,
		"isolated":  func(b *testBroker) { b.fetch.confirmer.highWatermark = noController },
		"behind": func(b *testBroker) {
			b.fetch.confirmer.timeout = time.Millisecond
			b.fetch.confirmer.highWatermark = func(context.Context) (ident.Offset, error) { return b.Offset + 2, nil }
		},
		"deposed before the replica knows": func(b *testBroker) {
			b.Subscribers = nil
			b.Commit(&metadata.PartitionChangeRecord{TopicID: nodetest.OrdersID, Leader: 1})
			b.fetch.confirmer.image = func() *metadata.Image { return b.Committed }
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := epochTest(t, 0)
			check := func(what string, got, want int16) {
				t.Helper()
				if change != nil {
					want = kerr.NotLeaderForPartition.Code
				}
				if got != want {
					t.Errorf("%s: got code %d, want %d", what, got, want)
				}
			}
			if change != nil {
				change(b)
			}
			fetch := func(offset int64, lastEpoch int32) int16 {
				req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, offset)
				req.Topics[0].Partitions[0].LastFetchedEpoch = lastEpoch
				p := (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
				if p.CurrentLeader.LeaderID == 0 {
					t.Error("the broker names itself as the leader, so a client would not refresh its metadata")
				}
				return p.ErrorCode
			}
			check("beyond the end", fetch(2, -1), kerr.OffsetOutOfRange.Code)
			check("after a later epoch", fetch(1, 4), kerr.OffsetOutOfRange.Code)
			check("diverging", fetch(2, 3), 0)
			response := <-b.Send(t.Context(), &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{
				{Topic: "orders", Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: 3, LeaderEpoch: 4}}},
			}})
			check("the end of a later epoch", response.(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0].ErrorCode, 0)
			if read, end := fetch(0, -1), b.codeFor("OffsetForLeaderEpoch", 3); read != 0 || end != 0 {
				t.Errorf("a position in the log needs no confirmation, but got the codes %d and %d", read, end)
			}
		})
	}
}

func TestAnUnconfirmedLeaderServesTheOtherPartitionsOfASession(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, nil)...)
	b.fetch.confirmer.highWatermark = noController
	req := nodetest.FetchRequest(nodetest.OrdersID, time.Minute, 1, 5, 0)
	for req.SessionEpoch = 0; req.SessionEpoch < 3; req.SessionEpoch++ {
		if req.SessionEpoch == 2 {
			b.MustWrite("orders", 1, nodetest.OrdersID, "v")
		}
		response := (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse)
		var got [2]kmsg.FetchResponseTopicPartition
		for _, p := range response.Topics[0].Partitions {
			got[p.Partition] = p
		}
		if got[0].ErrorCode != kerr.NotLeaderForPartition.Code || got[1].ErrorCode != 0 || (len(got[1].RecordBatches) > 0) != (req.SessionEpoch == 2) {
			t.Fatalf("session epoch %d: %+v", req.SessionEpoch, got)
		}
		req.SessionID, req.Topics = response.SessionID, nil
	}
}

func TestTheNextFetchOfASessionEndsTheWaitForConfirmation(t *testing.T) {
	b := epochTest(t, 0)
	asked := make(chan struct{})
	b.fetch.confirmer.highWatermark = func(ctx context.Context) (ident.Offset, error) {
		close(asked)
		<-t.Context().Done()
		return noController(ctx)
	}
	fetch := func(id, epoch int32, offset int64) chan kmsg.Response {
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, offset)
		req.SessionID, req.SessionEpoch = id, epoch
		return b.Send(t.Context(), req)
	}
	id := (<-fetch(0, 0, 0)).(*kmsg.FetchResponse).SessionID
	overtaken := fetch(id, 1, 5)
	nodetest.Within(t, "the request to the controller", asked)
	if next := (<-fetch(id, 2, 0)).(*kmsg.FetchResponse); len(next.Topics[0].Partitions[0].RecordBatches) == 0 {
		t.Errorf("got %+v, want records", next)
	}
	if code := (<-overtaken).(*kmsg.FetchResponse).ErrorCode; code != kerr.InvalidFetchSessionEpoch.Code {
		t.Errorf("the overtaken fetch got code %d", code)
	}
}

func TestCallersShareOnlyACheckThatBeganAfterThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := 0
		c := &leaderConfirmer{timeout: time.Minute, image: metadata.Empty}
		c.highWatermark = func(ctx context.Context) (ident.Offset, error) {
			<-time.After(time.Second)
			if requests++; requests == 2 {
				return noController(ctx)
			}
			return 0, nil
		}
		var callers sync.WaitGroup
		for i := range 5 {
			callers.Go(func() {
				if got := c.sharedCheck(t.Context()); got != (i == 0) {
					t.Errorf("caller %d got %t", i, got)
				}
			})
			<-time.After(100 * time.Millisecond)
		}
		if callers.Wait(); requests != 2 {
			t.Errorf("got %d requests, want 2", requests)
		}
		if start := time.Now(); c.sharedCheck(t.Context()) || time.Since(start) > 0 {
			t.Error("a caller waited although the last check failed")
		}
		if <-time.After(2 * time.Second); !c.sharedCheck(t.Context()) {
			t.Error("the failure outlasted a successful check")
		}
		<-time.After(time.Second) // run returns
	})
}
