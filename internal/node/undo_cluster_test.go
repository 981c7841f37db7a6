package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/internal/wire/observer"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
	"github.com/highwater-io/highwater/pkg/release"
)

// undoCluster does the operator's part for deleted topics.
type undoCluster struct {
	*testCluster
	metadata *observer.Observer
}

func newUndoCluster(t *testing.T, brokers int) (undoCluster, *memDisks) {
	t.Helper()
	c, disks := newMemCluster(t, false, brokers)
	return asUndoCluster(c), disks
}

// exhaust leaves no free space, on a volume that is large enough to have a share that should be free. A broker notices that
// without a write that fails.
func (d *memDisks) exhaust(id ident.NodeID, dir string) { d.mem[id].SetCapacity(dir, 1000) }

func asUndoCluster(c *testCluster) undoCluster {
	c.t.Helper()
	c.finalizeUpgrade()
	return undoCluster{c, c.observe()}
}

// finalizeUpgrade does what the operator does for a new cluster.
func (c *testCluster) finalizeUpgrade() {
	c.t.Helper()
	c.raiseFeature(metadata.FeatureFormat, int16(release.Current))
}

func (c *testCluster) alterRecords(request *kmsg.IncrementalAlterConfigsRequest) {
	c.t.Helper()
	if r := c.askController(1000, request).(*kmsg.IncrementalAlterConfigsResponse); r.Resources[0].ErrorCode != 0 {
		c.t.Fatalf("got %+v", r)
	}
}

// endGracePeriod makes all deletions final, also the later ones.
func (c *testCluster) endGracePeriod() {
	c.t.Helper()
	c.alterRecords(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: brokerconfig.DeletionGrace, Value: new("0")}},
	}}})
}

// delete returns once the given brokers have reported their replicas.
func (c undoCluster) delete(topic string, brokers ...ident.NodeID) (deleted deletedtopic.Topic) {
	c.t.Helper()
	id := c.topicID(topic)
	_, err := kadm.NewClient(c.client()).DeleteTopic(c.patience(), topic)
	c.must(err)
	c.eventually("the brokers report the replicas of "+topic, wait.True(func() (kept bool) {
		image := c.metadata.Image()
		deleted, kept = deletedtopic.Find(image, topic, id)
		return kept && !slices.ContainsFunc(brokers, func(id ident.NodeID) bool {
			_, reported := deleted.Holding(image, id)
			return !reported
		})
	}))
	return deleted
}

func (c undoCluster) request(name string, source marks.TopicSource, configs map[string]string) {
	c.t.Helper()
	source.Requester = fmt.Sprint(time.Now().UnixNano())
	c.alterRecords(marks.TopicRestore{TopicSource: source, Name: name, MaxPartitions: 1, ReplicationFactor: 1, Configs: configs}.Set().Request())
}

func (c undoCluster) awaitProblem(name, text string) {
	c.t.Helper()
	c.eventually("the restore of "+name+" reports "+text, func() error {
		r, _ := marks.TopicRestoreOf(c.metadata.Image(), name)
		if r.Begun() {
			c.t.Fatalf("the restore has begun: %+v", r)
		}
		if !strings.Contains(r.Problem.Reason+" "+r.Problem.Message, text) {
			return fmt.Errorf("it reports %+v", r.Problem)
		}
		return nil
	})
}

func (c undoCluster) awaitUndo(deleted deletedtopic.Topic) (undo deletedtopic.Undo) {
	c.t.Helper()
	c.eventually("the deletion of "+deleted.Name+" is undone", wait.True(func() bool {
		undo, _ = deletedtopic.UndoOf(c.metadata.Image(), deleted.ID)
		return undo.Offset == deleted.Offset
	}))
	return undo
}

// undo restores a deleted topic, and expects no loss.
func (c undoCluster) undo(deleted deletedtopic.Topic, name string, configs map[string]string) {
	c.t.Helper()
	c.request(name, marks.TopicSource{Topic: deleted.ID.String()}, configs)
	if undo := c.awaitUndo(deleted); len(undo.Losses) > 0 {
		c.t.Fatalf("the undo lacks %v", undo.Losses)
	}
}

// expectOffsets checks a group's offsets for partition 0 of all topics.
func (c undoCluster) expectOffsets(id string, want map[string]int64) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	c.eventually("the offsets of "+id, func() error {
		offsets, err := admin.FetchOffsets(c.t.Context(), id)
		got := map[string]int64{}
		offsets.Each(func(o kadm.OffsetResponse) { got[o.Topic] = o.At })
		if err == nil && !maps.Equal(got, want) {
			err = fmt.Errorf("got %v, want %v", got, want)
		}
		return err
	})
}

func TestUndoReturnsEveryRecordAndOffsetWithoutABucket(t *testing.T) {
	t.Parallel()
	c, disks := newUndoCluster(t, 3)
	c.createOn(group.OffsetsTopic, 0)
	c.createOn("orders", 0, 1, 2)
	c.produce(c.client(), "orders", 0, 100)
	c.commitOffset("readers", 42)
	first := c.delete("orders", 0, 1, 2)
	c.expectOffsets("readers", nil)
	c.waitMetric(1, "highwater_deleted_topic_bytes", atLeast(1000))

	// A client recreates the topic, and then 2 hosts lose power. Only flushed records are certain to survive that.
	c.createWithConfigs("orders", []int32{0, 1, 2}, "flush.messages", "1")
	c.produce(c.client(), "orders", 0, 5)
	c.commitOffset("readers", 3)
	c.mustStop(0)
	for id := range ident.NodeID(3) {
		c.kill(id, disks.mem, id > 0)
	}
	for id := range ident.NodeID(3) {
		c.start(id)
	}
	c.waitReady(0, 1, 2)

	c.request("short", marks.TopicSource{Topic: "orders"}, map[string]string{"retention.ms": "1"})
	c.awaitProblem("short", "TopicMismatch")
	c.request("foreign", marks.TopicSource{Topic: "orders", Tenant: "shop"}, nil)
	c.awaitProblem("foreign", "NotInBackup")
	c.undo(first, "earlier", nil)
	c.inSync("earlier", 3)
	c.produce(c.client(), "earlier", 100, 110)
	c.consume("earlier", 110)
	c.consume("orders", 5)
	c.expectOffsets("readers", map[string]int64{"earlier": 42, "orders": 3})

	c.undo(c.delete("earlier", 0, 1, 2), "earlier", nil)
	c.consume("earlier", 110)
	c.expectOffsets("readers", map[string]int64{"earlier": 42, "orders": 3})
}

func TestATopicCreatedAfterARestartGetsNoDeletedRecords(t *testing.T) {
	t.Parallel()
	c, _ := newUndoCluster(t, 1)
	c.createOn("orders", 0)
	c.produce(c.client(), "orders", 0, 10)
	deleted := c.topicID("orders")
	c.delete("orders", 0)
	c.mustStop(1000)
	c.start(1000)
	c.waitReady(1000, 0)

	c.createOn("invoices", 0)
	if c.topicID("invoices") == deleted {
		t.Fatalf("the new topic has the id %s of the deleted one", deleted)
	}
	c.produce(c.client(), "invoices", 0, 5)
	c.consume("invoices", 5)
}

func TestUndoReplacesADirectoryThatBelongsToNoTopic(t *testing.T) {
	t.Parallel()
	c, disks := newUndoCluster(t, 1)
	c.createOn("orders", 0)
	c.produce(c.client(), "orders", 0, 10)
	deleted := c.delete("orders", 0)
	// A crash during the creation of a replica leaves this.
	c.must(disks.mem[0].MkdirAll(filepath.Join(c.nodes[0].config.DataDir, "orders-0"), 0o755))
	c.undo(deleted, "orders", nil)
	c.consume("orders", 10)
}

func TestUndoWaitsForAReplicaThatWasInSync(t *testing.T) {
	t.Parallel()
	c, disks := newUndoCluster(t, 2)
	c.createWithConfigs("orders", []int32{0, 1}, "min.insync.replicas", "1")
	producer := c.client()
	c.produce(producer, "orders", 0, 10)
	c.mustStop(0)
	c.produce(producer, "orders", 10, 50)
	// Broker 1 alone has these records, and misses the deletion.
	c.kill(1, disks.mem, false)
	c.start(0)
	c.waitReady(0)
	id, _ := c.metadata.Image().Topic("orders")
	c.askController(1000, &kmsg.DeleteTopicsRequest{TopicNames: []string{"orders"}, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id.ID}}})
	c.request("orders", marks.TopicSource{Topic: "orders"}, nil)
	c.awaitProblem("orders", "waiting for broker 1")
	deleted, _ := deletedtopic.Find(c.metadata.Image(), "orders", id.ID)

	c.start(1)
	if undo := c.awaitUndo(deleted); len(undo.Losses) > 0 {
		t.Fatalf("the undo lacks %v", undo.Losses)
	}
	c.inSync("orders", 2)
	c.mustStop(1)
	c.consume("orders", 50)
}

func TestUndoNamesWhatAHostCrashMayHaveLost(t *testing.T) {
	t.Parallel()
	unflushed := emptyCluster(t)
	unflushed.shared.Defaults.Flush = FlushPageCache
	disks := unflushed.onMemory(false, 2)
	c := asUndoCluster(unflushed)
	c.createWithConfigs("orders", []int32{0, 1}, "min.insync.replicas", "1")
	producer := c.client()
	c.produce(producer, "orders", 0, 10)
	c.mustStop(0)
	c.produce(producer, "orders", 10, 50)
	c.kill(1, disks.mem, true)
	c.start(0)
	c.waitReady(0)
	topic, _ := c.metadata.Image().Topic("orders")
	c.askController(1000, &kmsg.DeleteTopicsRequest{TopicNames: []string{"orders"}, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: topic.ID}}})
	c.start(1)
	c.request("orders", marks.TopicSource{Topic: "orders"}, nil)
	c.eventually("the undo names partition 0", func() error {
		if undo, _ := deletedtopic.UndoOf(c.metadata.Image(), topic.ID); len(undo.Losses) != 1 || !strings.Contains(undo.Losses[0], "partition 0") {
			return fmt.Errorf("got %+v", undo)
		}
		return nil
	})
}

func TestUndoneTopicHasTheOutcomesOfItsOpenTransactions(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, cluster *testCluster, protocol kgo.Opt) {
		c := asUndoCluster(cluster)
		committing, aborting := c.client(protocol, kgo.TransactionalID("committing")), c.client(protocol, kgo.TransactionalID("aborting"))
		c.beginWith(ctx, aborting, "aborted")
		c.beginWith(ctx, committing, "committed")
		deleted := c.delete("orders", 0, 1, 2)
		c.must(aborting.EndTransaction(ctx, kgo.TryAbort))
		c.request("undone", marks.TopicSource{Topic: "orders"}, nil)
		c.awaitProblem("undone", "waiting for the transactions")
		c.createTopic("orders", 1, 3, nil) // It gets the marker too.
		c.must(committing.EndTransaction(ctx, kgo.TryCommit))
		if undo := c.awaitUndo(deleted); len(undo.Losses) > 0 {
			c.t.Fatalf("the undo lacks %v", undo.Losses)
		}
		c.produceValue(c.client(), "undone", "later")
		c.expectCommitted(ctx, "undone", "committed", "later")
	})
}

func TestFullVolumeDropsDeletedReplicasFirst(t *testing.T) {
	t.Parallel()
	c, disks := newUndoCluster(t, 1)
	c.createOn("orders", 0)
	c.produce(c.client(), "orders", 0, 100)
	deleted := c.delete("orders", 0)
	disks.exhaust(0, c.nodes[0].config.DataDir)
	c.waitMetric(0, "highwater_deleted_topic_dropped_bytes_total", atLeast(1000))
	disks.makeRoom(0, c.nodes[0].config.DataDir)
	c.eventually("the metadata has the loss", wait.True(func() bool { return deleted.Held(c.metadata.Image()).Empty() }))
	c.request("orders", marks.TopicSource{Topic: "orders"}, nil)
	c.awaitProblem("orders", "no broker has a replica")
}

func TestErasureAndTheEndOfTheGracePeriodLeaveNothing(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t, 1, 1)
	cluster.waitReady(1000, 0)
	c := asUndoCluster(cluster)
	for _, topic := range []string{"customers", "orders"} {
		c.createOn(topic, 0)
		c.produce(c.client(), topic, 0, 3)
		c.delete(topic, 0)
	}
	erasure := marks.Backup{Erasures: []marks.Erasure{{Topic: "customers", BeforeMs: time.Now().UnixMilli()}}}
	c.alterRecords(erasure.ChangesFrom(marks.Backup{}).Request())
	c.gone(0, "customers")
	if len(c.directories(0, "orders")) != 1 {
		t.Fatal("the erasure has removed another topic")
	}
	c.endGracePeriod()
	c.gone(0, "orders")
	c.eventually("the metadata has nothing of them", wait.True(func() bool {
		return deletedtopic.Records(c.metadata.Image()).Len()+deletedtopic.Notes(c.metadata.Image()).Len() == 0
	}))
	if page := c.facts(0); !slices.ContainsFunc(page.Facts, func(f nodeapi.Fact) bool { return f.Kind == nodeapi.ReplicaDeleted }) {
		t.Error("the broker has not reported the deletion of a replica")
	}
}

func TestUndoneTieredTopicKeepsItsObjectsAndItsLogStart(t *testing.T) {
	t.Parallel()
	tiered := prepareTiered(t, 1, withPoints).run()
	c := asUndoCluster(tiered.testCluster)
	tiered.createTiered(0)
	tiered.fill(tiered.producer(), "orders", 0, 350)
	tiered.awaitEvicted(200, 0)
	var below kadm.Offsets
	below.AddOffset("orders", 0, 7, -1)
	results, err := kadm.NewClient(c.client()).DeleteRecords(c.patience(), below)
	c.must(errors.Join(err, results.Error()))
	deleted := c.delete("orders", 0)
	c.mustStop(0)
	c.start(0)

	c.request("untiered", marks.TopicSource{Topic: "orders"}, nil)
	c.awaitProblem("untiered", "remote.storage.enable=true")
	c.undo(deleted, "renamed", map[string]string{"remote.storage.enable": "true"})
	tiered.fill(tiered.producer(), "renamed", 350, 360)
	tiered.expect("renamed", 7, 360)
}

func TestRestoreFromTheBucketNamesTheRecordsThatOnlyTheReplicasHad(t *testing.T) {
	t.Parallel()
	tiered := prepareTiered(t, 1, withPoints).run()
	c := pointsCluster{tiered, tiered.observe()}
	c.createOn("orders", 0)
	c.fill(c.producer(), "orders", 0, 20)
	c.requestPoint(1, nil)
	c.finalizeUpgrade()
	undoCluster{c.testCluster, c.metadata}.delete("orders", 0)
	c.endGracePeriod()
	c.gone(0, "orders")
	r := c.restoreTopic("orders", marks.TopicSource{Topic: "orders"}, nil)
	if origin, _ := marks.OriginOf(c.metadata.Image(), r.TopicID); !origin.Deleted {
		t.Errorf("got the request %+v and the origin %+v", r, origin)
	}
	c.expect("orders", 0, 20)
}

func TestUndoTakesOnlyTheLostPartitionFromTheBackup(t *testing.T) {
	t.Parallel()
	tiered := prepareTiered(t, 1, func(t *nodeapi.Tiering) { t.BackupIntervalMillis = time.Hour.Milliseconds() }).run()
	c := asUndoCluster(tiered.testCluster)
	c.createTopic("orders", 2, 1, nil)
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	write := func(partition int32, from, to int) {
		for i := from; i < to; i++ {
			r := &kgo.Record{Topic: "orders", Partition: partition, Value: bulkyValue(i)}
			if c.must(producer.ProduceSync(tiered.deadline(), r).FirstErr()); r.Offset != int64(i) {
				t.Fatalf("record %d of partition %d has offset %d", i, partition, r.Offset)
			}
		}
	}
	write(0, 0, 5)
	write(1, 0, 5)
	c.mustStop(0) // A new leader uploads immediately, and then not for an hour.
	c.start(0)
	c.waitReady(0)
	tiered.awaitReport(0, "both partitions are uploaded", func(r nodeapi.TieringReport) bool {
		return len(r.Partitions) == 2 && r.Partitions[0].UploadedEnd == 5 && r.Partitions[1].UploadedEnd == 5
	})
	write(0, 5, 10)
	deleted := c.delete("orders", 0)
	c.mustStop(0)
	lost, err := filepath.Glob(filepath.Join(c.nodes[0].config.DataDir, "orders-1*"))
	c.must(errors.Join(err, os.RemoveAll(lost[0])))
	c.start(0)

	source := marks.TopicSource{Topic: "orders"}
	c.alterRecords(marks.TopicRestore{TopicSource: source, Name: "orders", MaxPartitions: 2, ReplicationFactor: 1}.Set().Request())
	if undo := c.awaitUndo(deleted); len(undo.Losses) != 1 || !strings.Contains(undo.Losses[0], "partition 1 ") {
		t.Errorf("the undo lacks %v", undo.Losses)
	}
	producer = c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for partition, end := range []int{10, 5} {
		write(int32(partition), end, end+1)
		consumer := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {int32(partition): kgo.NewOffset().AtStart()}}))
		for next, ctx := 0, tiered.deadline(); next <= end; next++ {
			if records := consumer.PollRecords(ctx, 1).Records(); len(records) != 1 || !slices.Equal(records[0].Value, bulkyValue(next)) {
				t.Fatalf("partition %d lacks record %d", partition, next)
			}
		}
	}
	c.eventually("the topic is no longer incomplete", wait.True(func() bool { return !deletedtopic.Incomplete(c.metadata.Image(), "orders") }))
}

func TestClientCannotDeleteARetainedTopicOrItsMark(t *testing.T) {
	t.Parallel()
	c, _ := newUndoCluster(t, 1)
	c.createOn("orders", 0)
	c.createOn("other", 0)
	id := c.topicID("orders")
	awaitMark := func(want bool) {
		c.eventually("the mark", wait.True(func() bool {
			_, exists := c.metadata.Image().TopicByID(id)
			_, marked := marks.Retained(c.metadata.Image(), id)
			return exists && marked == want
		}))
	}
	awaitMark(false)
	c.alterRecords(marks.RetainRequest(c.metadata.Image(), map[ident.UUID]string{id: "Topic shop/orders"}))
	awaitMark(true)

	client, removal := c.client(), marks.RetainRequest(c.metadata.Image(), nil)
	if response, err := client.Broker(0).Request(c.patience(), removal); err == nil &&
		response.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0 {
		t.Fatal("a client has removed the mark")
	}
	results, err := kadm.NewClient(client).DeleteTopics(c.patience(), "orders", "other")
	c.must(errors.Join(err, results["other"].Err))
	if r := results["orders"]; !errors.Is(r.Err, kerr.PolicyViolation) || !strings.Contains(r.ErrMessage, "Topic shop/orders has the deletionPolicy Retain") {
		t.Fatalf("got %+v", r)
	}
	byID, err := (&kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}).RequestWith(c.patience(), client)
	if c.must(err); byID.Topics[0].ErrorCode != kerr.PolicyViolation.Code {
		t.Fatalf("got %+v", byID)
	}
	c.alterRecords(removal)
	c.delete("orders", 0)
}
