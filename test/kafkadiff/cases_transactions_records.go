package main

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var transactionalRecordScenarios = []scenario{
	{name: "transactional produce", keys: keys(kmsg.Produce), since: servedProduce, play: eachProtocol(transactionalProduce)},
	{name: "read committed", keys: keys(kmsg.Fetch, kmsg.ListOffsets, kmsg.DescribeProducers), play: eachProtocol(committedReads)},
	{name: "markers", keys: keys(kmsg.WriteTxnMarkers), play: eachProtocol(markerCases)},
}

func transactionalProduce(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	p := s.producer("p")
	send := func(label string, partition, sequence int32) {
		s.check(label, p.produceRequest(one(a, partition), p.batch(sequence)))
	}
	p.add(one(a, 0))
	send("first batch of a transaction", 0, 0)
	send("retry in a transaction", 0, 0)
	send("sequence gap in a transaction", 0, 5)
	send("negative sequence in a transaction", 0, -1)
	send("second batch of a transaction", 0, 1)
	plain := p.batch(2)
	plain.Attributes = 0
	s.check("idempotent batch in a transaction", produce(one(a, 0), plain.encode()))
	s.check("transactional batch without an id", produce(one(a, 0), p.batch(2).encode()))
	send("partition that was not added", 1, 0)
	p.inspect("partition that was not added")
	late := p.produceRequest(one(a, 0), p.batch(2))
	p.end(abort)
	s.check("batch after the abort", late)
	p.inspect("batch after the abort")
	p.add(one(a, 0))
	// TV2 starts each transaction at sequence 0, so each protocol accepts only one of these.
	send("next transaction continues the sequence", 0, 2)
	send("next transaction restarts the sequence", 0, 0)
	p.end(commit)
	s.check("transactional batches", readCommitted(fetch(one(a, 0, 1), 0)))

	// Each of these has a producer and a partition of its own.
	cases := []struct {
		label string
		edit  func(*kmsg.ProduceRequest, *producer)
	}{
		{"acks 1 in a transaction", func(r *kmsg.ProduceRequest, _ *producer) { r.Acks = 1 }},
		{"acks 0 in a transaction", func(r *kmsg.ProduceRequest, _ *producer) { r.Acks = 0 }},
		{"id of another producer", func(r *kmsg.ProduceRequest, _ *producer) { r.TransactionID = &p.name }},
		{"first sequence not 0", func(r *kmsg.ProduceRequest, q *producer) { r.Topics[0].Partitions[0].Records = q.batch(3).encode() }},
		{"no producer id", func(r *kmsg.ProduceRequest, q *producer) {
			r.Topics[0].Partitions[0].Records = q.with(func(q *producer) { q.id, q.epoch = -1, -1 }).batch(-1).encode()
		}},
		{"transactional control batch", func(r *kmsg.ProduceRequest, q *producer) {
			control := q.batch(0)
			control.Attributes |= controlBit
			r.Topics[0].Partitions[0].Records = control.encode()
		}},
	}
	own := s.topic("own", int32(len(cases)))
	for i, c := range cases {
		q, sel := s.producer(fmt.Sprint("q", i)), one(own, int32(i))
		s.must(produce(sel, s.batch(1, s.timestamp(0)).encode()))
		s.must(q.addRequest(sel))
		req := q.produceRequest(sel, q.batch(0))
		c.edit(req, q)
		s.check(c.label, req)
	}

	both := s.producer("both")
	both.add(one(b, 0))
	unknown := s.missing(s.name("unknown"))
	s.check("known and unknown in a transaction", both.produceRequest(selection{{b, []int32{0, 7}}, {unknown, []int32{0}}}, both.batch(0)))
	both.inspect("known and unknown in a transaction")
	mixed := both.produceRequest(one(b, 0, 1), both.batch(1))
	mixed.Topics[0].Partitions[1].Records = s.batch(1, s.timestamp(0)).encode()
	s.check("transactional and plain batches", mixed)
	both.inspect("transactional and plain batches")
	two := both.produceRequest(one(b, 0, 1), both.batch(2))
	two.Topics[0].Partitions[1].Records = p.batch(0).encode()
	s.check("2 producers in a request", two)
}

// committedReads interleaves the transactions of 3 producers with plain records, and reads the partition as it grows.
func committedReads(s *session) {
	t := s.topic("t", 1)
	sel, end := one(t, 0), int64(0)
	read := func(label string) {
		s.check(label, readCommitted(fetch(sel, 0)))
		s.check(label+", uncommitted", fetch(sel, 0))
		s.check(label, listCommitted(sel, latest))
		s.check(label, describeProducers(sel))
	}
	p, q, r := s.producer("p"), s.producer("q"), s.producer("r")
	open := map[*producer]bool{}
	write := func(p *producer) {
		p.write(t, 0)
		open[p], end = true, end+1
	}
	finish := func(p *producer, commit bool) {
		p.end(commit)
		open[p], end = false, end+1
	}
	plain := func() {
		s.must(produce(sel, s.batch(1, s.timestamp(1000+end)).encode()))
		end++
	}
	plain()
	write(p)
	plain()
	read("open transaction")
	for _, timestamp := range []int64{earliest, s.timestamp(0), s.timestamp(1001)} {
		s.check("timestamp with an open transaction", listCommitted(sel, timestamp))
	}
	s.check("max timestamp with an open transaction", listCommitted(sel, maxTimestamp))
	write(q)
	finish(q, abort)
	read("abort behind an open transaction")
	waiting := readCommitted(fetch(sel, 1))
	waiting.MinBytes, waiting.MaxWaitMillis = 1, timeoutMillis
	woken := s.start("woken by a marker", waiting)
	finish(p, commit)
	woken.wait()
	read("commit and abort")
	s.must(p.addRequest(sel))
	finish(p, abort)
	read("abort without records")
	for range 2 * randomCases {
		switch next := pick(s, p, q, r); {
		case s.rand.IntN(6) == 0:
			plain()
		case open[next] && s.rand.IntN(2) == 0:
			finish(next, pick(s, commit, abort, abort))
		default:
			write(next)
		}
	}
	write(r)
	plain()
	read("interleaved transactions")
	for offset := range end + 2 {
		s.check("interleaved transactions from each offset", readCommitted(fetch(sel, offset)))
	}
	s.must(deleteRecords(sel, end-1))
	s.check("log start inside an open transaction", readCommitted(fetch(sel, end-1)))
	s.check("log start inside an open transaction", listCommitted(sel, latest))
	s.check("log start inside an open transaction", describeProducers(sel))
}

type marker = kmsg.WriteTxnMarkersRequestMarker

// marker returns the abort marker that an administrator sends for a hanging transaction.
func (p *producer) marker(sel selection) marker {
	m := marker{ProducerID: p.id, ProducerEpoch: p.epoch}
	for _, t := range sel {
		m.Topics = append(m.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: t.name, Partitions: t.partitions})
	}
	return m
}

func writeMarkers(markers ...marker) *kmsg.WriteTxnMarkersRequest {
	return &kmsg.WriteTxnMarkersRequest{Markers: markers}
}

func markerCases(s *session) {
	cases := []struct {
		label string
		edit  func(*marker)
	}{
		{"abort marker", func(*marker) {}},
		{"commit marker", func(m *marker) { m.Committed = true }},
		{"higher epoch", func(m *marker) { m.ProducerEpoch++ }},
		{"lower epoch", func(m *marker) { m.ProducerEpoch-- }},
		{"higher coordinator epoch", func(m *marker) { m.CoordinatorEpoch = 5 }},
		{"lower coordinator epoch", func(m *marker) { m.CoordinatorEpoch = -1 }},
		{"TV2 marker with the same epoch", func(m *marker) { m.TransactionVersion = 2 }},
		{"TV2 marker with a higher epoch", func(m *marker) { m.TransactionVersion, m.ProducerEpoch = 2, m.ProducerEpoch+1 }},
		{"unknown producer", func(m *marker) { m.ProducerID = s.producerID("other producer") }},
		{"negative producer epoch", func(m *marker) { m.ProducerEpoch = -1 }},
	}
	t := s.topic("t", int32(len(cases)))
	s.settle()
	for i, c := range cases {
		p, sel, group := s.producer(fmt.Sprint("p", i)), one(t, int32(i)), s.name(fmt.Sprint("g", i))
		p.init(initTransactions(p.name, -1, -1))
		for _, ends := range []bool{true, false} { // the first marker stores the coordinator epoch
			p.write(t, int32(i))
			p.writeOffsets(group, sel, 7)
			if ends {
				p.end(abort)
			}
		}
		m := p.marker(nil)
		for _, t := range p.settled().Topics {
			m.Topics = append(m.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: t.Topic, Partitions: t.Partitions})
		}
		c.edit(&m)
		s.check(c.label, writeMarkers(m))
		s.check(c.label+", repeated", writeMarkers(m))
		s.check(c.label, readCommitted(fetch(sel, 0)))
		s.check(c.label, describeProducers(sel))
		s.check(c.label, requireStable(fetchOffsets(group, sel)))
	}
	a, b, p, q := s.topic("a", 2), s.topic("b", 2), s.producer("p"), s.producer("q")
	s.check("no markers", writeMarkers())
	s.check("2 markers", writeMarkers(p.marker(one(a, 0)), q.marker(one(a, 1, 7))))
	for label, sel := range s.selections(a, b) {
		if !strings.HasPrefix(label, "duplicate partition") { // Kafka neither responds to that nor closes the connection
			s.check(label, writeMarkers(p.marker(sel)))
		}
	}
}
