package kafkaapi

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// epochTest is a broker with a replica of orders-0 in leader epoch 3, which node 0, itself, or node 1 leads.
func epochTest(t *testing.T, leader ident.NodeID) *testBroker {
	b := newTestBroker(t)
	registrations := b.Registrations(1, 2)
	for _, r := range registrations {
		r := r.(*metadata.RegisterBrokerRecord)
		r.EndPoints = []metadata.Endpoint{{Name: string(wire.External), Host: "node.example", Port: uint16(9000 + r.BrokerID)}}
		rack := []string{"a", "b", "c"}[r.BrokerID]
		r.Rack = &rack
	}
	b.Apply(append(registrations, nodetest.TopicRecords("orders", nodetest.OrdersID, 1, func(p *metadata.PartitionRecord) {
		p.Replicas, p.ISR, p.Leader, p.LeaderEpoch = []ident.NodeID{0, 1, 2}, []ident.NodeID{0, 1}, 0, 2
		p.Directories = []ident.UUID{nodetest.UUID(9, 0), nodetest.UUID(9, 1), nodetest.UUID(9, 2)}
	})...)...)
	b.MustWrite("orders", 0, nodetest.OrdersID, "v")
	b.followerFetches(1)
	b.Apply(&metadata.PartitionChangeRecord{PartitionID: 0, TopicID: nodetest.OrdersID, Leader: leader})
	return b
}

// code asks for orders-0 in one of the three ways, naming a leader epoch.
func (b *testBroker) codeFor(what string, epoch int32) int16 {
	b.T.Helper()
	switch what {
	case "Fetch":
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
		return (<-b.Send(b.T.Context(), req)).(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode
	case "ListOffsets":
		req := kmsg.NewPtrListOffsetsRequest()
		req.Version, req.ReplicaID = 8, -1
		t, p := kmsg.NewListOffsetsRequestTopic(), kmsg.NewListOffsetsRequestTopicPartition()
		p.CurrentLeaderEpoch, p.Timestamp = epoch, replicas.TimestampEarliest
		t.Topic, t.Partitions = "orders", append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		return (<-b.Send(b.T.Context(), req)).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode
	default:
		req := kmsg.NewPtrOffsetForLeaderEpochRequest()
		req.Version, req.ReplicaID = 4, -1
		t, p := kmsg.NewOffsetForLeaderEpochRequestTopic(), kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		p.CurrentLeaderEpoch, p.LeaderEpoch = epoch, 2
		t.Topic, t.Partitions = "orders", append(t.Partitions, p)
		req.Topics = append(req.Topics, t)
		return (<-b.Send(b.T.Context(), req)).(*kmsg.OffsetForLeaderEpochResponse).Topics[0].Partitions[0].ErrorCode
	}
}

// KIP-320: whoever asks names the leader epoch that it knows, and is told when that is not the one of here.
func TestLeaderEpochOfARequestIsCheckedAtLeadersAndFollowers(t *testing.T) {
	for leader, right := range map[ident.NodeID]int16{0: 0, 1: kerr.NotLeaderForPartition.Code} {
		b := epochTest(t, leader)
		for _, what := range []string{"Fetch", "ListOffsets", "OffsetForLeaderEpoch"} {
			for epoch, want := range map[int32]int16{-1: right, 2: kerr.FencedLeaderEpoch.Code, 3: right, 4: kerr.UnknownLeaderEpoch.Code} {
				if got := b.codeFor(what, epoch); got != want {
					t.Errorf("leader %d, %s in epoch %d: code %d, want %d", leader, what, epoch, got, want)
				}
			}
		}
	}
}

// KIP-951: who asked the wrong node is told who leads and where that is, in the versions that have room for it.
func TestWrongLeaderNamesTheRightOneAndItsEndpoint(t *testing.T) {
	b := epochTest(t, 1)
	for version, hint := range map[int16]bool{11: false, 12: true, 16: true} {
		for epoch, code := range map[int32]int16{3: kerr.NotLeaderForPartition.Code, 2: kerr.FencedLeaderEpoch.Code} {
			req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
			req.Version, req.Topics[0].Topic = version, "orders"
			wire.SetFetchReplica(req, -1, -1)
			req.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch
			resp := (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse)
			p := resp.Topics[0].Partitions[0]
			want := kmsg.FetchResponseTopicPartitionCurrentLeader{LeaderID: -1, LeaderEpoch: -1}
			if hint {
				want.LeaderID, want.LeaderEpoch = 1, 3
			}
			if p.ErrorCode != code || p.CurrentLeader.LeaderID != want.LeaderID || p.CurrentLeader.LeaderEpoch != want.LeaderEpoch {
				t.Errorf("version %d, epoch %d: code %d, leader %+v", version, epoch, p.ErrorCode, p.CurrentLeader)
			}
			if named := len(resp.Brokers) == 1 && resp.Brokers[0].NodeID == 1 && resp.Brokers[0].Host == "node.example" && resp.Brokers[0].Port == 9001; named != (version >= 16) {
				t.Errorf("version %d: endpoints %+v", version, resp.Brokers)
			}
		}
	}
	if got := b.Write("orders", 0, nodetest.OrdersID, "v"); got.ErrorCode != kerr.NotLeaderForPartition.Code || got.CurrentLeader.LeaderID != 1 || got.CurrentLeader.LeaderEpoch != 3 {
		t.Errorf("produce: %+v", got)
	}
}

// A consumer's rack comes with its fetch and the nodes' with their registrations; versions before 11 have no room for it.
func TestLeaderSendsAConsumerToItsRack(t *testing.T) {
	b := epochTest(t, 0)
	b.followerFetches(1)
	asked := func(version int16, rack string, changed ...metadata.Record) int32 {
		t.Helper()
		if len(changed) > 0 {
			b.Apply(changed...)
		}
		req := nodetest.FetchRequest(nodetest.OrdersID, 0, 1, 0)
		req.Version, req.Rack, req.Topics[0].Topic = version, rack, "orders"
		wire.SetFetchReplica(req, -1, -1)
		p := (<-b.Send(t.Context(), req)).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.HighWatermark != 1 || (len(p.RecordBatches) > 0) != (p.PreferredReadReplica < 0) {
			t.Errorf("version %d, rack %q: %+v", version, rack, p)
		}
		return p.PreferredReadReplica
	}
	for _, c := range []struct {
		version int16
		rack    string
		want    int32
	}{{16, "b", 1}, {11, "b", 1}, {10, "", -1}, {16, "", -1}, {16, "a", -1}, {16, "c", -1}} {
		if got := asked(c.version, c.rack); got != c.want {
			t.Errorf("version %d, rack %q: sent to %d, want %d", c.version, c.rack, got, c.want)
		}
	}
	// KAFKA-15390
	fenced := &metadata.BrokerRegistrationChangeRecord{BrokerID: 1, BrokerEpoch: 101, Fenced: 1}
	if got := asked(16, "b", fenced); got != -1 {
		t.Errorf("sent to %d, which is fenced", got)
	}
}
