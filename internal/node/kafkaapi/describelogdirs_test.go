package kafkaapi

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func (b *testBroker) describeDir(t *testing.T, version int16, topics []kmsg.DescribeLogDirsRequestTopic) kmsg.DescribeLogDirsResponseDir {
	t.Helper()
	body := &kmsg.DescribeLogDirsRequest{Version: version, Topics: topics}
	resp := roundTrip(t, Backends{Broker: b.Broker, Authorizer: wire.AllowAll{}}, wire.External, wire.Anonymous, body).(*kmsg.DescribeLogDirsResponse)
	if resp.ErrorCode != 0 || len(resp.Dirs) != 1 || resp.Dirs[0].Dir != b.dir.Path() {
		t.Fatalf("got %+v, want directory %s", resp, b.dir.Path())
	}
	return resp.Dirs[0]
}

func TestDescribeLogDirsListsTheRequestedLocalReplicas(t *testing.T) {
	b := newTestBroker(t)
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 3, func(p *metadata.PartitionRecord) {
		if p.PartitionID == 2 {
			p.Replicas, p.ISR, p.Leader = []ident.NodeID{1}, []ident.NodeID{1}, 1
		}
	})...)
	b.Apply(nodetest.TopicRecords("audit", ident.UUID{7}, 1, nil)...)
	b.MustWrite("orders", 1, nodetest.OrdersID, "value")
	records, _, err := b.hostedReplica(nodetest.OrdersID, 1).Read(nil, ident.UnknownEpoch, 0, 1<<20)
	if err != nil || len(records) == 0 {
		t.Fatalf("read %d bytes: %v", len(records), err)
	}
	written := fmt.Sprintf("orders-1: %d", len(records))
	type topics = []kmsg.DescribeLogDirsRequestTopic
	for name, c := range map[string]struct {
		topics topics
		want   []string
	}{
		"null":                      {nil, []string{"audit-0: 0", "orders-0: 0", written}},
		"empty":                     {topics{}, nil},
		"repeated":                  {topics{{Topic: "orders", Partitions: []int32{1, 1}}, {Topic: "orders", Partitions: []int32{1}}}, []string{written}},
		"unknown or on other nodes": {topics{{Topic: "orders", Partitions: []int32{-1, 2, 3}}, {Topic: "other", Partitions: []int32{0}}}, nil},
	} {
		for version := int16(1); version <= 4; version++ {
			var got []string
			for _, topic := range b.describeDir(t, version, c.topics).Topics {
				for _, p := range topic.Partitions {
					got = append(got, fmt.Sprintf("%s-%d: %d", topic.Topic, p.Partition, p.Size))
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s, version %d: got %q, want %q", name, version, got, c.want)
			}
		}
	}
}

func TestDescribeLogDirsReportsTheVolume(t *testing.T) {
	b := newTestBroker(t)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	if dir := b.describeDir(t, 4, nil); dir.TotalBytes != -1 || dir.UsableBytes != -1 {
		t.Errorf("volume of unknown size: %+v", dir)
	}
	b.dir.Unguarded().(*vfs.Mem).SetCapacity(b.dir.Path(), 1<<30)
	b.MustWrite("orders", 0, nodetest.OrdersID, "value")
	if dir := b.describeDir(t, 4, nil); dir.TotalBytes != 1<<30 || dir.UsableBytes <= 0 || dir.UsableBytes >= dir.TotalBytes {
		t.Errorf("volume of 1 GiB: %+v", dir)
	}
	_ = b.dir.Fail("write", syscall.EIO)
	if dir := b.describeDir(t, 4, nil); dir.ErrorCode != kerr.KafkaStorageError.Code || len(dir.Topics) != 0 || dir.TotalBytes != -1 {
		t.Errorf("offline directory: %+v", dir)
	}
}
