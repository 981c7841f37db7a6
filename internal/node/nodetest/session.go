package nodetest

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Session is a consumer or follower with a fetch session on the topic orders.
type Session struct {
	driver      *Driver
	replica     int32
	ID, Epoch   int32
	BrokerEpoch int64
}

// OpenSession creates the topic orders and a session on all its partitions. replica is -1 for a consumer.
func (d *Driver) OpenSession(partitions int, replica int32) *Session {
	d.Register(1, 2)
	d.Apply(TopicRecords("orders", OrdersID, int32(partitions), func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR = []ident.NodeID{0, 1, 2}, []ident.NodeID{0}
		p.Directories = []ident.UUID{UUID(9, 0), UUID(9, 1), UUID(9, 2)}
		if replica == 1 {
			p.ISR = []ident.NodeID{0, 2}
		}
	})...)
	s := &Session{driver: d, replica: replica, BrokerEpoch: -1}
	if replica >= 0 {
		s.BrokerEpoch = 100 + int64(replica)
	}
	s.Establish(d.T, partitions)
	return s
}

// Establish starts a new session with a full fetch from offset 0.
func (s *Session) Establish(t testing.TB, partitions int) {
	t.Helper()
	req := FetchRequest(OrdersID, 0, 1, make([]int64, partitions)...)
	wire.SetFetchReplica(req, s.replica, s.BrokerEpoch)
	req.SessionID, req.SessionEpoch = 0, 0
	for i := range req.Topics[0].Partitions {
		req.Topics[0].Partitions[i].CurrentLeaderEpoch = 1
	}
	answer := (<-s.driver.Send(t.Context(), req)).(*kmsg.FetchResponse)
	if answer.ErrorCode != 0 || answer.SessionID == 0 || len(answer.Topics[0].Partitions) != partitions {
		t.Fatalf("code %d, session %d", answer.ErrorCode, answer.SessionID)
	}
	s.ID, s.Epoch = answer.SessionID, 1
}

// Request returns the session's next request, which updates the offsets of the given partitions.
func (s *Session) Request(wait time.Duration, offsets map[int32]int64) *kmsg.FetchRequest {
	req := FetchRequest(OrdersID, wait, 1)
	wire.SetFetchReplica(req, s.replica, s.BrokerEpoch)
	req.SessionID, req.SessionEpoch = s.ID, s.Epoch
	s.Epoch++
	if len(offsets) > 0 {
		topic := kmsg.NewFetchRequestTopic()
		topic.TopicID = OrdersID
		for index, offset := range offsets {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = index, offset, 1, 1<<20
			topic.Partitions = append(topic.Partitions, p)
		}
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// FetchedPartitions returns the partitions of a Fetch response, and fails the test on a top-level error.
func FetchedPartitions(t testing.TB, answer kmsg.Response) map[int32]kmsg.FetchResponseTopicPartition {
	t.Helper()
	resp := answer.(*kmsg.FetchResponse)
	if resp.ErrorCode != 0 {
		t.Fatalf("code %d", resp.ErrorCode)
	}
	parts := map[int32]kmsg.FetchResponseTopicPartition{}
	for i := range resp.Topics {
		for _, p := range resp.Topics[i].Partitions {
			parts[p.Partition] = p
		}
	}
	return parts
}
