package node

import (
	"context"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A follower that was away while the topic was written and compacted copies what is left, gaps and all, joins the ISR,
// and leads with the same end state; the producer goes on with its sequence numbers.
func TestLateFollowerOfACompactedTopicHasTheSameEndState(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.prepare(1, 3)
	for id := range ident.NodeID(3) {
		timing := &c.nodes[id].config.Timing
		timing.CleanerInterval, timing.CheckpointInterval = 100*time.Millisecond, 100*time.Millisecond
	}
	c.startAll()
	c.waitReady(0, 1, 2)
	ctx, cancel := context.WithTimeout(context.Background(), wait.Scaled(90*time.Second))
	defer cancel()
	admin := kadm.NewClient(c.client())
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis = 10_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "table", -1, -1
	assignment := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	assignment.Replicas = []int32{0, 1, 2}
	topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	for name, value := range map[string]string{
		"cleanup.policy": "compact", "max.compaction.lag.ms": "100", "delete.retention.ms": "0", "min.insync.replicas": "1",
	} {
		config := kmsg.NewCreateTopicsRequestTopicConfig()
		config.Name, config.Value = name, &value
		topic.Configs = append(topic.Configs, config)
	}
	create.Topics = append(create.Topics, topic)
	if resp, err := create.RequestWith(ctx, c.client()); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("create: %+v, %v", resp, err)
	}
	if err := c.stop(2); err != nil {
		t.Fatal(err)
	}
	producer := c.client(kgo.DefaultProduceTopic("table"))
	want := map[string]string{}
	write := func(key string, value []byte) {
		t.Helper()
		if err := producer.ProduceSync(ctx, &kgo.Record{Key: []byte(key), Value: value}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if delete(want, key); value != nil {
			want[key] = string(value)
		}
	}
	round := 0
	writeRound := func() {
		for i := range 20 {
			key := fmt.Sprintf("key-%d", i%7)
			if i%7 == round%7 {
				write(key, nil)
			} else {
				write(key, fmt.Appendf(nil, "%d of round %d", i, round))
			}
		}
		round++
	}
	compacted := func() error {
		_, records, err := c.table(ctx, "table")
		if err != nil {
			return err
		}
		if records > 8 { // 7 keys, and the one that may still be in the segment being written
			return fmt.Errorf("%d records are there", records)
		}
		return nil
	}
	for range 3 {
		writeRound()
		c.eventually("the leader's log is compacted", compacted)
	}
	c.start(2)
	c.waitReady(2)
	inSync := func(n int) func() error {
		return func() error {
			topics, err := admin.ListTopics(ctx, "table")
			if err != nil {
				return err
			}
			if isr := topics["table"].Partitions[0].ISR; len(isr) != n {
				return fmt.Errorf("ISR %v", isr)
			}
			return nil
		}
	}
	c.eventually("the late follower is in sync", inSync(3))
	writeRound()
	c.eventually("the late follower has all", inSync(3))
	for _, id := range []ident.NodeID{0, 1} { // then node 2 leads
		if err := c.stop(id); err != nil {
			t.Fatal(err)
		}
	}
	same := func() error { // errors are of connections to the nodes that stopped
		got, _, err := c.table(ctx, "table")
		if err == nil && !maps.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
		return err
	}
	c.eventually("the state is read from node 2", same)
	write("key-0", []byte("last"))
	c.eventually("the state is read from node 2 again", same)
}

// table reads a topic from its beginning and returns the last value of each key, and how many records there are.
func (c *testCluster) table(ctx context.Context, topic string) (map[string]string, int, error) {
	c.t.Helper()
	client := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	if err != nil {
		return nil, 0, err
	}
	end, _ := ends.Lookup(topic, 0)
	if end.Err != nil {
		return nil, 0, end.Err
	}
	table, n := map[string]string{}, 0
	for at := int64(0); at < end.Offset; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return nil, 0, fmt.Errorf("at %d of %d: %w", at, end.Offset, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			n++
			at = r.Offset + 1
			if delete(table, string(r.Key)); r.Value != nil {
				table[string(r.Key)] = string(r.Value)
			}
		})
	}
	return table, n, nil
}
