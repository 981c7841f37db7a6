package node

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
)

func TestStuckRestoreDoesNotKeepReplicasOnAFullVolume(t *testing.T) {
	t.Parallel()
	c, disks := newUndoCluster(t, 1)
	c.createOn("orders", 0)
	c.produce(c.client(), "orders", 0, 100)
	deleted := c.delete("orders", 0)
	c.request("short", marks.TopicSource{Topic: "orders"}, map[string]string{"retention.ms": "1"})
	c.awaitProblem("short", "TopicMismatch")

	disks.exhaust(0, c.nodes[0].config.DataDir)
	c.waitMetric(0, "highwater_deleted_topic_dropped_bytes_total", atLeast(1000))
	disks.makeRoom(0, c.nodes[0].config.DataDir)
	c.eventually("the metadata has the loss", wait.True(func() bool { return deleted.Held(c.metadata.Image()).Empty() }))
	c.request("orders", marks.TopicSource{Topic: "orders"}, nil)
	c.awaitProblem("orders", "no broker has a replica")
}

func TestUndoOfATieredTopicTakesOnlyTheLostPartitionFromTheBucket(t *testing.T) {
	t.Parallel()
	tiered := prepareTiered(t, 1, withPoints).run()
	c := asUndoCluster(tiered.testCluster)
	c.createTopic("orders", 2, 1, map[string]*string{"remote.storage.enable": new("true")})
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	tiered.fill(producer, "orders", 0, 20)
	c.must(producer.ProduceSync(c.patience(), &kgo.Record{Topic: "orders", Partition: 1, Value: bulkyValue(0)}).FirstErr())
	pointsCluster{tiered, c.metadata}.requestPoint(2, nil)
	tiered.fill(producer, "orders", 20, 30)
	deleted := c.delete("orders", 0)
	c.mustStop(0)
	lost, err := filepath.Glob(filepath.Join(c.nodes[0].config.DataDir, "orders-1.*"))
	if c.must(err); len(lost) != 1 {
		t.Fatalf("partition 1 has the directories %v", lost)
	}
	c.must(os.RemoveAll(lost[0]))
	c.start(0)
	c.eventually("the metadata has the loss", wait.True(func() bool { return len(deleted.Held(c.metadata.Image()).Incomplete) == 1 }))

	c.alterRecords(marks.TopicRestore{
		TopicSource: marks.TopicSource{Requester: "uid", Topic: "orders"},
		Name:        "orders", MaxPartitions: 2, ReplicationFactor: 1, Configs: map[string]string{"remote.storage.enable": "true"},
	}.Set().Request())
	if undo := c.awaitUndo(deleted); len(undo.Losses) != 1 || !strings.Contains(undo.Losses[0], "partition 1") {
		t.Errorf("the undo lacks %v", undo.Losses)
	}
	for partition, records := range map[int32]int{0: 30, 1: 1} {
		consumer := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {partition: kgo.NewOffset().AtStart()}}))
		for ctx, next := tiered.deadline(), 0; next < records; {
			fetches := consumer.PollFetches(ctx)
			c.must(ctx.Err())
			for r := range fetches.RecordsAll() {
				if !slices.Equal(r.Value, bulkyValue(next)) {
					t.Fatalf("offset %d of partition %d is not record %d", r.Offset, partition, next)
				}
				next++
			}
		}
	}
}
