package node

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/relay"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

const relayedBytes = `highwater_relay_received_bytes_total{path="bucket"}`

// Brokers 0 and 1 share a zone. The logs stay identical while the topic switches both ways, the store fails and the leader changes.
func TestFollowersInOtherZonesReplicateThroughTheBucket(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 3, nil)
	for id, rack := range []string{"a", "a", "b"} {
		c.nodes[ident.NodeID(id)].config.Rack = rack
	}
	c.run()
	c.createWithConfigs("orders", []int32{0, 1, 2}, topicconfig.RelayEnable, "true")
	producer, written := c.client(kgo.ProducerBatchCompression(kgo.NoCompression())), 0
	write := func() {
		t.Helper()
		c.fill(producer, "orders", written, written+90)
		written += 90
	}
	// writeUntil repeats writes until one of them raises a follower's metric, or does not.
	writeUntil := func(id ident.NodeID, metric string, rises bool) {
		t.Helper()
		c.eventually(fmt.Sprintf("%s of broker %d rises: %t", metric, id, rises), func() error {
			before, _ := c.metric(id, metric)
			write()
			after, err := c.metric(id, metric)
			if err == nil && after > before != rises {
				err = fmt.Errorf("it went from %v to %v", before, after)
			}
			return err
		})
	}
	writeUntil(2, relayedBytes, true)
	c.wantMetric(1, relayedBytes, 0)

	objects := filepath.Join(c.tiering.Bucket.Bucket, relay.Prefix)
	c.eventually("a file takes the place of the objects", func() error {
		_ = os.RemoveAll(objects) // The broker may be deleting some too.
		return os.WriteFile(objects, nil, 0o644)
	})
	writeUntil(0, `highwater_relay_failures_total{operation="upload"}`, true)
	c.must(os.Remove(objects))
	writeUntil(2, relayedBytes, true)

	c.configure("orders", topicconfig.RelayEnable, "false")
	writeUntil(2, relayedBytes, false)
	c.configure("orders", topicconfig.RelayEnable, "true")
	writeUntil(2, relayedBytes, true)
	c.inSync("orders", 3)

	c.mustStop(0)
	writeUntil(2, relayedBytes, true)
	c.expect("orders", 0, written)
	if one, two := c.content(1, "orders"), c.content(2, "orders"); len(one) == 0 || !bytes.Equal(one, two) {
		t.Errorf("the logs differ: %d and %d bytes", len(one), len(two))
	}
	c.mustStop(2)
	c.mustStop(1)
	if left, _ := os.ReadDir(objects); len(left) > 0 {
		t.Errorf("the stopped brokers have left %v", left)
	}
}
