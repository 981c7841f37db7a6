package node

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/delayproxy"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// flipBit inverts one bit of a file.
func (c *testCluster) flipBit(path string, position int64) {
	c.t.Helper()
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	c.must(err)
	defer file.Close()
	var b [1]byte
	_, err = file.ReadAt(b[:], position)
	c.must(err)
	b[0] ^= 1
	_, err = file.WriteAt(b[:], position)
	c.must(err)
}

// digest hashes the segments of a replica of partition 0, which may be too large for content.
func (c *testCluster) digest(id ident.NodeID, topic string) (string, error) {
	hash := sha256.New()
	for _, path := range c.segmentsOf(id, topic) {
		file, err := os.Open(path)
		if err != nil {
			return "", err
		}
		_, err = io.Copy(hash, file)
		file.Close()
		if err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}

func (c *testCluster) hasDigest(id ident.NodeID, topic, want string) error {
	got, err := c.digest(id, topic)
	if err == nil && got != want {
		err = fmt.Errorf("broker %d has %s, want %s", id, got, want)
	}
	return err
}

// countBytesBetweenBrokers puts a proxy before the internal listeners of prepared brokers. The result reads their total.
func (c *testCluster) countBytesBetweenBrokers(ids ...ident.NodeID) func() int64 {
	var proxies []*delayproxy.Proxy
	for _, id := range ids {
		config := &c.nodes[id].config
		proxy, err := delayproxy.Start("127.0.0.1:0", config.InternalListener, 0)
		c.must(err)
		c.t.Cleanup(proxy.Close)
		config.AdvertisedInternal = proxy.Addr()
		proxies = append(proxies, proxy)
	}
	return func() (total int64) {
		for _, proxy := range proxies {
			total += proxy.Bytes()
		}
		return total
	}
}

// writeUntilStopped produces small records without retries. The result stops it, and returns their number.
func (c *testCluster) writeUntilStopped(topic string) (stop func() (int, error)) {
	producer := c.client(kgo.RecordRetries(0))
	c.produceValue(producer, topic, "first")
	ctx, cancel := context.WithCancel(c.t.Context())
	done := make(chan error, 1)
	var written int
	go func() {
		var err error
		for ; err == nil && ctx.Err() == nil; written++ {
			err = producer.ProduceSync(c.t.Context(), &kgo.Record{Topic: topic, Value: []byte("during")}).FirstErr()
			pace()
		}
		done <- err
	}()
	return func() (int, error) {
		cancel()
		err := <-done
		return written, err
	}
}

func TestRepairOfOneBatchCopiesLittleAndFailsNoWrite(t *testing.T) {
	const batchBytes = 500_000
	segmentBytes := 1 << 30
	if testing.Short() {
		segmentBytes = 48 << 20
	}
	c := emptyCluster(t)
	c.prepare(1, 3)
	betweenBrokers := c.countBytesBetweenBrokers(0, 1, 2)
	c.startAll()
	c.waitReady(0, 1, 2)
	c.createTopic("orders", 1, 3, map[string]*string{"min.insync.replicas": new("2"), "segment.bytes": new(fmt.Sprint(segmentBytes))})
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for range segmentBytes/batchBytes + 1 {
		c.produceValue(producer, "orders", strings.Repeat("x", batchBytes))
	}
	leader := ident.NodeID(c.inSync("orders", 3).Leader)
	follower := (leader + 1) % 3
	c.mustStop(follower)
	c.flipBit(c.segmentsOf(follower, "orders")[0], int64(segmentBytes/100))
	c.nodes[follower].config.ScrubInterval = time.Duration(segmentBytes>>20) * 10 * time.Millisecond

	before := betweenBrokers()
	stop := c.writeUntilStopped("orders")
	c.start(follower)
	c.waitReady(follower)
	c.waitForEventAt(follower, nodeapi.ReplicaRefilled, ident.Offset(segmentBytes/100/batchBytes))
	c.inSync("orders", 3)
	written, err := stop()
	if err != nil {
		t.Fatalf("write %d failed during the repair: %v", written, err)
	}

	transferred := betweenBrokers() - before
	t.Logf("the brokers exchanged %d bytes for a segment of %d and %d writes", transferred, segmentBytes, written)
	if transferred > 16<<20 {
		t.Errorf("the brokers exchanged %d bytes to repair a batch of %d", transferred, batchBytes)
	}
	c.waitMetric(follower, `highwater_log_repaired_bytes_total{source="replica"}`, atLeast(batchBytes))
	c.eventually("the replicas are equal", func() error {
		want, err := c.digest(leader, "orders")
		if err != nil {
			return err
		}
		return c.hasDigest(follower, "orders", want)
	})
}

func TestOnlyReplicaIsRepairedFromTheBucket(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createWithConfigs("orders", []int32{0}, "remote.storage.enable", "true", "segment.bytes", "1048576")
	c.fill(c.producer(), "orders", 0, 350)
	c.eventually("2 segments are uploaded", func() error {
		if objects := c.objects(c.topicID("orders")); len(objects) < 2 {
			return fmt.Errorf("the bucket has %v", objects)
		}
		return nil
	})
	want, err := c.digest(0, "orders")
	c.must(err)
	c.mustStop(0)
	segments := c.segmentsOf(0, "orders")
	c.must(os.Truncate(segments[0], 300_000))
	c.flipBit(segments[1], 500_000)
	c.start(0)

	c.expect("orders", 0, 350)
	c.waitMetric(0, `highwater_log_repaired_bytes_total{source="bucket"}`, atLeast(700_000))
	c.eventually("the replica is whole again", func() error { return c.hasDigest(0, "orders", want) })
}
