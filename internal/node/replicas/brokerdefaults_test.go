package replicas

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestDynamicBrokerDefaultsApplyToOpenReplicasInOrderOfPrecedence(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register(1)
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	for _, step := range []struct {
		what     string
		record   metadata.Record
		accepted bool
	}{
		{"another broker's limit", brokerConfig("1", "message.max.bytes", "100"), true},
		{"the cluster's limit", brokerConfig("", "message.max.bytes", "100"), false},
		{"this broker's limit", brokerConfig("0", "message.max.bytes", "2000"), true},
		{"the topic's limit", ordersConfig(topicconfig.MaxMessageBytes, 100), false},
		{"removing the topic's limit", ordersList(topicconfig.MaxMessageBytes, ""), true},
		{"removing this broker's limit", brokerConfig("0", "message.max.bytes", ""), false},
		{"removing the cluster's limit", brokerConfig("", "message.max.bytes", ""), true},
	} {
		b.Apply(step.record)
		want := kerr.MessageTooLarge.Code
		if step.accepted {
			want = 0
		}
		if got := b.Write("orders", 0, nodetest.OrdersID, strings.Repeat("v", 1000)).ErrorCode; got != want {
			t.Errorf("after %s: error code %d, want %d", step.what, got, want)
		}
	}
}

func TestDynamicBrokerDefaultsControlSegmentsAndRetention(t *testing.T) {
	disk := vfs.NewMem()
	disk.SetCapacity(nodetest.DataDir, 64<<20) // which would get segments of 1 MiB
	b := newTestBroker(t, disk)
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.Apply(brokerConfig("", "log.segment.bytes", "2097152"), brokerConfig("", "log.retention.ms", "-1"))
	for range 5 {
		b.MustWrite("orders", 0, nodetest.OrdersID, strings.Repeat("v", 1_000_000))
	}
	r := b.hostedReplica(nodetest.OrdersID, 0)
	expectStart := func(want int) {
		t.Helper()
		b.maintenance.queue.Wait()
		b.flusher.direct.Wait()
		b.maintenance.retain(t.Context(), r)
		if got := r.partition.Log().StartOffset(); int(got) != want {
			t.Errorf("the log starts at %d, want %d", got, want)
		}
	}
	expectStart(0)
	b.Apply(brokerConfig("0", "log.retention.bytes", "2500000"))
	expectStart(2)
}

func TestDynamicBrokerDefaultsControlCompressionAndTimestamps(t *testing.T) {
	b := newTestBroker(t, vfs.NewMem())
	b.Register()
	b.Apply(nodetest.TopicRecords("orders", nodetest.OrdersID, 1, nil)...)
	b.Apply(brokerConfig("", "compression.type", "zstd"))
	b.MustWrite("orders", 0, nodetest.OrdersID, strings.Repeat("v", 10_000))
	if size := b.hostedReplica(nodetest.OrdersID, 0).partition.Log().Size(); size > 1000 {
		t.Errorf("the batch was stored in %d bytes", size)
	}
	b.Apply(brokerConfig("0", "log.message.timestamp.before.max.ms", "60000"))
	from1970 := batch.NewBuilder(0, -1, 1000).Append(nil, nil).Build()
	if got := b.WriteBatch("orders", 0, nodetest.OrdersID, from1970).ErrorCode; got != kerr.InvalidTimestamp.Code {
		t.Errorf("an old record got error code %d", got)
	}
}
