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
	m.fetchNothing("before the acknowledgement")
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

// fetchNothing fails the test if a fetch returns anything.
func (m *shareMember) fetchNothing(when string) {
	m.c.t.Helper()
	resp, err := m.fetch.RequestWith(m.c.t.Context(), m.broker)
	m.c.must(err)
	if resp.ErrorCode != 0 || len(resp.Topics) > 0 {
		m.c.t.Fatalf("a fetch %s got %+v", when, resp)
	}
	m.fetch.ShareSessionEpoch++
}

// accept acknowledges an offset of the first partition in the member's fetch.
func (m *shareMember) accept(offset int64) {
	m.c.t.Helper()
	topic := m.fetch.Topics[0]
	req := kmsg.NewPtrShareAcknowledgeRequest()
	req.GroupID, req.MemberID, req.ShareSessionEpoch = m.fetch.GroupID, m.fetch.MemberID, m.fetch.ShareSessionEpoch
	req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{TopicID: topic.TopicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{
		Partition: topic.Partitions[0].Partition,
		AcknowledgementBatches: []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			{FirstOffset: offset, LastOffset: offset, AcknowledgeTypes: []int8{share.Accept}},
		},
	}}}}
	resp, err := req.RequestWith(m.c.t.Context(), m.broker)
	m.c.must(err)
	m.c.must(kerr.ErrorForCode(resp.ErrorCode))
	m.c.must(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	m.fetch.ShareSessionEpoch++
}

// A consumer that crashes fails all of its records, whichever brokers they came from.
func TestLastAttemptIsTheMembersOnlyRecordInTheCluster(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 2)
	c.createTopic("orders", 2, 1, nil)
	c.configureQueue(queueGroup, "share.delivery.count.limit", "2")
	c.startQueue(queueGroup, 2)
	topics, err := kadm.NewClient(c.client()).ListTopics(t.Context(), "orders")
	c.must(err)
	partitions := topics["orders"].Partitions
	if partitions[0].Leader == partitions[1].Leader {
		t.Fatal("both partitions have the same leader")
	}
	// connect returns a member's sessions with the leaders of partitions 0 and 1.
	connect := func(member string) (first, second *shareMember) {
		var sessions [2]*shareMember
		for index := range int32(2) {
			m := c.shareMember(queueGroup, ident.NodeID(partitions[index].Leader), 1)
			m.fetch.MemberID, m.fetch.Topics[0].Partitions[0].Partition = &member, index
			sessions[index] = m
		}
		return sessions[0], sessions[1]
	}
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	produce := func(index int32) {
		c.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: index}).FirstErr())
	}
	expect := func(m *shareMember, want int16) {
		t.Helper()
		if got := m.take(); got != want {
			t.Fatalf("the delivery count is %d, want %d", got, want)
		}
	}

	produce(0)
	produce(1)
	first, second := connect("crashing")
	for _, m := range []*shareMember{first, second} {
		expect(m, 1)
		m.client.Close()
	}
	first, second = connect("successor")
	expect(first, 2)
	second.fetchNothing("during another broker's last attempt")
	first.accept(0)
	expect(second, 2)
	produce(0)
	first.fetchNothing("of a new record during another broker's last attempt")
	second.accept(0)
	expect(first, 1)

	produce(1)
	_, crashing := connect("crashing again")
	expect(crashing, 1)
	crashing.client.Close()
	for range 3 {
		second.fetchNothing("of a last attempt while the member has another broker's record")
	}
	first.accept(1)
	expect(second, 2)
}

func TestLastAttemptWaitsForTheMembersEarlierRecords(t *testing.T) {
	t.Parallel()
	c := queueCluster(t, 1)
	c.createTopic("orders", 1, 1, nil)
	c.configureQueue(queueGroup, "share.delivery.count.limit", "2")
	c.startQueue(queueGroup, 1)
	member := func(id string) *shareMember {
		m := c.shareMember(queueGroup, 0, 1)
		m.fetch.MemberID = &id
		return m
	}
	producer, busy, crashing := c.client(), member("busy"), member("crashing")
	for _, m := range []*shareMember{busy, crashing} {
		c.produceValue(producer, "orders", "job")
		m.take()
	}
	crashing.client.Close()
	for range 3 {
		busy.fetchNothing("while the member has a record")
	}
	// The busy member holds up neither the record nor, afterwards, itself.
	if got := member("idle").take(); got != 2 {
		t.Errorf("the delivery count is %d, want 2", got)
	}
	c.produceValue(producer, "orders", "job")
	if got := busy.take(); got != 1 {
		t.Errorf("a new record has the delivery count %d", got)
	}
}

func TestRecordThatCrashesItsConsumersIsTheOnlyOneAbandoned(t *testing.T) {
	t.Parallel()
	const partitions, records = 3, 30
	c := queueCluster(t, partitions)
	c.createTopic("orders", partitions, 1, nil)
	c.configureQueue(queueGroup, "share.delivery.count.limit", "2")
	c.startQueue(queueGroup, partitions)
	producer := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range int32(records) {
		c.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: i % partitions}).FirstErr())
	}
	// The application fails every first delivery, so that all brokers have last attempts at the same time.
	accepted, crashed, consumer := map[[2]int64]bool{}, false, c.queueConsumer(queueGroup, "orders")
	for ctx := c.patience(); len(accepted) < records-1 || !crashed; c.must(ctx.Err()) {
		polled := consumer.PollFetches(ctx).Records()
		if slices.ContainsFunc(polled, func(r *kgo.Record) bool { return r.Partition == 1 && r.Offset == 3 && r.DeliveryCount() == 2 }) {
			consumer.Close()
			crashed, consumer = true, c.queueConsumer(queueGroup, "orders")
			continue
		}
		for _, r := range polled {
			if r.DeliveryCount() == 1 {
				r.Ack(kgo.AckRelease)
				continue
			}
			if len(polled) > 1 {
				t.Fatalf("a last attempt arrived with %d other records", len(polled)-1)
			}
			r.Ack(kgo.AckAccept)
			accepted[[2]int64{int64(r.Partition), r.Offset}] = true
		}
	}
}
