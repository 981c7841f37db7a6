package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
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

	"github.com/highwater-io/highwater/internal/node/replicas"
	"github.com/highwater-io/highwater/internal/storage/tier/layout"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/mirrorlink"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// tieredCluster has a directory as its bucket.
type tieredCluster struct {
	*testCluster
	tiering nodeapi.Tiering
	// firstMs is the timestamp of record 0. Each record is 1 ms younger than the previous one.
	firstMs int64
}

// prepareTiered returns a cluster with voter 1000 that has not started. Topics are removed from its bucket without a delay.
func prepareTiered(t testing.TB, brokers int, change func(*nodeapi.Tiering)) *tieredCluster {
	t.Helper()
	c := &tieredCluster{testCluster: emptyCluster(t), firstMs: time.Now().Add(-time.Hour).UnixMilli()}
	c.tiering = nodeapi.Tiering{Bucket: nodeapi.Bucket{Provider: nodeapi.ProviderDirectory, Bucket: filepath.Join(c.dir, "bucket")}, DeletionDelayMillis: 1}
	c.must(os.Mkdir(c.tiering.Bucket.Bucket, 0o755))
	if change != nil {
		change(&c.tiering)
	}
	flag, err := json.Marshal(c.tiering)
	c.must(err)
	c.prepare(1, brokers)
	for _, n := range c.nodes {
		n.config.TieredStorage = string(flag)
		n.disk = struct{ vfs.FS }{vfs.OS()} // Hides the host's free space, on which eviction and retention depend.
	}
	return c
}

func (c *tieredCluster) run() *tieredCluster {
	c.t.Helper()
	c.startAll()
	for id := range c.nodes {
		c.waitReady(id)
	}
	return c
}

// configure sets configs, given as names and values.
func (c *tieredCluster) configure(topic string, configs ...string) {
	c.t.Helper()
	var changes []kadm.AlterConfig
	for pair := range slices.Chunk(configs, 2) {
		changes = append(changes, kadm.AlterConfig{Name: pair[0], Value: &pair[1]})
	}
	c.eventually("the configs are set", func() error {
		results, err := kadm.NewClient(c.client()).AlterTopicConfigs(c.t.Context(), changes, topic)
		if err != nil {
			return err
		}
		return results[0].Err
	})
}

// createTiered creates orders, which keeps as little as possible on its volumes.
func (c *tieredCluster) createTiered(replicas ...int32) {
	c.t.Helper()
	c.createWithConfigs("orders", replicas, "remote.storage.enable", "true", "segment.bytes", "1048576", "local.retention.bytes", "1")
}

func bulkyValue(i int) []byte {
	return fmt.Appendf(nil, "record-%d %s", i, strings.Repeat("x", 10_000))
}

func (c *tieredCluster) producer(opts ...kgo.Opt) *kgo.Client {
	return c.client(append(opts, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))...)
}

// fill writes records of 10 KB, so that 100 fill a segment.
func (c *tieredCluster) fill(producer *kgo.Client, topic string, from, to int) {
	c.t.Helper()
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{Topic: topic, Value: bulkyValue(i), Timestamp: time.UnixMilli(c.firstMs + int64(i))})
	}
	c.must(producer.ProduceSync(c.deadline(), records...).FirstErr())
}

func (c *tieredCluster) deadline() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Scaled(time.Minute))
	c.t.Cleanup(cancel)
	return ctx
}

// expect checks the first records that a new consumer receives. Without options, it starts at the beginning of the topic.
func (c *tieredCluster) expect(topic string, from, to int, opts ...kgo.Opt) {
	c.t.Helper()
	ctx, consumer := c.deadline(), c.client(append(opts, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	defer consumer.Close()
	for from < to {
		fetches := consumer.PollRecords(ctx, to-from)
		if ctx.Err() != nil {
			c.t.Fatalf("record %d of %s has not arrived", from, topic)
		}
		for r := range fetches.RecordsAll() {
			if !slices.Equal(r.Value, bulkyValue(from)) {
				c.t.Fatalf("offset %d of %s has %.20q, want record %d", r.Offset, topic, r.Value, from)
			}
			from++
		}
	}
}

// fetchFrom returns the part of a Fetch request for a topic's first partition.
func (c *tieredCluster) fetchFrom(topic string, offset int) kmsg.FetchRequestTopic {
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = int64(offset), 1<<20
	return kmsg.FetchRequestTopic{Topic: topic, TopicID: c.topicID(topic), Partitions: []kmsg.FetchRequestTopicPartition{p}}
}

// listOffset asks the leader of orders.
func (c *tieredCluster) listOffset(timestamp int64) (offset int64) {
	c.t.Helper()
	client := c.client()
	defer client.Close()
	c.eventually(fmt.Sprint("the offset for timestamp ", timestamp), func() error {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Timestamp = timestamp
		request := kmsg.NewPtrListOffsetsRequest()
		request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		response, err := request.RequestWith(c.t.Context(), client)
		if err != nil {
			return err
		}
		offset = response.Topics[0].Partitions[0].Offset
		return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
	})
	return offset
}

// awaitEvicted waits until brokers have dropped the segments of orders below an offset.
func (c *tieredCluster) awaitEvicted(below int, brokers ...ident.NodeID) {
	c.t.Helper()
	for _, id := range brokers {
		c.eventually(fmt.Sprint("broker ", id, " drops uploaded segments"), func() error {
			if segments := c.segmentsOf(id, "orders"); len(segments) == 0 || filepath.Base(segments[0]) < fmt.Sprintf("%020d", below) {
				return fmt.Errorf("it has %v", segments)
			}
			return nil
		})
	}
}

func (c *tieredCluster) awaitReport(id ident.NodeID, what string, matches func(nodeapi.TieringReport) bool) {
	c.t.Helper()
	c.eventually(what, func() error {
		var report nodeapi.TieringReport
		if _, body := c.probe(id, nodeapi.TieringPath); json.Unmarshal([]byte(body), &report) != nil || !matches(report) {
			return errors.New(body)
		}
		return nil
	})
}

// objects returns the paths of a topic's objects with records, by offset.
func (c *tieredCluster) objects(topic ident.UUID) []string {
	c.t.Helper()
	paths, err := filepath.Glob(filepath.Join(c.tiering.Bucket.Bucket, layout.PartitionDir(ident.TopicPartition{Topic: topic}), layout.DataDir, "*."+layout.Records))
	c.must(err)
	return paths
}

// cutBucket makes every request fail until the result is called.
func (c *tieredCluster) cutBucket() (restore func()) {
	path := c.tiering.Bucket.Bucket
	c.must(os.Rename(path, path+".away"))
	return func() { c.must(os.Rename(path+".away", path)) }
}

func TestClientsSeeOneLogAcrossTiersElectionsAndReassignments(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 3, nil).run()
	c.createTiered(0, 1)
	producer := c.producer()
	c.fill(producer, "orders", 0, 800)
	c.awaitEvicted(650, 0) // Retention removes whole objects, so it needs one that ends here.
	c.fill(producer, "orders", 800, 1000)
	c.awaitEvicted(850, 0)
	c.awaitEvicted(750, 1) // A follower's segments can end elsewhere.
	c.expect("orders", 0, 1000)

	local, tiered := c.listOffset(replicas.TimestampEarliestLocal), c.listOffset(replicas.TimestampLatestTiered)
	if earliest := c.listOffset(replicas.TimestampEarliest); earliest != 0 || local < 850 || tiered < local-1 || tiered > 999 {
		t.Errorf("the log starts at %d, locally at %d, and is tiered up to %d", earliest, local, tiered)
	}
	for timestamp, want := range map[int64]int64{1: 0, c.firstMs + 123: 123, c.firstMs + 999: 999, c.firstMs + 1000: -1, replicas.TimestampMax: 999} {
		if got := c.listOffset(timestamp); got != want {
			t.Errorf("timestamp %d has offset %d, want %d", timestamp, got, want)
		}
	}

	c.must(c.reassign(producer, "orders", 2))
	c.moved("orders", 2)
	c.waitMetric(2, "highwater_replication_received_bytes_total", func(bytes float64) bool { return bytes < 3<<20 })
	c.fill(producer, "orders", 1000, 1200)
	c.expect("orders", 0, 1200)

	var below kadm.Offsets
	below.AddOffset("orders", 0, 555, -1)
	deleted, err := kadm.NewClient(producer).DeleteRecords(c.deadline(), below)
	c.must(errors.Join(err, deleted.Error()))
	c.mustStop(2)
	c.start(2)
	c.expect("orders", 555, 1200)
	c.configure("orders", "retention.bytes", "3000000")
	c.eventually("retention spans both tiers", func() error {
		if start := c.listOffset(replicas.TimestampEarliest); start <= 555 || start > 900 {
			return fmt.Errorf("the log starts at %d", start)
		}
		return nil
	})

	id := c.topicID("orders")
	_, err = kadm.NewClient(producer).DeleteTopic(c.deadline(), "orders")
	c.must(err)
	c.endGracePeriod()
	c.eventually("the topic's objects are removed", func() error {
		if objects := c.objects(id); len(objects) > 0 {
			return fmt.Errorf("%v remain", objects)
		}
		return nil
	})
}

func TestAbortedRecordsInTheBucketStayInvisible(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	aborting, plain := c.producer(kgo.TransactionalID("aborting")), c.producer()
	c.beginWith(c.deadline(), aborting, "aborted")
	c.fill(plain, "orders", 0, 300)
	if tiered := c.listOffset(replicas.TimestampLatestTiered); tiered != -1 {
		t.Errorf("offset %d is tiered although the first transaction is open", tiered)
	}
	if pending := c.listOffset(replicas.TimestampEarliestPendingUpload); pending != 0 {
		t.Errorf("the first pending offset is %d, want 0", pending)
	}
	c.must(aborting.EndTransaction(c.deadline(), kgo.TryAbort))
	c.awaitEvicted(150, 0)
	c.expect("orders", 0, 300)
}

func TestOutageOfTheStoreDelaysOnlyReadersOfOldRecords(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 2, nil).run()
	c.createTiered(0)
	producer := c.producer()
	c.fill(producer, "orders", 0, 400)
	c.awaitEvicted(250, 0)

	restore := c.cutBucket()
	c.fill(producer, "orders", 400, 800)
	c.awaitReport(0, "the partition is behind", func(r nodeapi.TieringReport) bool {
		return len(r.Partitions) == 1 && r.Partitions[0].Behind != nil && r.Partitions[0].Behind.Reason == nodeapi.StoreUnreachable && r.Partitions[0].PendingBytes > 4e6
	})
	c.must(c.reassign(producer, "orders", 1))
	c.moved("orders", 1)
	c.expect("orders", 400, 800, kgo.ConsumeStartOffset(kgo.NewOffset().At(400)))

	restore()
	c.awaitEvicted(650, 1)
	c.expect("orders", 0, 800)
}

func TestDamagedObjectFailsOnlyItsOwnRange(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	producer := c.producer()
	for i := 0; i < 600; i += 200 {
		c.fill(producer, "orders", i, i+200)
		c.awaitEvicted(i+50, 0)
	}
	id := c.topicID("orders")
	c.must(os.Remove(c.objects(id)[0]))

	request := kmsg.NewPtrFetchRequest()
	request.MinBytes, request.MaxWaitMillis, request.Topics = 1, 500, []kmsg.FetchRequestTopic{c.fetchFrom("orders", 0)}
	c.eventually("the fetch fails", func() error {
		response, err := request.RequestWith(t.Context(), producer.Broker(0))
		if err != nil || response.Topics[0].Partitions[0].ErrorCode != kerr.KafkaStorageError.Code {
			return fmt.Errorf("got %+v, %w", response, err)
		}
		return nil
	})
	c.expect("orders", 200, 600, kgo.ConsumeStartOffset(kgo.NewOffset().At(200)))
}

func TestOnlyReplicaContinuesTheBucketAfterLosingItsVolume(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	c.configure("orders", "unclean.leader.election.enable", "true")
	c.fill(c.producer(), "orders", 0, 500)
	c.awaitEvicted(350, 0)
	c.mustStop(0)
	c.replaceVolume(0)
	c.start(0)
	end := int(c.listOffset(replicas.TimestampLatest))
	if end < 350 {
		t.Fatalf("the log ends at %d, below what was uploaded", end)
	}
	c.fill(c.producer(), "orders", end, end+300)
	c.expect("orders", 0, end+300)
}

func TestOnlyReplicaThatLosesItsDirectoryKeepsTheHistoryInTheBucket(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	c.fill(c.producer(), "orders", 0, 500)
	c.awaitEvicted(350, 0)
	c.mustStop(0)
	c.must(os.RemoveAll(filepath.Join(c.nodes[0].config.DataDir, "orders-0")))
	c.start(0)
	c.expect("orders", 0, 350)
}

func TestDisablingTieringDeletesTheRemoteRecords(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	c.fill(c.producer(), "orders", 0, 400)
	c.awaitEvicted(250, 0)
	c.configure("orders", "remote.storage.enable", "false", "remote.log.delete.on.disable", "true")
	id := c.topicID("orders")
	c.eventually("the objects are removed", func() error {
		if objects := c.objects(id); len(objects) > 0 {
			return fmt.Errorf("%v remain", objects)
		}
		return nil
	})
	c.expect("orders", int(c.listOffset(replicas.TimestampEarliestLocal)), 400)
}

func TestClusterWritesNothingUnderAnotherOnesPrefix(t *testing.T) {
	t.Parallel()
	owner := prepareTiered(t, 1, nil).run()
	owner.awaitReport(0, "the bucket is claimed", func(r nodeapi.TieringReport) bool { return r.Checked && r.Bucket == nil })
	c := prepareTiered(t, 1, func(t *nodeapi.Tiering) { t.Bucket, t.BackupIntervalMillis = owner.tiering.Bucket, 1000 })
	c.shared.ClusterID[0]++
	c.run().createTiered(0)
	c.fill(c.producer(), "orders", 0, 300)
	c.awaitReport(0, "the bucket is foreign", func(r nodeapi.TieringReport) bool {
		return r.Bucket != nil && r.Bucket.Reason == nodeapi.ForeignBucket && len(r.Partitions) == 1
	})
	if entries, err := os.ReadDir(owner.tiering.Bucket.Bucket); err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == "topics" || e.Name() == "metadata" }) {
		t.Errorf("the bucket has %v, %v", entries, err)
	}
}

// KAFKA-19795.
func TestPartitionThatWaitsForTheStoreDoesNotDelayTheOthersOfAFetch(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.createTiered(0)
	c.createOn("plain", 0)
	producer := c.producer()
	c.fill(producer, "plain", 0, 1)
	c.fill(producer, "orders", 0, 400)
	c.awaitEvicted(250, 0)
	restore := c.cutBucket()
	// Only a wake-up can end these fetches in time. A consumer cannot send them, because its first fetch may lack a topic.
	request := kmsg.NewPtrFetchRequest()
	request.MinBytes, request.MaxWaitMillis, request.SessionEpoch = 1, int32(time.Hour.Milliseconds()), 0
	request.Topics = []kmsg.FetchRequestTopic{c.fetchFrom("orders", 0)}
	for offset := 1; offset <= 3; offset++ {
		request.Topics = append(request.Topics, c.fetchFrom("plain", offset))
		var response *kmsg.FetchResponse
		ctx, done := c.deadline(), make(chan error, 1)
		go func() {
			var err error
			response, err = request.RequestWith(ctx, producer.Broker(0))
			done <- err
		}()
		c.wantMetric(0, `highwater_purgatory_size{operation="Fetch"}`, 1)
		c.fill(producer, "plain", offset, offset+1)
		c.must(<-done)
		if !slices.ContainsFunc(response.Topics, func(topic kmsg.FetchResponseTopic) bool {
			return topic.TopicID == c.topicID("plain") && bytes.Contains(topic.Partitions[0].RecordBatches, bulkyValue(offset))
		}) {
			t.Fatalf("the response lacks offset %d of plain: %+v", offset, response)
		}
		request.SessionID, request.SessionEpoch, request.Topics = response.SessionID, request.SessionEpoch+1, nil
	}
	restore()
	c.expect("orders", 0, 400)
}

func TestMirrorCopiesComparesAndVerifiesAcrossBothTiersOfBothClusters(t *testing.T) {
	t.Parallel()
	source := prepareTiered(t, 1, nil).run()
	source.createTiered(0)
	source.fill(source.producer(), "orders", 0, 600)
	source.awaitEvicted(450, 0)

	c := prepareTiered(t, 1, nil)
	mirrored := c.runAsStandby(source)
	c.createTiered(0)
	mirrored.enter(mirrorlink.Copying)
	c.awaitEvicted(450, 0)
	c.expect("orders", 0, 600)

	mirrored.enter(mirrorlink.Checking) // It demands proof, from the start of this log.
	mirrored.awaitReport("the logs agree", func(r nodeapi.Mirrors) bool { return len(r.Partitions) == 1 && r.Partitions[0].Done })
	source.mustStop(0) // This empties its cache.
	source.start(0)
	source.listOffset(1)
	var verified nodeapi.MirrorVerification
	for equal := int64(0); equal < 600; equal += verified.Equal {
		_, body := c.probe(0, fmt.Sprintf("%s?topic=orders&index=0&from=%d", nodeapi.MirrorVerifyPath, verified.Next))
		if err := json.Unmarshal([]byte(body), &verified); err != nil || verified.Differs || verified.Problem != nil || verified.Equal == 0 {
			t.Fatalf("after %d equal records: %s", equal, body)
		}
	}
}
