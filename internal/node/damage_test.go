package node

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// segmentsOf lists the segments of a node's copy of partition 0.
func (c *testCluster) segmentsOf(id ident.NodeID, topic string) []string {
	c.t.Helper()
	found, err := filepath.Glob(filepath.Join(c.nodes[id].config.DataDir, topic+"-0", "*.log"))
	if err != nil {
		c.t.Fatal(err)
	}
	slices.Sort(found)
	return found
}

// content is all that a node's copy holds.
func (c *testCluster) content(id ident.NodeID, topic string) []byte {
	var all []byte
	for _, name := range c.segmentsOf(id, topic) {
		b, err := os.ReadFile(name)
		if err != nil {
			return nil
		}
		all = append(all, b...)
	}
	return all
}

func (c *testCluster) produceValue(client *kgo.Client, topic, value string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
		c.t.Fatal(err)
	}
}

// consumePadded reads n records and checks that they are there once and in order.
func (c *testCluster) consumePadded(topic string, n int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(60*time.Second))
	defer cancel()
	client := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	for seen := 0; seen < n; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			c.t.Fatalf("after %d records: %v", seen, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if want := fmt.Sprintf("record-%dx", seen); !strings.HasPrefix(string(r.Value), want) {
				c.t.Fatalf("offset %d holds %.20q, want %q", r.Offset, r.Value, want)
			}
			seen++
		})
	}
}

func TestRottenSegmentOfAFollowerAndThenOfTheLeaderIsRefilled(t *testing.T) {
	c := emptyCluster(t)
	c.prepare(1, 3)
	for id := range ident.NodeID(3) {
		c.nodes[id].config.ScrubInterval = 500 * time.Millisecond
	}
	c.startAll()
	c.waitReady(1000, 0, 1, 2)
	two, small := "2", "1048576"
	c.createTopic("orders", 1, 3, map[string]*string{"min.insync.replicas": &two, "segment.bytes": &small})
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	n := 0
	for pad := strings.Repeat("x", 250_000); n < 20; n++ {
		c.produceValue(client, "orders", fmt.Sprintf("record-%d", n)+pad)
	}
	inSync := func() error {
		now, err := c.partition("orders")
		if err != nil {
			return err
		}
		if len(now.ISR) != 3 || now.Leader < 0 {
			return fmt.Errorf("leader %d, ISR %v", now.Leader, now.ISR)
		}
		return nil
	}
	c.eventually("three in sync", inSync)
	for _, who := range []string{"follower", "leader"} {
		before, err := c.partition("orders")
		if err != nil {
			t.Fatal(err)
		}
		rotten := ident.NodeID(before.Leader)
		if who == "follower" {
			rotten = ident.NodeID((before.Leader + 1) % 3)
		}
		segments := c.segmentsOf(rotten, "orders")
		if len(segments) < 4 {
			t.Fatalf("segments %v", segments)
		}
		file, err := os.OpenFile(segments[1], os.O_RDWR, 0)
		if err == nil {
			_, err = file.WriteAt([]byte("rot"), 1000)
			file.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		c.eventually("the "+who+" has left, was refilled, and is back", func() error {
			now, err := c.partition("orders")
			switch {
			case err != nil:
				return err
			case now.LeaderEpoch < before.LeaderEpoch || who == "leader" && now.LeaderEpoch == before.LeaderEpoch:
				return fmt.Errorf("leader %d in epoch %d still", now.Leader, now.LeaderEpoch)
			}
			if err := inSync(); err != nil {
				return err
			}
			want := c.content((rotten+1)%3, "orders")
			if got := c.content(rotten, "orders"); !bytes.Equal(got, want) {
				return fmt.Errorf("the copies of %d and %d bytes differ", len(got), len(want))
			}
			if left, _ := filepath.Glob(filepath.Join(c.nodes[rotten].config.DataDir, "orders-0", "*.quarantine")); len(left) > 0 {
				return fmt.Errorf("%v is left", left)
			}
			return nil
		})
	}
	c.consumePadded("orders", n)
}

// corruptOnLeader writes 12 records, and overwrites the value of the second on the leader. No periodic scan runs.
func corruptOnLeader(t *testing.T, brokers int) (*testCluster, ident.NodeID) {
	c := newCluster(t, 1, brokers)
	for id := range ident.NodeID(brokers) {
		c.waitReady(id)
	}
	c.createTopic("orders", 1, int16(brokers), map[string]*string{"segment.bytes": new("1048576"), "min.insync.replicas": new("1")})
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for n := range 12 { // The first segment is sealed, so it does not count as recent.
		c.produceValue(producer, "orders", fmt.Sprintf("record-%d", n)+strings.Repeat("x", 100_000))
	}
	leader := ident.NodeID(c.inSync("orders", brokers).Leader)
	file, err := os.OpenFile(c.segmentsOf(leader, "orders")[0], os.O_RDWR, 0)
	c.must(err)
	defer file.Close()
	_, err = file.WriteAt([]byte("s"), int64(bytes.Index(c.content(leader, "orders"), []byte("record-1x"))))
	c.must(err)
	return c, leader
}

func (c *testCluster) waitForEventAt(id ident.NodeID, kind string, offset ident.Offset) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("node %d reports %s", id, kind), func() error {
		events := c.facts(id).Facts
		if !slices.ContainsFunc(events, func(f nodeapi.Fact) bool { return f.Kind == kind && f.From <= offset && offset < f.To }) {
			return fmt.Errorf("events: %v", events)
		}
		return nil
	})
}

func TestConsumerReceivesABatchThatIsCorruptOnTheLeaderFromAnotherReplica(t *testing.T) {
	t.Parallel()
	c, leader := corruptOnLeader(t, 2)
	c.consumePadded("orders", 12)
	c.waitForEventAt(leader, nodeapi.ReplicaRefilled, 1)
}

func TestLoweringTheReplicationFactorKeepsTheOnlyIntactCopy(t *testing.T) {
	t.Parallel()
	c, leader := corruptOnLeader(t, 2)
	c.must(c.reassign(c.client(), "orders", int32(leader)))
	c.moved("orders", int32(leader))
	c.gone(1-leader, "orders")
	c.consumePadded("orders", 12)
}

func TestOnlyReplicaServesTheRecordsAroundACorruptBatch(t *testing.T) {
	t.Parallel()
	c, leader := corruptOnLeader(t, 1)
	broker, topic := c.client().Broker(int(leader)), c.topicID("orders")
	fetch := func(offset int64) kmsg.FetchResponseTopicPartition {
		partition, request := kmsg.NewFetchRequestTopicPartition(), kmsg.NewPtrFetchRequest()
		partition.FetchOffset, partition.PartitionMaxBytes = offset, 1<<20
		request.Topics = []kmsg.FetchRequestTopic{{TopicID: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		response, err := request.RequestWith(c.patience(), broker)
		c.must(err)
		return response.Topics[0].Partitions[0]
	}
	if p := fetch(0); p.ErrorCode != kerr.KafkaStorageError.Code || len(p.RecordBatches) > 0 {
		t.Fatalf("the first fetch returned error %d and %d bytes", p.ErrorCode, len(p.RecordBatches))
	}
	c.waitForEventAt(leader, nodeapi.ReplicaDamaged, 1)
	for offset, want := range []int16{0, kerr.KafkaStorageError.Code, 0} {
		if p := fetch(int64(offset)); p.ErrorCode != want || len(p.RecordBatches) > 0 != (want == 0) {
			t.Errorf("offset %d: error %d and %d bytes, want error %d", offset, p.ErrorCode, len(p.RecordBatches), want)
		}
	}
}

func TestLeaderFindsACorruptBatchThatANewFollowerFetches(t *testing.T) {
	t.Parallel()
	c, leader := corruptOnLeader(t, 2)
	c.mustStop(1 - leader)
	c.replaceVolume(1 - leader)
	c.start(1 - leader)
	c.waitForEventAt(leader, nodeapi.ReplicaDamaged, 1)
}
