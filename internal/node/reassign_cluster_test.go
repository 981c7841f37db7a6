package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/node/nodetest"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// reassign asks a data node, which passes it on.
func (c *testCluster) reassign(client *kgo.Client, topic string, replicas ...int32) error {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(30*time.Second))
	defer cancel()
	answer, err := nodetest.Reassignment(topic, 0, replicas...).RequestWith(ctx, client)
	if err != nil {
		c.t.Fatal(err)
	}
	return errors.Join(kerr.ErrorForCode(answer.ErrorCode), kerr.ErrorForCode(answer.Topics[0].Partitions[0].ErrorCode))
}

// createOn makes a topic with one partition on the nodes.
func (c *testCluster) createOn(topic string, replicas ...int32) {
	c.t.Helper()
	c.createWithConfigs(topic, replicas)
}

// createWithConfigs is createOn with configs, given as names and values. They apply from the first record on.
func (c *testCluster) createWithConfigs(topic string, replicas []int32, configs ...string) {
	c.t.Helper()
	r := kmsg.NewPtrCreateTopicsRequest()
	t, a := kmsg.NewCreateTopicsRequestTopic(), kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	a.Replicas = replicas
	t.Topic, t.NumPartitions, t.ReplicationFactor, t.ReplicaAssignment = topic, -1, -1, append(t.ReplicaAssignment, a)
	for pair := range slices.Chunk(configs, 2) {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: pair[0], Value: &pair[1]})
	}
	r.Topics = append(r.Topics, t)
	answer, err := r.RequestWith(c.t.Context(), c.client())
	if err != nil || answer.Topics[0].ErrorCode != 0 {
		c.t.Fatal(err, answer)
	}
}

// moved waits until the partition is on the nodes, all in sync, and led by one of them.
func (c *testCluster) moved(topic string, replicas ...int32) kadm.PartitionDetail {
	c.t.Helper()
	var p kadm.PartitionDetail
	c.eventually("the move", func() (err error) {
		p, err = c.partition(topic)
		isr := slices.Sorted(slices.Values(p.ISR))
		if err == nil && (!slices.Equal(p.Replicas, replicas) || !slices.Equal(isr, slices.Sorted(slices.Values(replicas))) || !slices.Contains(replicas, p.Leader)) {
			err = fmt.Errorf("replicas %v, in sync %v, leader %d", p.Replicas, p.ISR, p.Leader)
		}
		return err
	})
	return p
}

// directories are the node's that belong to a topic's partition 0, whatever their suffix.
func (c *testCluster) directories(id ident.NodeID, topic string) []string {
	c.t.Helper()
	found, err := filepath.Glob(filepath.Join(c.nodes[id].config.DataDir, topic+"-0*"))
	if err != nil {
		c.t.Fatal(err)
	}
	return found
}

func (c *testCluster) gone(id ident.NodeID, topic string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("the directory of %s on node %d is gone", topic, id), func() error {
		if found := c.directories(id, topic); len(found) > 0 {
			return fmt.Errorf("%v", found)
		}
		return nil
	})
}

// A partition is moved, doubled, cancelled and moved away from its leader by requests to a data node, while one client
// writes and another reads: nothing is lost, the reader never stands still for long (KAFKA-9212), and who has no replica
// any more has no directory (KAFKA-13972).
func TestPartitionIsMovedUnderItsClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 3)
	c.waitReady(1000, 0, 1, 2)
	c.createOn("orders", 0, 1)
	soon := kgo.MetadataMinAge(100 * time.Millisecond) // else the clients themselves wait five seconds between two moves
	client := c.client(soon, kgo.RequiredAcks(kgo.AllISRAcks()))
	c.produce(client, "orders", 0, 200)

	reader := c.client(soon, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().At(0)}}))
	var read atomic.Int64
	var longest, last atomic.Int64
	last.Store(time.Now().UnixNano())
	reading, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for reading.Err() == nil {
			reader.PollFetches(reading).EachRecord(func(r *kgo.Record) {
				if want := fmt.Sprintf("record-%d", read.Load()); string(r.Value) != want {
					t.Errorf("offset %d holds %q, want %q", r.Offset, r.Value, want)
				}
				now := time.Now().UnixNano()
				longest.Store(max(longest.Load(), now-last.Load()))
				last.Store(now)
				read.Add(1)
			})
		}
	})
	var written atomic.Int64
	written.Store(200)
	running.Go(func() {
		for i := 200; reading.Err() == nil; i++ {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "record-%d", i)}).FirstErr(); err != nil {
				t.Errorf("record %d: %v", i, err)
				return
			}
			written.Add(1)
			pace()
		}
	})
	epoch := int32(-1)
	for _, step := range [][]int32{{0, 2}, {0, 1, 2}, {1}, {2, 0}} {
		if err := c.reassign(client, "orders", step...); err != nil {
			t.Fatalf("%v: %v", step, err)
		}
		p := c.moved("orders", step...)
		if len(step) != 3 && p.LeaderEpoch <= epoch { // somebody left
			t.Errorf("%v: leader epoch %d, it was %d", step, p.LeaderEpoch, epoch)
		}
		epoch = p.LeaderEpoch
		before := written.Load() + 1 // one may be on its way
		c.eventually("the reader gets what is written after the move", func() error {
			if got := read.Load(); got <= before {
				return fmt.Errorf("it has %d records, and %d are older", got, before)
			}
			return nil
		})
		for id := range ident.NodeID(3) {
			if !slices.Contains(step, int32(id)) {
				c.gone(id, "orders")
			}
		}
	}
	stop()
	running.Wait()
	c.consume("orders", int(written.Load()))
	if gap := time.Duration(longest.Load()); gap > wait.Scaled(5*time.Second) {
		t.Errorf("the reader stood still for %s", gap)
	}
	if err := c.reassign(client, "orders"); !errors.Is(err, kerr.NoReassignmentInProgress) {
		t.Errorf("cancelled without a move: %v", err)
	}
}

// A move to a node that is down does not end; it is listed, and cancelled, and the node has nothing of it afterwards.
func TestCancelledMoveLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 3)
	c.waitReady(1000, 0, 1, 2)
	c.createOn("orders", 0)
	client := c.client()
	c.produce(client, "orders", 0, 10)
	if err := c.stop(2); err != nil {
		t.Fatal(err)
	}
	if err := c.reassign(client, "orders", 1, 2); err != nil {
		t.Fatal(err)
	}
	c.eventually("1 has a copy", func() error {
		p, err := c.partition("orders")
		if err == nil && !slices.Contains(p.ISR, 1) {
			err = fmt.Errorf("in sync %v", p.ISR)
		}
		return err
	})
	list, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(t.Context(), client) // of all topics
	if err != nil {
		t.Fatal(err)
	}
	if len(list.Topics) != 1 || list.Topics[0].Topic != "orders" || len(list.Topics[0].Partitions) != 1 {
		t.Fatalf("under way: %+v", list)
	}
	if p := list.Topics[0].Partitions[0]; !slices.Equal(p.AddingReplicas, []int32{1, 2}) || !slices.Equal(p.RemovingReplicas, []int32{0}) || !slices.Equal(p.Replicas, []int32{1, 2, 0}) {
		t.Errorf("under way: %+v", p)
	}
	if err := c.reassign(client, "orders"); err != nil {
		t.Fatal(err)
	}
	c.moved("orders", 0)
	c.gone(1, "orders")
	c.start(2)
	c.waitReady(2)
	c.gone(2, "orders")
	// The node tells so itself, as of metadata that it has applied.
	c.eventually("nothing is left over", func() error {
		page, _, err := c.told(2)
		if err == nil && (page.MetadataOffset == 0 || len(page.Leftovers) > 0 || !slices.ContainsFunc(page.Facts, func(f nodeapi.Fact) bool { return f.Kind == nodeapi.StraysCleared })) {
			err = fmt.Errorf("left over %v as of %d", page.Leftovers, page.MetadataOffset)
		}
		return err
	})
	c.consume("orders", 10)
	// Another topic of that name finds nothing of it where the copies were (KAFKA-13972).
	if _, err := kadm.NewClient(client).DeleteTopics(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	c.createOn("orders", 1, 2)
	c.moved("orders", 1, 2)
	c.produce(c.client(kgo.RequiredAcks(kgo.AllISRAcks())), "orders", 0, 5)
	c.consume("orders", 5)
}

// KAFKA-10371: of a hundred partitions that a node follows one goes, under load; the others go on.
func TestRemovalOfOneReplicaStopsNoOtherFetch(t *testing.T) {
	const partitions = 100
	c := newCluster(t, 1, 2)
	c.waitReady(1000, 0, 1)
	c.createTopic("orders", partitions, 2, nil)
	c.createOn("other", 0, 1)
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequiredAcks(kgo.AllISRAcks()))
	write := func(round int) {
		t.Helper()
		var records []*kgo.Record
		for i := range int32(partitions) {
			records = append(records, &kgo.Record{Topic: "orders", Partition: i, Value: fmt.Appendf(nil, "%d", round)})
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
	}
	write(0)
	removed := make(chan error, 1)
	go func() { removed <- c.reassign(client, "other", 0) }()
	for round := range 20 {
		write(1 + round)
	}
	if err := <-removed; err != nil {
		t.Fatal(err)
	}
	c.gone(1, "other")
	write(21)
	details, err := kadm.NewClient(client).ListTopics(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range details["orders"].Partitions {
		if len(p.ISR) != 2 {
			t.Errorf("partition %d: in sync %v: acks=all did not wait for both", p.Partition, p.ISR)
		}
	}
	if _, err := os.Stat(filepath.Join(c.nodes[1].config.DataDir, "orders-0")); err != nil {
		t.Error(err)
	}
}

// A topic is deleted and made again while one of its nodes is down. The first image that the node sees has the namesake,
// whose directory is taken: it copies the new topic's records, and leads with those alone.
func TestNodeThatMissedADeletionCopiesTheNamesake(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	c.waitReady(1000, 0, 1)
	c.createOn("orders", 0, 1)
	c.moved("orders", 0, 1)
	client := c.client()
	for range 5 {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("of the old topic")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.stop(1); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(c.client()).DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	c.endGracePeriod()
	c.gone(0, "orders")
	c.createOn("orders", 0)
	c.produce(c.client(), "orders", 0, 10)
	if err := c.reassign(c.client(), "orders", 1); err != nil {
		t.Fatal(err)
	}
	c.start(1)
	c.moved("orders", 1)
	c.consume("orders", 10)
}
