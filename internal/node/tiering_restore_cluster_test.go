package node

import (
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
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/brokerconfig"
	"github.com/highwater-io/highwater/pkg/kafka/marks"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func withBackup(t *nodeapi.Tiering) { t.BackupIntervalMillis = 1000 }

// awaitBackup waits until the recovery point of a cluster with a single broker has passed the present.
func (c *tieredCluster) awaitBackup(partitions int) {
	c.t.Helper()
	now := time.Now().UnixMilli()
	c.awaitReport(0, "the recovery point advances", func(r nodeapi.TieringReport) bool {
		return r.MetadataBackupAtMs > now && len(r.Partitions) == partitions &&
			!slices.ContainsFunc(r.Partitions, func(p nodeapi.TieredPartition) bool { return p.CompleteAtMs <= now })
	})
}

// restoring starts a new cluster from c's bucket.
func (c *tieredCluster) restoring(brokers int) *tieredCluster {
	c.t.Helper()
	r := prepareTiered(c.t, brokers, func(t *nodeapi.Tiering) {
		withBackup(t)
		t.Restore = &nodeapi.Restore{From: c.tiering.Bucket, Brokers: brokers}
	})
	r.shared.ClusterID[0], r.firstMs = c.shared.ClusterID[0]+1, c.firstMs
	return r.run()
}

// restored also waits until the new cluster no longer needs its source.
func (c *tieredCluster) restored(brokers, partitions int) *tieredCluster {
	c.t.Helper()
	r := c.restoring(brokers)
	for id := range brokers {
		r.awaitReport(ident.NodeID(id), "the restore ends", func(report nodeapi.TieringReport) bool {
			return len(report.Partitions) >= partitions/brokers && !slices.ContainsFunc(report.Partitions, nodeapi.TieredPartition.MayNeedSource)
		})
	}
	return r
}

func TestNewClusterRestoresTopicsAndGroupsFromTheBucketAlone(t *testing.T) {
	t.Parallel()
	source := prepareTiered(t, 1, withBackup).run()
	source.createOn(group.OffsetsTopic, 0)
	source.createTiered(0)
	source.createOn("plain", 0)
	source.createTopic("table", 1, 1, map[string]*string{"cleanup.policy": new("compact")})
	producer := source.producer()
	source.fill(producer, "orders", 0, 700)
	source.fill(producer, "plain", 0, 250)
	want := map[string]string{}
	for i := range 50 {
		key, value := fmt.Sprint("key-", i%7), fmt.Sprint(i)
		source.must(producer.ProduceSync(source.deadline(), &kgo.Record{Topic: "table", Key: []byte(key), Value: []byte(value)}).FirstErr())
		want[key] = value
	}
	source.commitOffset("behind", 333)
	source.commitOffset("ahead", 5000)
	source.awaitEvicted(550, 0)
	source.awaitBackup(4)
	source.stopAll()

	c := source.restored(1, 4)
	c.must(os.RemoveAll(source.tiering.Bucket.Bucket))
	c.fill(c.producer(), "orders", 700, 900)
	c.expect("orders", 0, 900)
	c.expect("orders", 333, 900, kgo.ConsumerGroup("behind"))
	c.expect("orders", 700, 900, kgo.ConsumerGroup("ahead"))
	c.expect("plain", 0, 250)
	if got, _, err := c.table(c.deadline(), "table"); err != nil || !maps.Equal(got, want) {
		t.Errorf("the table is %v, %v; want %v", got, err, want)
	}
	configs, err := kadm.NewClient(c.client()).DescribeTopicConfigs(c.deadline(), "orders")
	if err != nil || !slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == "local.retention.bytes" && c.MaybeValue() == "1" }) {
		t.Errorf("the configs of orders are %v, %v", configs, err)
	}

	// The restored cluster is a complete source in turn.
	c.awaitBackup(4)
	c.restored(1, 4).expect("orders", 0, 900)
}

// resetQueue sets a share group's start offset in orders-0, as an administrator.
func (c *testCluster) resetQueue(id string, start int64) {
	c.t.Helper()
	admin, offsets := kadm.NewClient(c.client()), kadm.OffsetsList{{Topic: "orders", At: start}}.Offsets()
	c.eventually("the reset of "+id, func() error {
		altered, err := admin.AlterShareGroupOffsets(c.t.Context(), id, offsets)
		return errors.Join(err, altered.Error())
	})
}

// expectQueue accepts what a new member receives from orders, which must be the numbered records of produce.
func (c *testCluster) expectQueue(id string, from, to int, earlier ...string) {
	c.t.Helper()
	want, consumer := earlier, c.queueConsumer(id, "orders")
	defer consumer.Close()
	for i := from; i < to; i++ {
		want = append(want, fmt.Sprint("record-", i))
	}
	if got := c.takeFromQueue(consumer, len(want), kgo.AckAccept); !slices.Equal(got, want) {
		c.t.Errorf("%s got %v, want %v", id, got, want)
	}
}

func TestRestoredQueuesSkipNoRecordThatReusesAnOffset(t *testing.T) {
	for _, tiered := range []bool{false, true} {
		t.Run(fmt.Sprint("tiered=", tiered), func(t *testing.T) {
			t.Parallel()
			source := prepareTiered(t, 1, withBackup).run()
			source.enableQueues()
			source.createOn(group.OffsetsTopic, 0)
			source.createWithConfigs("orders", []int32{0}, "remote.storage.enable", fmt.Sprint(tiered))
			source.configureQueue("stuck", "share.delivery.count.limit", "10", "errors.deadletterqueue.topic.name", "dlq.orders")
			source.produce(source.client(), "orders", 0, 10)
			source.awaitBackup(2)
			// The backup of orders will end at 10, and that of the groups after they have reached 20.
			partition, earlier := filepath.Join(source.objects(source.topicID("orders"))[0], "../.."), t.TempDir()
			source.whileStopped(func() { source.must(os.CopyFS(earlier, os.DirFS(partition))) })
			source.produce(source.client(), "orders", 10, 20)
			for id, start := range map[string]int64{"reset": 20, "unresolved": -1, "done": 0, "stuck": 0} {
				source.resetQueue(id, start)
			}
			source.expectQueue("done", 0, 20)
			ctx, stuck := source.patience(), source.queueConsumer("stuck", "orders")
			for accepted := 0; accepted < 19; source.must(ctx.Err()) {
				stuck.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
					if r.Offset == 8 {
						r.Ack(kgo.AckRelease)
					} else {
						r.Ack(kgo.AckAccept)
						accepted++
					}
				})
			}
			stuck.Close()
			source.expectQueueOffset("stuck", 8, 1)
			source.awaitBackup(2)
			source.stopAll()
			source.must(errors.Join(os.RemoveAll(partition), os.CopyFS(partition, os.DirFS(earlier))))

			c := source.restored(1, 2)
			c.enableQueues()
			c.produce(c.client(), "orders", 10, 25)
			for id, start := range map[string]int{"reset": 10, "unresolved": 0, "done": 10} {
				c.expectQueueOffset(id, int64(start), int64(25-start))
				c.expectQueue(id, start, 25)
			}
			c.expectQueue("stuck", 10, 25, "record-8")
			metadata := c.observe()
			c.eventually("the group has its configs", wait.True(func() bool {
				image := metadata.Image()
				return image != nil && brokerconfig.ShareGroup(image, "stuck").DeadLetterTopic == "dlq.orders"
			}))
		})
	}
}

func TestRestoreWaitsForLostObjectsAndRemembersWhatItSkipped(t *testing.T) {
	t.Parallel()
	source := backedUpCluster(t)
	source.createOn(group.OffsetsTopic, 0)
	source.createTopic("table", 1, 1, map[string]*string{"cleanup.policy": new("compact")})
	source.must(source.producer().ProduceSync(source.deadline(), &kgo.Record{Topic: "table", Key: []byte("k")}).FirstErr())
	source.commitOffset("readers", 33)
	source.awaitBackup(4)
	first := func(topic string) string { return source.objects(source.topicID(topic))[0] }
	manifests := filepath.Join(first("orders"), "../../manifests")
	late, lost := []string{first("orders"), first("plain"), first(group.OffsetsTopic)}, first("table")
	source.stopAll()
	snapshots, err := filepath.Glob(filepath.Join(source.tiering.Bucket.Bucket, "metadata/snapshots/*"))
	source.must(err)
	source.must(os.WriteFile(filepath.Join(snapshots[0], "..", fmt.Sprintf("%020d-%020d", 1_000_000, 1)), nil, 0o644))
	for _, path := range append(late, lost, manifests) {
		source.must(os.Rename(path, path+"-away"))
	}

	c := source.restoring(1)
	await := func(texts ...string) {
		t.Helper()
		for _, text := range texts {
			c.awaitReport(0, text, func(r nodeapi.TieringReport) bool {
				return slices.ContainsFunc(r.Partitions, func(p nodeapi.TieredPartition) bool {
					return p.Restoring && p.Behind != nil && strings.Contains(p.Behind.Message, text)
				})
			})
		}
	}
	await("orders-0 all offsets", "plain-0 offsets 0-", "table-0 offsets 0-0", "__consumer_offsets-0 offsets 0-")
	c.configure("table", "unclean.leader.election.enable", "true")
	for _, path := range late[1:] {
		c.must(os.Rename(path+"-away", path))
	}
	await("its groups wait for the manifest of orders-0")
	c.must(os.Rename(manifests+"-away", manifests))
	await("orders-0 offsets 0-")
	c.must(os.Rename(late[0]+"-away", late[0]))
	c.awaitBackup(4)

	c.whileStopped(func() { c.must(os.RemoveAll(source.tiering.Bucket.Bucket)) })
	c.awaitReport(0, "the losses are reported", func(r nodeapi.TieringReport) bool {
		return len(r.RestoreLosses) == 2 && r.RestoreLosses[0] == "table-0 offsets 0-0" &&
			strings.Contains(r.RestoreLosses[1], "metadata")
	})
	c.expect("plain", 0, 150)
	c.expect("orders", 33, 150, kgo.ConsumerGroup("readers"))

	forged := marks.Loss{Kind: marks.LostOffsets, Topic: c.topicID("plain"), Name: "plain", From: 1, Below: 3}.Request()
	if r, err := forged.RequestWith(c.deadline(), c.client().Broker(0)); err == nil && r.Resources[0].ErrorCode == 0 {
		t.Error("a client has recorded a loss")
	}
	c.awaitBackup(4)
	c.stopAll()
	c.restoring(1).awaitReport(0, "the next restore inherits the hole", func(r nodeapi.TieringReport) bool {
		return slices.Equal(r.RestoreLosses, []string{"table-0 offsets 0-0"})
	})
}
