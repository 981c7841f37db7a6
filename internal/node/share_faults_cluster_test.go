package node

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

func TestQueueDeliversABatchThatIsCorruptOnTheLeaderFromAnotherReplica(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 2)
	c.createTopic("orders", 1, 2, map[string]*string{"segment.bytes": new("1048576"), "min.insync.replicas": new("1")})
	c.configureQueue(queueGroup, "share.auto.offset.reset", "earliest")
	// The first segment is sealed, and so is not served from memory.
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for _, word := range []string{"before ", "target ", "after ", "last "} {
		c.produceValue(producer, "orders", word+string(make([]byte, 400_000)))
	}
	leader := ident.NodeID(c.inSync("orders", 2).Leader)
	file, err := os.OpenFile(c.segmentsOf(leader, "orders")[0], os.O_RDWR, 0)
	c.must(err)
	defer file.Close()
	_, err = file.WriteAt([]byte("u"), int64(bytes.Index(c.content(leader, "orders"), []byte("target"))))
	c.must(err)

	if got := c.takeFromQueue(c.queueConsumer(queueGroup, "orders"), 4, kgo.AckAccept); !slices.Contains(got, "target") {
		t.Errorf("got %v", got)
	}
}

// shareMember sends the requests of one share session to one broker.
type shareMember struct {
	c      *testCluster
	client *kgo.Client
	broker *kgo.Broker
	fetch  *kmsg.ShareFetchRequest
}

// startQueue creates a group without members, at the beginning of orders.
func (c *testCluster) startQueue(id string, partitions int32) {
	var offsets kadm.Offsets
	for index := range partitions {
		offsets.AddOffset("orders", index, 0, -1)
	}
	admin := kadm.NewClient(c.client())
	c.eventually("the group exists", func() error {
		altered, err := admin.AlterShareGroupOffsets(c.t.Context(), id, offsets)
		return errors.Join(err, altered.Error())
	})
}

func (c *testCluster) shareMember(id string, broker ident.NodeID, partitions int32) *shareMember {
	fetch := kmsg.NewPtrShareFetchRequest()
	fetch.GroupID, fetch.MemberID, fetch.MaxWaitMillis, fetch.MaxRecords, fetch.MaxBytes = &id, new("a"), 100, 100, 1<<20
	fetch.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: c.topicID("orders")}}
	for index := range partitions {
		fetch.Topics[0].Partitions = append(fetch.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: index})
	}
	client := c.client()
	return &shareMember{c, client, client.Broker(int(broker)), fetch}
}

// take locks records of one partition, and returns their delivery count.
func (m *shareMember) take() (deliveries int16) {
	m.c.t.Helper()
	m.c.eventually("the member receives records", func() error {
		resp, err := m.fetch.RequestWith(m.c.t.Context(), m.broker)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if err != nil {
			m.fetch.ShareSessionEpoch = 0
			return err
		}
		m.fetch.ShareSessionEpoch++
		if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions[0].AcquiredRecords) == 0 {
			return fmt.Errorf("got %+v", resp.Topics)
		}
		deliveries = resp.Topics[0].Partitions[0].AcquiredRecords[0].DeliveryCount
		return nil
	})
	return deliveries
}

func TestOnlyAConsumerUsesUpDeliveryAttempts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 3)
	c.waitReady(0, 1, 2)
	c.enableQueues()
	c.createOn(group.OffsetsTopic, 0)
	c.createOn("orders", 1, 2)
	c.startQueue(queueGroup, 1)
	c.produce(c.client(), "orders", 0, 1)
	c.inSync("orders", 2)
	expect := func(when string, leader ident.NodeID, want int16) *shareMember {
		t.Helper()
		m := c.shareMember(queueGroup, leader, 1)
		m.fetch.MemberID = &when
		if got := m.take(); got != want {
			t.Fatalf("%s: the delivery count is %d, want %d", when, got, want)
		}
		return m
	}
	expect("at first", 1, 1)
	c.mustStop(1)
	expect("after a leader change", 2, 1)
	c.mustStop(2)
	c.start(2)
	c.waitReady(2)
	expect("after a restart", 2, 1).client.Close()
	expect("after a consumer's exit", 2, 2)
}

func TestMemberReceivesNothingWhileItHasALastAttempt(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.configureQueue(queueGroup, "share.delivery.count.limit", "2")
	c.startQueue(queueGroup, 1)
	c.produce(c.client(), "orders", 0, 3)
	crashing := c.shareMember(queueGroup, 0, 1)
	crashing.fetch.MemberID = new("crashing")
	crashing.take()
	crashing.client.Close()

	m := c.shareMember(queueGroup, 0, 1)
	if got := m.take(); got != 2 {
		t.Fatalf("the delivery count is %d, want 2", got)
	}
	resp, err := m.fetch.RequestWith(t.Context(), m.broker)
	if c.must(err); resp.ErrorCode != 0 || len(resp.Topics) > 0 {
		t.Fatalf("a fetch before the acknowledgement got %+v", resp)
	}
	m.fetch.ShareSessionEpoch++
	m.fetch.Topics[0].Partitions[0].AcknowledgementBatches = []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
		{AcknowledgeTypes: []int8{share.Accept}},
	}
	if got := m.take(); got != 2 {
		t.Errorf("the next record has the delivery count %d, want 2", got)
	}
}

func TestNoRecordBlocksTheDeadLettersAfterIt(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	noise := make([]byte, 1_048_400) // fits the default max.message.bytes only without a dead letter's headers
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	for name, test := range map[string]struct {
		value   []byte
		codec   kgo.CompressionCodec
		configs map[string]*string
		omitted string // part of the header
	}{
		"large":      {noise, kgo.NoCompression(), map[string]*string{}, "raise its max.message.bytes"},
		"memory":     {make([]byte, 30<<20), kgo.ZstdCompression(), map[string]*string{}, "memory limit"},
		"recompress": {make([]byte, 20_000), kgo.ZstdCompression(), map[string]*string{"compression.type": new("uncompressed"), "max.message.bytes": new("10000")}, "MESSAGE_TOO_LARGE"},
		"invalid":    {make([]byte, 20_000), kgo.ZstdCompression(), map[string]*string{"max.decompressed.message.bytes": new("10000")}, "INVALID_RECORD"},
		"keyless":    {[]byte("value"), kgo.NoCompression(), map[string]*string{"cleanup.policy": new("compact")}, ""},
		"tiny":       {noise[:5000], kgo.NoCompression(), map[string]*string{"max.message.bytes": new("300")}, "raise its max.message.bytes"},
		"segment":    {noise, kgo.NoCompression(), map[string]*string{"max.message.bytes": new("2000000"), "segment.bytes": new("1048576")}, ""},
	} {
		test.configs[topicconfig.DeadLetterQueueEnable] = new("true")
		c.createTopic(name, 1, 1, nil)
		c.createTopic("dlq."+name, 1, 1, test.configs)
		c.configureQueue(name, "share.auto.offset.reset", "earliest",
			"errors.deadletterqueue.topic.name", "dlq."+name, "errors.deadletterqueue.copy.record.enable", "true")
		producer := c.client(kgo.ProducerBatchCompression(test.codec), kgo.ProducerBatchMaxBytes(40<<20))
		c.produceValue(producer, name, string(test.value))
		c.produceValue(producer, name, "small")
		c.takeFromQueue(c.queueConsumer(name, name), 2, kgo.AckReject)

		var letters []*kgo.Record
		for ctx, reader := c.patience(), c.client(kgo.ConsumeTopics("dlq."+name)); len(letters) < 2; c.must(ctx.Err()) {
			letters = append(letters, reader.PollFetches(ctx).Records()...)
		}
		first, last := letters[0], letters[0].Headers[len(letters[0].Headers)-1]
		if test.omitted == "" {
			if name == "keyless" && string(first.Key) != "keyless/keyless/0/0" || !bytes.Equal(first.Value, test.value) {
				t.Errorf("%s: the dead letter has the key %q and the value %.20q", name, first.Key, first.Value)
			}
		} else if first.Value != nil || last.Key != share.CopyOmittedHeader || !bytes.Contains(last.Value, []byte(test.omitted)) {
			t.Errorf("%s: the dead letter has %d bytes, and ends with the header %s=%s", name, len(first.Value), last.Key, last.Value)
		}
		if string(letters[1].Value) != "small" {
			t.Errorf("%s: the next dead letter has %.20q", name, letters[1].Value)
		}
	}
	c.wantMetric(0, "highwater_queue_dead_letter_copies_omitted_total", 5)
}

func TestStrictestTopicAcceptsTheLongestDeadLetter(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	id, topic := strings.Repeat("g", group.MaxIDBytes), strings.Repeat("t", 249)
	c.createTopic(topic, 1, 1, nil)
	c.createWithConfigs("dlq.strict", []int32{0}, topicconfig.DeadLetterQueueEnable, "true",
		"cleanup.policy", "compact", "compression.type", "snappy", "max.message.bytes", "1", "max.decompressed.message.bytes", "1",
		"message.timestamp.before.max.ms", "0", "message.timestamp.after.max.ms", "0")
	c.configureQueue(id, "share.auto.offset.reset", "earliest",
		"errors.deadletterqueue.topic.name", "dlq.strict", "errors.deadletterqueue.copy.record.enable", "true")
	producer := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	c.produceValue(producer, topic, string(make([]byte, share.MinLetterBytes)))
	c.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: []byte("tombstone")}).FirstErr())
	c.takeFromQueue(c.queueConsumer(id, topic), 2, kgo.AckReject)

	var letters []*kgo.Record
	for ctx, reader := c.patience(), c.client(kgo.ConsumeTopics("dlq.strict")); len(letters) < 2; c.must(ctx.Err()) {
		letters = append(letters, reader.PollFetches(ctx).Records()...)
	}
	for i, want := range []string{id + "/" + topic + "/0/0", "tombstone"} {
		if string(letters[i].Key) != want || letters[i].Value == nil {
			t.Errorf("dead letter %d has the key %.20q, and is a tombstone: %t", i, letters[i].Key, letters[i].Value == nil)
		}
	}
	err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "dlq.strict", Key: []byte("k")}).FirstErr()
	if !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("a client's record got %v, want MESSAGE_TOO_LARGE", err)
	}
}

func TestClosedShareSessionFreesItsPartitions(t *testing.T) {
	t.Parallel()
	const partitions = 8
	c := queueCluster(t, 1)
	c.createTopic("orders", partitions, 1, nil)
	c.startQueue(queueGroup, partitions)
	c.produce(c.client(), "orders", 0, 1)
	const used = `highwater_memory_pool_used_bytes{pool="queues"}`
	for attempt := range int16(2) {
		m := c.shareMember(queueGroup, 0, partitions)
		if got := m.take(); got != attempt+1 {
			t.Fatalf("delivery %d has the count %d", attempt+1, got)
		}
		c.waitMetric(0, used, atLeast(1))
		m.client.Close()
		// An idle partition is unloaded only after 1 minute.
		wait.Poll{Within: 10 * time.Second, Every: 10 * time.Millisecond}.Must(t, "the memory is free", func() error {
			bytes, err := c.metric(0, used)
			if bytes > 0 {
				return fmt.Errorf("queues use %v bytes", bytes)
			}
			return err
		})
	}
}

func TestQueueLagOmitsDeletedRecords(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.startQueue(queueGroup, 1)
	c.produce(c.client(), "orders", 0, 10)
	c.expectQueueOffset(queueGroup, 0, 10)
	var below kadm.Offsets
	below.AddOffset("orders", 0, 7, -1)
	deleted, err := kadm.NewClient(c.client()).DeleteRecords(t.Context(), below)
	c.must(errors.Join(err, deleted.Error()))
	c.expectQueueOffset(queueGroup, 0, 3)
}
