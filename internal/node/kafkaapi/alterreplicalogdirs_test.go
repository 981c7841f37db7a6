package kafkaapi

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func moveToDir(dir, topic string, index int32) *kmsg.AlterReplicaLogDirsRequest {
	return &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{index}}}},
	}}
}

// newBrokerWithOrders returns a broker that leads orders-0 and has no replica of orders-1.
func newBrokerWithOrders(t *testing.T) *testBroker {
	t.Helper()
	b := newTestBroker(t)
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 2, func(p *metadata.PartitionRecord) {
		if p.PartitionID == 1 {
			p.Replicas, p.ISR, p.Leader = []ident.NodeID{1}, []ident.NodeID{1}, 1
		}
	})...)
	return b
}

func TestAlterReplicaLogDirsAcceptsOnlyTheDataDirectory(t *testing.T) {
	b := newBrokerWithOrders(t)
	for request, want := range map[*kmsg.AlterReplicaLogDirsRequest]int16{
		moveToDir(b.dir.Path(), "orders", 0): 0,
		moveToDir("/other", "orders", 0):     kerr.LogDirNotFound.Code,
		moveToDir(b.dir.Path(), "orders", 1): kerr.ReplicaNotAvailable.Code,
		moveToDir(b.dir.Path(), "orders", 2): kerr.UnknownTopicOrPartition.Code,
		moveToDir(b.dir.Path(), "other", 0):  kerr.UnknownTopicOrPartition.Code,
	} {
		resp := (<-b.Send(t.Context(), request)).(*kmsg.AlterReplicaLogDirsResponse)
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
			t.Errorf("%+v: error code %d, want %d", request.Dirs, got, want)
		}
	}
}

func TestAlterReplicaLogDirsUsesTheLastDirectoryOfARepeatedPartition(t *testing.T) {
	b := newBrokerWithOrders(t)
	request := moveToDir("/other", "orders", 0)
	request.Dirs = append(request.Dirs, moveToDir(b.dir.Path(), "orders", 0).Dirs...)
	topics := (<-b.Send(t.Context(), request)).(*kmsg.AlterReplicaLogDirsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 || topics[0].Partitions[0].ErrorCode != 0 {
		t.Errorf("got %+v, want 1 partition without an error", topics)
	}
}
