package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The colon once broke Kafka's keys (KAFKA-20183).
const queueGroup = "billing:eu"

func (c *testCluster) enableQueues() {
	c.t.Helper()
	c.raiseFeature(share.Feature, share.Level)
}

func (c *testCluster) raiseFeature(name string, level int16) {
	c.t.Helper()
	client, req := c.client(), kmsg.NewPtrUpdateFeaturesRequest()
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: name, MaxVersionLevel: level, UpgradeType: 1}}
	resp, err := req.RequestWith(c.t.Context(), client)
	c.must(err)
	c.must(kerr.ErrorForCode(resp.ErrorCode))
}

// configureQueue sets pairs of name and value, and waits until every running broker has them.
func (c *testCluster) configureQueue(id string, configs ...string) {
	c.t.Helper()
	client := c.client()
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: id}
	for pair := range slices.Chunk(configs, 2) {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: pair[0], Value: &pair[1]})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	resp, err := req.RequestWith(c.t.Context(), client)
	c.must(err)
	c.must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	for pair := range slices.Chunk(configs, 2) { // A config that is set to its default does not show that the others have arrived.
		describe := &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
			ResourceType: resource.ResourceType, ResourceName: id, ConfigNames: pair[:1],
		}}}
		// The seeds are all brokers. A client that has only sent this request has discovered none.
		for _, broker := range client.SeedBrokers() {
			c.eventually("a broker has the group's "+pair[0], func() error {
				resp, err := describe.RequestWith(c.t.Context(), broker)
				if err == nil && *resp.Resources[0].Configs[0].Value != pair[1] {
					err = errors.New("not yet")
				}
				return err
			})
		}
	}
}

// queueCluster has queues, and one partition of the offsets topic on all its brokers.
func queueCluster(t *testing.T, brokers int) *testCluster {
	c := newCluster(t, 1, brokers)
	for id := range ident.NodeID(brokers) {
		c.waitReady(id)
	}
	c.enableQueues()
	c.createTopic(group.OffsetsTopic, 1, int16(brokers), nil)
	return c
}

func (c *testCluster) queueConsumer(id string, topics ...string) *kgo.Client {
	return c.client(kgo.ShareGroup(id), kgo.ConsumeTopics(topics...), kgo.FetchMaxWait(100*time.Millisecond))
}

func (c *testCluster) patience() context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Scaled(time.Minute))
	c.t.Cleanup(cancel)
	return ctx
}

// takeFromQueue acknowledges n records, and returns the first word of each value once that is stored.
func (c *testCluster) takeFromQueue(consumer *kgo.Client, n int, status kgo.AckStatus) (values []string) {
	c.t.Helper()
	ctx := c.patience()
	for len(values) < n && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			word, _, _ := bytes.Cut(r.Value, []byte(" "))
			values = append(values, string(word))
			r.Ack(status)
		})
	}
	if err := consumer.FlushAcks(ctx); err != nil || len(values) != n {
		c.t.Fatalf("received %d records, want %d: %v, %v", len(values), n, values, err)
	}
	return values
}

func (c *testCluster) expectQueueOffset(id string, start, lag int64) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	c.eventually("the queue has its start offset and lag", func() error {
		described, err := admin.DescribeShareGroupOffsets(c.t.Context(), id)
		if got, _ := described[id].Offsets.Lookup("orders", 0); err == nil && (got.StartOffset != start || got.Lag != lag) {
			err = fmt.Errorf("got %+v, want start %d and lag %d", got, start, lag)
		}
		return err
	})
}

// KAFKA-20505.
func TestQueueDeliversEveryRecordWhileEachBrokerRestarts(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 3)
	c.createTopic("orders", 3, 3, nil)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest")
	var received sync.Map
	var consumers sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer consumers.Wait()
	defer stop()
	for range 8 {
		consumer := c.queueConsumer(queueGroup, "orders")
		consumers.Go(func() {
			for ctx.Err() == nil {
				consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { received.Store(string(r.Value), true) })
			}
		})
	}
	producer := c.client(kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	for round := range 3 {
		c.mustStop(ident.NodeID(round))
		c.produce(producer, "orders", 30*round, 30*round+30)
		c.eventually("all records have arrived", func() error {
			for i := range 30*round + 30 {
				if _, ok := received.Load(fmt.Sprint("record-", i)); !ok {
					return fmt.Errorf("record %d is missing", i)
				}
			}
			return nil
		})
		c.start(ident.NodeID(round))
		c.waitReady(ident.NodeID(round))
		c.inSync(group.OffsetsTopic, 3)
	}
}

// Kafka forgets a resolved "latest" until the first acknowledgement. The reset is KAFKA-20034.
func TestQueueRemembersWhereItStartedAndFollowsAReset(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.produce(c.client(), "orders", 0, 3)
	idle := c.queueConsumer(queueGroup, "orders")
	c.expectQueueOffset(queueGroup, 3, 0)
	idle.Close()
	c.mustStop(0)
	c.start(0)
	c.waitReady(0)
	c.produce(c.client(), "orders", 3, 5)
	for _, want := range [][]string{{"record-3", "record-4"}, {"record-1", "record-2", "record-3", "record-4"}} {
		consumer := c.queueConsumer(queueGroup, "orders")
		if got := c.takeFromQueue(consumer, len(want), kgo.AckAccept); !slices.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		c.expectQueueOffset(queueGroup, 5, 0)
		consumer.Close()
		var offsets kadm.Offsets
		offsets.AddOffset("orders", 0, 1, -1)
		_, err := kadm.NewClient(c.client()).AlterShareGroupOffsets(t.Context(), queueGroup, offsets)
		c.must(err)
		c.expectQueueOffset(queueGroup, 1, 4)
	}
}

// KAFKA-19567 and KAFKA-19389.
func TestDelayedShareFetchEndsWhenLeadershipMoves(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 2)
	c.createOn("orders", 0)
	client := c.client()
	var offsets kadm.Offsets
	offsets.AddOffset("orders", 0, -1, -1)
	c.eventually("the group exists", func() error {
		altered, err := kadm.NewClient(client).AlterShareGroupOffsets(t.Context(), queueGroup, offsets)
		return errors.Join(err, altered.Error())
	})
	req := kmsg.NewPtrShareFetchRequest()
	req.GroupID, req.MemberID, req.MaxWaitMillis, req.MaxRecords = new(queueGroup), new("a"), 3_600_000, 1
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: c.topicID("orders"), Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)}}
	var fetch errgroup.Group
	ctx := c.patience()
	fetch.Go(func() error {
		for ; ; pace() { // The broker rejects the fetch until it has opened the partition.
			resp, err := req.RequestWith(ctx, client.Broker(0))
			if err != nil || len(resp.Topics) == 1 && resp.Topics[0].Partitions[0].CurrentLeader.LeaderID == 1 {
				return err
			}
		}
	})
	c.expectQueueOffset(queueGroup, 0, 0)
	c.must(c.reassign(c.client(), "orders", 1))
	c.must(fetch.Wait())
}

// KAFKA-20533.
func TestDeletedTopicDoesNotStopTheOthersOfAQueue(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.createTopic("brief", 1, 1, nil)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "by_duration:PT1H")
	producer := c.client()
	c.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "brief", Timestamp: time.Now().Add(-2 * time.Hour)}).FirstErr())
	c.produce(producer, "brief", 0, 1)
	consumer := c.queueConsumer(queueGroup, "orders", "brief")
	if got := c.takeFromQueue(consumer, 1, kgo.AckAccept); got[0] != "record-0" {
		t.Fatalf("got %q, which is older than the duration", got)
	}
	_, err := kadm.NewClient(producer).DeleteTopic(t.Context(), "brief")
	c.must(err)
	c.produce(producer, "orders", 0, 2)
	c.takeFromQueue(consumer, 2, kgo.AckAccept)
	c.expectQueueOffset(queueGroup, 2, 0)
}

// KAFKA-20672, KAFKA-20771 and KAFKA-20723.
func TestDeadLettersWaitForTheirTopicAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 3)
	c.createTopic("orders", 1, 3, nil)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest",
		"errors.deadletterqueue.topic.name", "dlq.orders", "errors.deadletterqueue.copy.record.enable", "true")
	// One compressed batch holds more than the dead-letter topic accepts in one.
	const records = 40
	producer := c.client(kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ManualFlushing())
	for i := range records {
		producer.Produce(t.Context(), &kgo.Record{Topic: "orders", Value: bulkyValue(i)}, nil)
	}
	c.must(producer.Flush(t.Context()))
	consumer := c.queueConsumer(queueGroup, "orders")
	c.takeFromQueue(consumer, records, kgo.AckReject)
	c.expectQueueOffset(queueGroup, 0, records)
	consumer.Close() // Only the coordinator can make the next leader load the state.

	c.mustStop(ident.NodeID(c.inSync("orders", 3).Leader))
	c.createTopic("dlq.orders", 1, 2, map[string]*string{
		topicconfig.DeadLetterQueueEnable: new("true"), "compression.type": new("uncompressed"), "max.message.bytes": new("50000"),
	})
	c.expectQueueOffset(queueGroup, records, 0)
	ctx, reader := c.patience(), c.client(kgo.ConsumeTopics("dlq.orders"))
	for next := 0; next < records; {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			var headers []string
			for _, h := range r.Headers[:5] {
				headers = append(headers, strings.TrimPrefix(h.Key, "__dlq.errors.")+"="+string(h.Value))
			}
			want := fmt.Sprintf("[topic=orders partition=0 offset=%d group=%s delivery.count=1]", next, queueGroup)
			if fmt.Sprint(headers) != want || !bytes.Equal(r.Value, bulkyValue(next)) {
				t.Fatalf("dead letter %d: %v, %.20q", next, headers, r.Value)
			}
			next++
		})
		c.must(ctx.Err())
	}
}

func TestQueueReadsOnlyCommittedRecordsFromTheBucket(t *testing.T) {
	t.Parallel()
	c := prepareTiered(t, 1, nil).run()
	c.enableQueues()
	c.createTopic(group.OffsetsTopic, 1, 1, nil)
	c.createTiered(0)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest", "share.isolation.level", "read_committed")
	transactional := c.producer(kgo.TransactionalID("t"))
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		c.beginWith(c.deadline(), transactional, fmt.Sprint("committed=", commit))
		c.fill(c.producer(), "orders", 0, 100)
		c.must(transactional.EndTransaction(c.deadline(), commit))
	}
	c.awaitEvicted(150, 0)
	got := c.takeFromQueue(c.queueConsumer(queueGroup, "orders"), 301, kgo.AckAccept)
	if !slices.Contains(got, "committed=true") || slices.Contains(got, "committed=false") {
		t.Errorf("got %v", got)
	}
	c.expectQueueOffset(queueGroup, 306, 0)
}

func TestQueueReadsCountAsBytesSentToConsumers(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest")
	c.produce(c.client(), "orders", 0, 5)
	c.takeFromQueue(c.queueConsumer(queueGroup, "orders"), 5, kgo.AckAccept)
	appended, err := c.metric(0, "highwater_produce_appended_bytes_total")
	c.must(err)
	c.wantMetric(0, "highwater_consumer_sent_bytes_total", appended)
}
