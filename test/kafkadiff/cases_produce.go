package main

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce versions below 3 are advertised but not served (KAFKA-18659).
var servedProduce = map[kmsg.Key]int16{kmsg.Produce: 3}

var produceScenarios = []scenario{
	{name: "produce", keys: keys(kmsg.Produce), play: produceTargets},
	{name: "batch validation", keys: keys(kmsg.Produce), since: servedProduce, play: produceBatches},
	{name: "produce under topic configs", keys: keys(kmsg.Produce), since: servedProduce, play: produceWithConfigs},
	{name: "idempotence", keys: keys(kmsg.Produce, kmsg.DescribeProducers), since: servedProduce, play: idempotence},
	{name: "producer ids", keys: keys(kmsg.InitProducerID), play: producerIDs},
	{name: "describe producers", keys: keys(kmsg.DescribeProducers), play: describeProducerTargets},
}

func produce(sel selection, records []byte) *kmsg.ProduceRequest {
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: timeoutMillis}
	for _, t := range sel {
		entry := kmsg.ProduceRequestTopic{Topic: t.name, TopicID: t.id}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p, Records: records})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

// filledTopics returns 2 topics with 2 partitions. Each partition has 3 batches of 3 records, which begin 100 ms apart,
// except the empty partition 1 of b.
func (s *session) filledTopics() (a, b topic) {
	a, b = s.topic("a", 2), s.topic("b", 2)
	for i := range int64(3) {
		s.must(produce(selection{{a, []int32{0, 1}}, {b, []int32{0}}}, s.batch(3, s.timestamp(i*100)).encode()))
	}
	return a, b
}

func produceTargets(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	records := s.batch(2, s.timestamp(0)).encode()
	withAcks := func(label string, acks int16, sel selection, records []byte) {
		req := produce(sel, records)
		req.Acks = acks
		s.check(label, req)
	}
	withAcks("acks 1", 1, one(a, 0), records)
	withAcks("acks 0", 0, one(a, 0), records)
	withAcks("acks 0, unknown partition", 0, one(a, 9), records)
	withAcks("acks 0, empty records", 0, one(a, 0), []byte{})
	withAcks("acks 2", 2, one(a, 0), records)
	withAcks("acks -2", -2, one(a, 0, 9), records)
	for label, sel := range s.selections(a, b) {
		s.check(label, produce(sel, records))
	}
	for _, timeout := range []int32{0, -1} {
		req := produce(one(a, 0), records)
		req.TimeoutMillis = timeout
		s.check("timeout not positive", req)
	}
	req := produce(one(a, 0), records)
	req.TransactionID = new(s.name("transaction"))
	s.check("transactional id with a plain batch", req)
	if _, ok := s.served[kmsg.JoinGroup]; ok {
		s.check("offsets topic", produce(one(s.offsetsTopic(), 0), records))
	}
}

const offsetsTopic = "__consumer_offsets"

func (s *session) offsetsTopic() topic {
	t := topic{offsetsTopic, first(s.must(metadata(offsetsTopic)).(*kmsg.MetadataResponse).Topics).TopicID}
	s.names.aliasID(t.id, offsetsTopic)
	return t
}

func produceBatches(s *session) {
	type batchCase struct {
		label   string
		records []byte
	}
	edited := func(label string, edit func(*batch)) batchCase {
		b := s.batch(3, s.timestamp(0))
		edit(&b)
		return batchCase{label, b.encode()}
	}
	valid := s.batch(3, s.timestamp(0)).encode()
	flipped := slices.Clone(valid)
	flipped[batchHeaderBytes+s.rand.IntN(len(valid)-batchHeaderBytes)] ^= 1 << s.rand.IntN(8)
	future := s.names.start.Add(2 * clockWindow).UnixMilli()
	// Both servers agree on which of these to append, so they can share a partition. Null records are missing because Kafka
	// neither responds to them nor closes the connection.
	shared := []batchCase{

		{"empty records", []byte{}},
		{"partial length", valid[:5]},
		{"partial header", valid[:30]},
		{"partial batch", valid[:len(valid)-1]},
		{"2 batches", slices.Concat(valid, valid)},
		{"wrong checksum", flipped},
		edited("no records", func(b *batch) { b.records, b.NumRecords, b.LastOffsetDelta = nil, 0, -1 }),
		edited("record count too high", func(b *batch) { b.NumRecords, b.LastOffsetDelta = 4, 3 }),
		edited("record count too low", func(b *batch) { b.NumRecords, b.LastOffsetDelta = 2, 1 }),
		edited("negative record count", func(b *batch) { b.NumRecords = -1 }),
		edited("wrong last offset delta", func(b *batch) { b.LastOffsetDelta = 7 }),
		edited("magic 1", func(b *batch) { b.Magic = 1 }),
		edited("magic 3", func(b *batch) { b.Magic = 3 }),
		edited("control batch", func(b *batch) { b.Attributes = controlBit }),
		edited("transactional batch", func(b *batch) {
			b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = transactionalBit, 0, 0, 0
		}),
		edited("unknown codec", func(b *batch) { b.Attributes = 5 }),
		edited("malformed records", func(b *batch) { b.Records = []byte{0x7f, 1, 2, 3} }),
		edited("malformed compression", func(b *batch) { b.Attributes, b.Records = 1, []byte("not gzip") }),
		edited("wrong offset deltas, compressed", func(b *batch) { b.Attributes, b.records[1].OffsetDelta = 1, 5 }),
		edited("future timestamps", func(b *batch) { b.FirstTimestamp, b.MaxTimestamp = future, future+20 }),
		edited("too large", func(b *batch) { b.records[0].Value = make([]byte, 1<<20+100) }),
		edited("null key and value", func(b *batch) { b.records[1].Key, b.records[1].Value = nil, nil }),
		edited("max timestamp too low", func(b *batch) { b.MaxTimestamp = b.FirstTimestamp }),
		edited("max timestamp too high", func(b *batch) { b.MaxTimestamp += 1000 }),
		edited("unordered timestamps", func(b *batch) { b.records[1].TimestampDelta64 = 500 }),
		edited("leader epoch set", func(b *batch) { b.PartitionLeaderEpoch = 9 }),
	}
	for codec, name := range codecNames {
		shared = append(shared, edited("codec "+name, func(b *batch) { b.Attributes = int16(codec) }))
	}
	// These get a partition each, so that one difference does not shift the offsets of later cases.
	separate := []batchCase{
		{"trailing bytes", slices.Concat(valid, []byte{1, 2, 3})},
		edited("base offset set", func(b *batch) { b.FirstOffset = 42 }),
		edited("wrong offset deltas", func(b *batch) { b.records[1].OffsetDelta = 5 }),
		edited("no timestamps", func(b *batch) {
			b.FirstTimestamp, b.MaxTimestamp, b.records[1].TimestampDelta64, b.records[2].TimestampDelta64 = -1, -1, 0, 0
		}),
		edited("LogAppendTime attribute", func(b *batch) { b.Attributes = logAppendTimeBit }),
		edited("delete horizon attribute", func(b *batch) { b.Attributes = deleteHorizonBit }),
	}
	t := s.topic("t", int32(1+len(separate)), "retention.ms=-1")
	for _, c := range shared {
		s.check(c.label, produce(one(t, 0), c.records))
	}
	s.check("accepted batches", fetch(one(t, 0), 0))
	for i, c := range separate {
		s.check(c.label, produce(one(t, int32(i+1)), c.records))
		s.check(c.label, fetch(one(t, int32(i+1)), 0))
	}
}

func produceWithConfigs(s *session) {
	try := func(label string, t topic, edit func(*batch)) {
		b := s.batch(3, s.timestamp(0))
		edit(&b)
		s.check(label, produce(one(t, 0), b.encode()))
	}
	unchanged := func(*batch) {}

	compacted := s.topic("compacted", 1, "cleanup.policy=compact", "max.message.bytes=500", "min.insync.replicas=2")
	try("min ISR above the replication factor", compacted, unchanged)
	try("null key on a compacted topic", compacted, func(b *batch) { b.records[1].Key = nil })
	try("null keys on a compacted topic", compacted, func(b *batch) { b.records[0].Key, b.records[2].Key = nil, nil })
	try("above max.message.bytes", compacted, func(b *batch) { b.records[0].Value = s.bytes(500) })
	try("above max.message.bytes before compression", compacted, func(b *batch) { b.Attributes, b.records[0].Value = 1, make([]byte, 5000) })

	// A record without a key and headers has 7 bytes besides such a value.
	for _, codec := range []string{"producer", "gzip", "uncompressed"} {
		limited := s.topic("limited-"+codec, 1, "max.decompressed.message.bytes=1000", "compression.type="+codec)
		for _, size := range []int{1000, 1001} {
			for attributes, name := range codecNames[:2] {
				try(fmt.Sprintf("record of %d bytes, %s to %s", size, name, codec), limited, func(b *batch) {
					b.Attributes, b.records[0] = int16(attributes), kmsg.Record{Value: make([]byte, size-7)}
				})
			}
		}
	}

	stamped := s.topic("stamped", 1, "message.timestamp.type=LogAppendTime")
	try("LogAppendTime topic", stamped, unchanged)
	try("LogAppendTime topic, compressed", stamped, func(b *batch) { b.Attributes = 3 })
	try("LogAppendTime attribute on a LogAppendTime topic", stamped, func(b *batch) { b.Attributes = logAppendTimeBit })
	s.check("LogAppendTime topic", fetch(one(stamped, 0), 0))

	recent := s.topic("recent", 1, "message.timestamp.before.max.ms=86400000")
	try("timestamp within message.timestamp.before.max.ms", recent, unchanged)
	try("old timestamp", recent, func(b *batch) { b.records[1].TimestampDelta64 = -(48 * time.Hour).Milliseconds() })

	// The versions take turns with the topic codecs.
	target := []string{"uncompressed", "gzip", "snappy", "lz4", "zstd"}[s.version%5]
	recompressed := s.topic("recompressed", 1, "compression.type="+target)
	for codec, name := range codecNames {
		try(name+" to "+target, recompressed, func(b *batch) { b.Attributes = int16(codec) })
	}
	s.check("recompressed to "+target, fetch(one(recompressed, 0), 0))
}

func initProducerID(transactionalID *string, id int64, epoch int16) *kmsg.InitProducerIDRequest {
	return &kmsg.InitProducerIDRequest{TransactionalID: transactionalID, TransactionTimeoutMillis: timeoutMillis, ProducerID: id, ProducerEpoch: epoch}
}

func (s *session) producerID(name string) int64 {
	id := s.must(initProducerID(nil, -1, -1)).(*kmsg.InitProducerIDResponse).ProducerID
	s.names.alias(producerAlias(id), name)
	return id
}

func idempotence(s *session) {
	t := s.topic("t", 4)
	p, q := s.producerID("producer p"), s.producerID("producer q")
	send := func(label string, partition int32, id int64, epoch int16, sequence int32, n int) {
		b := s.batch(n, s.timestamp(0))
		b.ProducerID, b.ProducerEpoch, b.FirstSequence = id, epoch, sequence
		s.check(label, produce(one(t, partition), b.encode()))
	}
	send("first sequence", 0, p, 0, 0, 2)
	send("retry", 0, p, 0, 0, 2)
	send("retry with another length", 0, p, 0, 0, 3)
	send("sequence gap", 0, p, 0, 5, 1)
	send("negative sequence", 0, p, 0, -1, 1)
	for sequence := range int32(6) {
		send("next sequence", 0, p, 0, 2+sequence, 1)
	}
	send("retry of the fifth last batch", 0, p, 0, 3, 1)
	send("retry of the sixth last batch", 0, p, 0, 2, 1)
	send("new epoch, sequence not 0", 0, p, 1, 8, 1)
	send("new epoch", 0, p, 1, 0, 1)
	send("old epoch", 0, p, 0, 8, 1)
	send("new producer, sequence not 0", 0, q, 0, math.MaxInt32-1, 2)
	send("sequence wraps", 0, q, 0, 0, 1)
	for range randomCases {
		send("random", 0, pick(s, p, q), pick[int16](s, 0, 1, 1, 2), s.rand.Int32N(4), 1+s.rand.IntN(2))
	}
	s.check("idempotent batches", fetch(one(t, 0), 0))
	if _, ok := s.served[kmsg.DescribeProducers]; ok {
		s.check("active producers", describeProducers(one(t, 0)))
	}
	send("negative producer epoch", 1, p, -1, 0, 1)
	send("sequence not 0 on an empty partition", 2, p, 0, 1, 1)
	send("unallocated producer id", 1, p+1<<30, 0, 0, 1)
	send("producer id of another cluster", 3, 1<<40, 0, 0, 1)
}

func producerIDs(s *session) {
	s.check("idempotent", initProducerID(nil, -1, -1))
	s.check("empty transactional id", initProducerID(new(""), -1, -1))
	s.check("transactional id", initProducerID(new(s.name("transaction")), -1, -1))
	req := initProducerID(nil, -1, -1)
	req.TransactionTimeoutMillis = -1
	s.check("negative timeout", req)
	id := s.producerID("existing producer")
	s.check("existing producer", initProducerID(nil, id, 0))
	s.check("id without epoch", initProducerID(nil, id, -1))
	s.check("epoch without id", initProducerID(nil, -1, 3))
}

func describeProducers(sel selection) *kmsg.DescribeProducersRequest {
	req := &kmsg.DescribeProducersRequest{}
	for _, t := range sel {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: t.name, Partitions: t.partitions})
	}
	return req
}

func describeProducerTargets(s *session) {
	for label, sel := range s.selections(s.filledTopics()) {
		s.check(label, describeProducers(sel))
	}
}
