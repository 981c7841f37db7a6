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
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// produceTo returns an acks=1 request with one record for each partition of a topic.
func produceTo(topic ident.UUID, partitions int32) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 13, 1, 1000
	req.Topics = []kmsg.ProduceRequestTopic{{TopicID: topic}}
	for i := range partitions {
		records := batch.NewBuilder(0, -1, 1000).Append(nil, []byte("v")).Build()
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.ProduceRequestTopicPartition{Partition: i, Records: records})
	}
	return req
}

func TestFollowerReceivesAllPartitionsOfAProduceInOneResponse(t *testing.T) {
	synctest.Test(t, testFollowerReceivesAllPartitions) // in real time, a stall could reach evaluationLimit
}

func testFollowerReceivesAllPartitions(t *testing.T) {
	s := newSessionTest(t, 50, 1)
	fetched := s.Send(t.Context(), s.session.Request(time.Hour, nil))
	s.Send(t.Context(), produceTo(nodetest.OrdersID, 50))
	select {
	case response := <-fetched:
		if parts := nodetest.FetchedPartitions(t, response); len(parts) != 50 {
			t.Fatalf("the response has %d of 50 partitions", len(parts))
		}
	default:
		t.Fatal("the Produce handler returned before it had served the follower")
	}
}

func TestFollowerIsServedWhileAProduceWaitsForLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSessionTest(t, 1, 1)
		followed := nodetest.UUID(7, 0)
		s.Apply(nodetest.TopicRecords("followed", followed, 1, func(p *metadata.PartitionRecord) {
			nodetest.WithNode1(p)
			p.Leader = 1
		})...)
		fetched := s.Send(t.Context(), s.session.Request(time.Hour, nil))
		req := produceTo(nodetest.OrdersID, 1)
		req.Topics = append(req.Topics, produceTo(followed, 1).Topics...)
		start, produced := time.Now(), make(chan time.Duration)
		go func() {
			<-s.Send(t.Context(), req)
			produced <- time.Since(start)
		}()
		<-fetched
		if fetch, produce := time.Since(start), <-produced; fetch != 0 || produce == 0 {
			t.Fatalf("the fetch waited %v and the produce %v; want only the produce to wait", fetch, produce)
		}
	})
}

func TestLaterBatchesDoNotUseUpTheBudgetForARecompression(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFetchTest(t)
		b.configureOrders(topicconfig.CompressionType, "gzip")
		req := produceTo(nodetest.OrdersID, 2)
		req.Topics[0].Partitions[1].Records = gzipped(t, nodetest.FirstBatchOf(7)) // waits for its producer id
		// The request's decompression job ends during that wait.
		ctx, cancel := context.WithTimeout(t.Context(), producerIDWait/2)
		defer cancel()
		parts := (<-b.Send(ctx, req)).(*kmsg.ProduceResponse).Topics[0].Partitions
		if parts[0].ErrorCode != 0 || parts[1].ErrorCode != kerr.RequestTimedOut.Code {
			t.Fatalf("error codes %d and %d, want only the second batch to time out", parts[0].ErrorCode, parts[1].ErrorCode)
		}
	})
}
