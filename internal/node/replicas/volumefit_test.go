package replicas

import (
	"strconv"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/node/config"
	"github.com/highwater-io/highwater/internal/node/logdir"
	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestDefaultSegmentSizeFitsVolumeAndRetention(t *testing.T) {
	for _, c := range []struct{ volume, replicas, retention, want int64 }{
		{1 << 30, 1, -1, 16 << 20},
		{1 << 30, 16, -1, 4 << 20},
		{1 << 30, 1000, -1, 1 << 20},
		{1 << 40, 64, -1, 1 << 30},
		{1 << 40, 1, 100 << 20, 25 << 20},
		{logdir.UnknownVolumeBytes, 4000, -1, 1 << 30},
	} {
		values := topicconfig.Values{SegmentBytes: 1 << 30, Delete: true, RetentionBytes: c.retention}
		if got := fitSegmentBytes(values, c.volume, c.replicas); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func ordersConfig(name string, number int) metadata.Record {
	value := strconv.Itoa(number)
	return &metadata.ConfigRecord{ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: name, Value: &value}
}

// This is the 1Gi sample at 1/16 scale. The periodic retention check never runs.
func TestSizeRetentionKeepsASmallVolumeFromFilling(t *testing.T) {
	const volume, partitions, retention, record = 64 << 20, 4, 12 << 20, 250 << 10
	disk := vfs.NewMem()
	disk.SetCapacity(nodetest.DataDir, volume)
	b := newTestBroker(t, disk)
	b.Register()
	b.Apply(append(nodetest.TopicRecords("orders", nodetest.OrdersID, partitions, nil), ordersConfig(topicconfig.RetentionBytes, retention))...)
	value := strings.Repeat("v", record)
	for i := range int32(2 * volume / record) {
		if code := b.Write("orders", i%partitions, nodetest.OrdersID, value).ErrorCode; code != 0 {
			t.Fatalf("error code %d after %d bytes: %v", code, i*record, b.env.Dir.Offline())
		}
		b.maintenance.queue.Wait()
		b.flusher.direct.Wait()
	}
	for index := range int32(partitions) {
		if size := b.hostedReplica(nodetest.OrdersID, index).partition.Log().Size(); size < retention || size > retention+2*config.MinSegmentBytes {
			t.Errorf("partition %d holds %d bytes, want %d plus at most 2 segments", index, size, retention)
		}
	}
}

func TestSegmentSizeFollowsReplicaCountUnlessAnUntieredTopicSetsIt(t *testing.T) {
	disk := vfs.NewMem()
	disk.SetCapacity(nodetest.DataDir, 1<<30)
	b := newTestBroker(t, disk)
	b.Register()
	expect := func(want int64, records ...metadata.Record) {
		t.Helper()
		b.Apply(records...)
		r := b.hostedReplica(nodetest.OrdersID, 0)
		b.maintenance.retain(b.T.Context(), r)
		if got := r.partition.Log().Settings().SegmentBytes; got != want {
			t.Errorf("segment size %d, want %d", got, want)
		}
	}
	other := nodetest.UUID(3, 77)
	expect(16<<20, nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	expect(4<<20, nodetest.TopicRecords("other", other, 15, nil)...)
	expect(16<<20, &metadata.RemoveTopicRecord{TopicID: other})
	expect(1<<30, ordersConfig(topicconfig.SegmentBytes, 1<<30))
	expect(16<<20, &metadata.ConfigRecord{
		ResourceType: metadata.ResourceTopic, ResourceName: "orders", Name: topicconfig.RemoteStorageEnable, Value: new("true"),
	})
	expect(4<<20, nodetest.TopicRecords("third", nodetest.UUID(3, 78), 15, nil)...)
	expect(2<<20, ordersConfig(topicconfig.SegmentBytes, 2<<20))
}
