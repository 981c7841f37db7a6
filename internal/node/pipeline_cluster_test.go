package node

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/delayproxy"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Followers of a distant leader pipeline their fetches. Their logs match through a reassignment and a leader change,
// and no response is sent twice.
func TestDistantFollowersPipelineAndKeepIdenticalLogs(t *testing.T) {
	t.Parallel()
	const records = 3000
	c := emptyCluster(t)
	c.prepare(1, 3)
	for id := range ident.NodeID(3) {
		config := &c.nodes[id].config
		proxy, err := delayproxy.Start("127.0.0.1:0", config.InternalListener, 10*time.Millisecond)
		c.must(err)
		t.Cleanup(proxy.Close)
		config.AdvertisedInternal = proxy.Addr()
	}
	c.startAll()
	c.waitReady(1000, 0, 1, 2)
	c.createOn("orders", 0, 1)
	client := c.client(kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(1<<10))
	written := 0
	write := func(n int) {
		t.Helper()
		batch := make([]*kgo.Record, n)
		for i := range batch {
			batch[i] = &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "record-%d", written+i)}
		}
		c.must(client.ProduceSync(t.Context(), batch...).FirstErr())
		written += n
	}
	write(records)
	c.waitMetric(1, "highwater_replication_pipelined_sessions", atLeast(1))
	write(records)
	c.wantMetric(1, "highwater_replication_pipeline_restarts_total", 0)

	c.must(c.reassign(client, "orders", 0, 1, 2))
	write(records)
	c.moved("orders", 0, 1, 2)
	c.mustStop(0)
	write(records)
	c.waitMetric(2, "highwater_replication_pipelined_sessions", atLeast(1))
	write(records)
	c.consume("orders", written)
	if one, two := c.content(1, "orders"), c.content(2, "orders"); len(one) == 0 || !bytes.Equal(one, two) {
		t.Errorf("the logs differ: %d and %d bytes", len(one), len(two))
	}
}
