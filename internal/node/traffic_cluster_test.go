package node

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// wantFlow repeats act until a broker reports a flow for the topic orders.
func (c *testCluster) wantFlow(id ident.NodeID, flow nodeapi.Flow, act func()) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	_, err := admin.AlterBrokerConfigs(c.t.Context(), []kadm.AlterConfig{{Name: "highwater.traffic.window.ms", Value: new("10000")}})
	c.must(err)
	orders := c.topicID("orders")
	c.eventually("the broker reports the flow", func() error {
		act()
		var report nodeapi.Traffic
		_, body := c.probe(id, nodeapi.TrafficPath)
		if json.Unmarshal([]byte(body), &report) != nil || !slices.ContainsFunc(report.Partitions, func(p nodeapi.PartitionTraffic) bool {
			return p.TopicID == orders && p.Bytes[flow][0] > 0
		}) {
			return errors.New(body)
		}
		return nil
	})
}

func TestTrafficIncludesQueues(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest")
	producer, consumer := c.client(), c.queueConsumer(queueGroup, "orders")
	c.wantFlow(0, nodeapi.FlowRead, func() {
		c.produce(producer, "orders", 0, 1)
		c.takeFromQueue(consumer, 1, kgo.AckAccept)
	})
}

func TestTrafficIncludesMirrors(t *testing.T) {
	t.Parallel()
	c := newMirroredCluster(t)
	producer := c.source.client()
	c.wantFlow(0, nodeapi.FlowWrite, func() { c.source.produce(producer, "orders", 0, 1) })
}

func TestTrafficIncludesReadsFromAFollower(t *testing.T) {
	t.Parallel()
	c := rackedCluster(t, func(*Config) {})
	follower := ident.NodeID(c.wholeISR(3).Leader+1) % 3
	producer, consumer := c.client(), c.client(kgo.Rack(c.nodes[follower].config.Rack), kgo.ConsumeTopics("orders"))
	c.wantFlow(follower, nodeapi.FlowRackRead, func() {
		c.produce(producer, "orders", 0, 1)
		consumer.PollFetches(c.patience())
	})
}
