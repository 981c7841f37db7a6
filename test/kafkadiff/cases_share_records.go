package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareRecordScenarios = []scenario{
	{name: "share sessions", keys: keys(kmsg.ShareFetch, kmsg.ShareAcknowledge), play: shareSessions},
	{name: "acknowledgements", keys: keys(kmsg.ShareFetch, kmsg.ShareAcknowledge), play: acknowledgements},
	{name: "share fetch limits", keys: keys(kmsg.ShareFetch), play: shareFetchLimits},
	{name: "redelivery", keys: keys(kmsg.ShareAcknowledge), play: redelivery},
	{name: "share start offsets", keys: keys(kmsg.ShareFetch), play: shareStartOffsets},
	{name: "dead letters", keys: keys(kmsg.ShareAcknowledge), play: deadLetters},
}

func shareSessions(s *session) {
	m := s.queue("t", []int{2})
	t, unknown := m.topics[0], s.missing("unknown")
	try := func(label string, epoch int32, edit func(*shareMember), ranges ...ackRange) {
		other := *m
		other.sessionEpoch = epoch
		edit(&other)
		other.acknowledge(label, ranges...)
	}
	same := func(*shareMember) {}
	try("no session", 1, same)
	try("closing no session", -1, same)
	try("acknowledging in epoch 0", 0, same, acks(0, 0, accept))
	try("empty group id", 1, func(m *shareMember) { m.group = "" })
	try("empty member id", 1, func(m *shareMember) { m.id = "" })
	try("member id of 37 bytes", 1, func(m *shareMember) { m.id = strings.Repeat("m", 37) })
	m.fetch("opening")
	try("future session epoch", 5, same)
	try("negative session epoch", -2, same)
	m.acknowledge("no ranges")
	try("repeated session epoch", 1, same)
	m.sessionEpoch = 0
	m.fetch("replacing a session with locks", briefly)
	m.acknowledge("in the replacing session", acks(0, 0, accept))
	m.sessionEpoch = -1
	m.acknowledge("closing")
	try("closed session", 2, same)

	m = m.peer("b")
	m.fetch("released by closing")
	m.fetch("forgetting", briefly, func(r *shareFetch) {
		r.Topics = nil
		r.ForgottenTopicsData = []kmsg.ShareFetchRequestForgottenTopicsData{{TopicID: t.id, Partitions: []int32{0}}}
	})
	s.must(produce(one(t, 0), s.batch(2, s.timestamp(0)).encode()))
	s.check("forgotten partition", m.fetchFrom(nil, briefWait))
	m.fetch("adding")
	s.must(produce(one(t, 0), s.batch(2, s.timestamp(0)).encode()))
	s.check("remembered partition", m.fetchFrom(nil, fullWait))
	s.check("unknown topic", m.acknowledgeRequest(one(unknown, 0), acks(0, 0, accept)))
	s.check("unknown partition", m.acknowledgeRequest(one(t, 7), acks(0, 0, accept)))
	m.sessionEpoch = -1
	m.acknowledge("closing with acknowledgements", acks(1, 2, accept))

	m = m.peer("c")
	m.fetch("released by closing")
	// When a group's last session ends, Kafka reloads its state, possibly before it has stored the release.
	lost := s.conn
	s.conn = conn{address: lost.address}
	s.must(m.peer("idle").fetchFrom(nil, 0))
	lost.close()
	m.peer("d").fetch("released by a lost connection")
	m.acknowledge("session of a lost connection", acks(3, 3, accept))
	s.check("unknown topic", m.peer("e").fetchFrom(one(unknown, 0), briefWait))
	s.check("unknown partition", m.peer("f").fetchFrom(one(t, 7), briefWait))
	s.check("no topics", m.peer("g").fetchFrom(nil, briefWait))
	s.shareMember(s.name("unknown"), "a", t).fetch("unknown group")
}

func acknowledgements(s *session) {
	m := s.queue("t", []int{5, 5, 5})
	other := m.peer("b")
	m.fetch("2 batches", atMost(10))
	other.fetch("the third batch")
	m.acknowledge("descending range", acks(1, 0, accept))
	m.acknowledge("descending ranges", acks(3, 3, accept), acks(1, 1, accept))
	m.acknowledge("overlapping ranges", acks(0, 3, accept), acks(2, 4, accept))
	m.acknowledge("no types", acks(0, 1))
	m.acknowledge("too few types", acks(0, 2, accept, accept))
	m.acknowledge("unknown type", acks(0, 0, 5))
	m.acknowledge("negative type", acks(0, 0, -1))
	m.acknowledge("not delivered", acks(15, 16, accept))
	m.acknowledge("partly another member's", acks(8, 11, accept))
	m.acknowledge("each type", acks(0, 3, accept, release, reject, gap), acks(5, 6, release), acks(8, 8, accept))
	m.acknowledge("below the start", acks(0, 0, accept))
	m.acknowledge("accepted before", acks(8, 8, accept))
	m.acknowledge("released before", acks(5, 5, accept))
	other.fetch("released records")
	m.acknowledge("renewal", acks(4, 4, renew), acks(7, 7, accept))
	m.acknowledge("renewal of another member's", acks(5, 5, renew))
	s.check("renewal without the flag", m.fetchRequest(0, acks(4, 4, renew)))
	s.check("acknowledging in a fetch", m.fetchRequest(fullWait, acks(4, 4, release), acks(9, 9, accept)))
	if s.versionOf(kmsg.ShareFetch) >= 2 {
		m.fetch("renewal with limits", func(r *shareFetch) { r.IsRenewAck = true })
	}
	m = s.queue("fixed", []int{1}, "share.renew.acknowledge.enable=false")
	m.fetch("1 record")
	m.acknowledge("disabled renewal", acks(0, 0, renew))
}

func shareFetchLimits(s *session) {
	m := s.queue("t", slices.Repeat([]int{10}, 12), "share.partition.max.record.locks=100")
	m.fetch("MaxRecords within a batch", atMost(3))
	m.fetch("MaxRecords beyond a batch", atMost(11))
	m.fetch("MaxBytes within a batch", func(r *shareFetch) { r.MaxBytes = 1 })
	m.fetch("MaxRecords 0", atMost(0), briefly)
	m.fetch("MinBytes beyond the log", atMost(10), briefly, func(r *shareFetch) { r.MinBytes = 1 << 19 })
	if s.version >= 2 {
		strict := func(r *shareFetch) { r.ShareAcquireMode = 1 }
		m.fetch("strict within a batch", atMost(3), strict)
		m.fetch("strict beyond a batch", atMost(17), strict)
	}
	m.fetch("up to the lock limit")
	m.fetch("at the lock limit", briefly)
	m.acknowledge("all but the first", acks(1, 9, accept), acks(10, 49, accept), acks(50, 50, release))
	m.fetch("released at the lock limit")
	s.check("freeing the window", m.fetchRequest(fullWait, acks(0, 0, accept)))
}

// redelivery releases a batch of 16 until each record has reached the delivery limit, and lets a lock expire.
func redelivery(s *session) {
	m := s.queue("t", []int{16})
	for attempt := range 6 {
		var ranges []ackRange
		for _, r := range m.fetch(fmt.Sprint("fetch ", attempt+1, " of a released batch")) {
			ranges = append(ranges, acks(r.FirstOffset, r.LastOffset, release))
		}
		m.acknowledge("release", ranges...)
	}
	// With several records, only Highwater would deliver them separately on their last attempt at this limit.
	m = s.queue("expiring", []int{1}, "share.record.lock.duration.ms=15000", "share.delivery.count.limit=2")
	other := m.peer("b")
	m.fetch("before the lock expires")
	other.fetch("after the lock expires")
	m.acknowledge("expired lock", acks(0, 0, accept))
	other.acknowledge("release at the delivery limit", acks(0, 0, release))
	other.fetch("beyond the delivery limit", briefly)
}

func shareStartOffsets(s *session) {
	write := func(m *shareMember, timestamp int64) {
		s.must(produce(one(m.topics[0], 0), s.batch(2, timestamp).encode()))
	}
	m := s.queue("latest", []int{2}, shareReset+"=latest")
	m.fetch("latest", func(r *shareFetch) { r.MaxWaitMillis = 5000 }) // time to resolve the offset
	write(m, s.timestamp(0))
	m.fetch("written after latest")

	m = s.queue("recent", []int{2}, shareReset+"=by_duration:PT45M")
	write(m, s.timestamp(59*60_000))
	m.fetch("by duration")

	m = s.queue("trimmed", []int{3, 3, 3})
	m.fetch("before DeleteRecords", atMost(3))
	s.must(deleteRecords(one(m.topics[0], 0), 6))
	m.acknowledge("deleted records", acks(0, 2, release))
	recorded := len(s.calls)
	s.until("the remaining records", func() bool { // Kafka's first response is empty
		s.calls = s.calls[:recorded]
		return len(m.fetch("after DeleteRecords", briefly)) > 0
	})

	for _, level := range []string{"read_committed", "read_uncommitted"} {
		m = s.queue(level, nil, "share.isolation.level="+level)
		s.protocol = "TV2"
		p := s.producer(level)
		for _, commits := range []bool{true, false, true} {
			p.write(m.topics[0], 0)
			p.end(commits)
		}
		p.write(m.topics[0], 0)
		s.protocol = ""
		m.fetch(level)
	}
}

// deadLetters compares the records of a dead-letter topic, apart from their timestamps and batches.
func deadLetters(s *session) {
	for _, copied := range []string{"true", "false"} {
		name := "dlq." + s.name(copied)
		created := s.must(createTopics(newTopic(name, 1, 1, "errors.deadletterqueue.group.enable=true")))
		target := topic{name, first(created.(*kmsg.CreateTopicsResponse).Topics).TopicID}
		m := s.queue(copied, nil, deadLetterTopic+"="+name, "errors.deadletterqueue.copy.record.enable="+copied,
			"share.delivery.count.limit=2")
		b := s.batch(4, s.timestamp(0))
		b.records[0].Headers = []kmsg.Header{{Key: "h", Value: []byte("v")}}
		s.must(produce(one(m.topics[0], 0), b.encode()))
		m.fetch("with a dead-letter topic")
		m.acknowledge("with a dead-letter topic", acks(0, 3, reject, accept, release, gap))
		s.checkRecord("dead letter of a rejected record", target, 0)
		m.fetch("with a dead-letter topic")
		m.acknowledge("with a dead-letter topic", acks(2, 2, release))
		s.checkRecord("dead letter of an exhausted record", target, 1)
		m.fetch("after the dead letters", briefly)
	}
}

// decodedRecord takes the place of a Fetch response in a transcript.
type decodedRecord struct {
	kmsg.Response
	RecordKey, Value []byte
	Headers          []decodedHeader
}

type decodedHeader struct{ Key, Value string }

// checkRecord waits for the record at an offset, and records it for comparison.
func (s *session) checkRecord(label string, t topic, offset int64) {
	req := fetch(one(t, 0), offset)
	var records []*kgo.Record
	s.until(label, func() bool {
		p := first(first(s.send(req).(*kmsg.FetchResponse).Topics).Partitions)
		decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset}, &p, decompressor, nil)
		records = decoded.Records
		return len(records) > 0
	})
	record := decodedRecord{RecordKey: records[0].Key, Value: records[0].Value}
	for _, h := range records[0].Headers {
		record.Headers = append(record.Headers, decodedHeader{h.Key, string(h.Value)})
	}
	c := s.record(label, req)
	c.resp = record
	close(c.done)
}
