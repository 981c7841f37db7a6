package main

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var transactionScenarios = []scenario{
	{
		name: "transaction states", since: servedProduce, play: eachProtocol(transactionStates),
		keys: keys(kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn, kmsg.Produce),
	},
	{name: "transactional ids", keys: keys(kmsg.InitProducerID), play: transactionalIDs},
	{name: "add partitions", keys: keys(kmsg.AddPartitionsToTxn), play: eachProtocol(addPartitionCases)},
	{name: "mixed transaction protocols", keys: keys(kmsg.EndTxn), play: mixedProtocols},
	{name: "describe transactions", keys: keys(kmsg.DescribeTransactions), play: eachProtocol(describeTransactionCases)},
	{name: "list transactions", keys: keys(kmsg.ListTransactions), play: listTransactionCases},
}

// shortTimeoutMillis is a transaction timeout that outlasts one request.
const shortTimeoutMillis = 2000

// histories lead a new transactional id to each state in which it can rest.
var histories = []struct {
	state string
	reach func(*producer, topic)
}{
	{"Empty", func(*producer, topic) {}},
	{"Empty after a recovery", func(p *producer, _ topic) { p.init(initTransactions(p.name, p.id, p.epoch)) }},
	{"Ongoing", func(p *producer, t topic) { p.write(t, 0) }},
	{"CompleteCommit", func(p *producer, t topic) { p.write(t, 0); p.end(commit) }},
	{"CompleteAbort", func(p *producer, t topic) { p.write(t, 0); p.end(abort) }},
	{"Ongoing after a commit", func(p *producer, t topic) { p.write(t, 0); p.end(commit); p.write(t, 0) }},
	{"aborted by a successor", func(p *producer, t topic) { p.write(t, 0); p.s.send(initTransactions(p.name, -1, -1)) }},
	{"aborted by a recovery", func(p *producer, t topic) { p.write(t, 0); p.s.send(initTransactions(p.name, p.id, p.epoch)) }},
	{"timed out", func(p *producer, t topic) {
		req := initTransactions(p.name, -1, -1)
		req.TransactionTimeoutMillis = shortTimeoutMillis
		p.init(req)
		p.s.must(p.addRequest(one(t, 0)))
		p.s.until("the timeout of "+p.name, func() bool { return p.settled().State == "CompleteAbort" })
	}},
}

// senders edit the identity that the coordinator has stored. A TV2 client retries with the previous epoch.
var senders = []struct {
	name string
	edit func(*producer)
}{
	{"current epoch", func(*producer) {}},
	{"previous epoch", func(p *producer) { p.epoch-- }},
	{"older epoch", func(p *producer) { p.epoch -= 2 }},
	{"future epoch", func(p *producer) { p.epoch++ }},
	{"other producer id", func(p *producer) { p.id = p.s.producerID("other producer") }},
}

// transactionStates sends the API under test in every state and from every sender, each time with a new transactional id.
func transactionStates(s *session) {
	t, group, count := s.topic("t", 1), s.name("g"), 0
	s.settle()
	for _, op := range transactionOperations(s, t, group) {
		for _, history := range histories {
			for _, sender := range senders {
				count++
				p := s.producer(fmt.Sprint("p", count))
				for range 2 { // so that older epochs exist
					p.init(initTransactions(p.name, -1, -1))
				}
				history.reach(p, t)
				p.epoch = p.settled().ProducerEpoch
				label := fmt.Sprintf("%s, %s, %s", op.name, history.state, sender.name)
				s.check(label, op.request(p.with(sender.edit)))
				if p.settled().TimeoutMillis == shortTimeoutMillis {
					s.until("the timeout of "+p.name, func() bool { return p.settled().State != "Ongoing" })
				}
				p.inspect(label)
			}
		}
		s.check(op.name+", unknown id", op.request(s.producer("known").with(func(p *producer) { p.name = s.name("unknown") })))
		s.check(op.name+", empty id", op.request(s.producer("known").with(func(p *producer) { p.name = "" })))
	}
}

type operation struct {
	name    string
	request func(*producer) kmsg.Request
}

func transactionOperations(s *session, t topic, group string) []operation {
	all := map[kmsg.Key][]operation{
		kmsg.InitProducerID:     {{"init", func(p *producer) kmsg.Request { return initTransactions(p.name, p.id, p.epoch) }}},
		kmsg.AddPartitionsToTxn: {{"add", func(p *producer) kmsg.Request { return p.addRequest(one(t, 0)) }}},
		kmsg.AddOffsetsToTxn:    {{"add offsets", func(p *producer) kmsg.Request { return p.addOffsetsRequest(group) }}},
		kmsg.TxnOffsetCommit:    {{"commit offsets", func(p *producer) kmsg.Request { return p.commitRequest(group, one(t, 0), 1) }}},
		kmsg.Produce:            {{"produce", func(p *producer) kmsg.Request { return p.nextRequest(t, 0) }}},
		kmsg.EndTxn: {
			{"commit", func(p *producer) kmsg.Request { return p.endRequest(commit) }},
			{"abort", func(p *producer) kmsg.Request { return p.endRequest(abort) }},
		},
	}[s.key]
	if s.key == kmsg.AddPartitionsToTxn && s.version >= brokerAddVersion {
		all = append(all, operation{"verify", func(p *producer) kmsg.Request { return p.verifyRequest(one(t, 0)) }})
	}
	return all
}

func transactionalIDs(s *session) {
	try := func(label string, edit func(*kmsg.InitProducerIDRequest)) {
		req := initTransactions(s.name(label), -1, -1)
		edit(req)
		s.check(label, req)
		s.check(label, describeTransactions(*req.TransactionalID))
	}
	for _, millis := range []int32{-1, 0, 1, 900_000, 900_001, math.MaxInt32} {
		try(fmt.Sprint("transaction timeout ", millis), func(r *kmsg.InitProducerIDRequest) { r.TransactionTimeoutMillis = millis })
	}
	for _, size := range []int{1024, 1025} {
		try(fmt.Sprint("id of ", size, " bytes"), func(r *kmsg.InitProducerIDRequest) {
			*r.TransactionalID += strings.Repeat("x", size-len(*r.TransactionalID))
		})
	}
	try("multi-byte id", func(r *kmsg.InitProducerIDRequest) { *r.TransactionalID += " é/😀" })
	try("new id without an epoch", func(r *kmsg.InitProducerIDRequest) { r.ProducerID = 1 })
	try("new id without a producer id", func(r *kmsg.InitProducerIDRequest) { r.ProducerEpoch = 1 })
	s.check("transaction topic", describeConfigs(topicResource, transactionTopic,
		"cleanup.policy", "compression.type", "min.insync.replicas", "segment.bytes", "unclean.leader.election.enable"))
}

func addPartitionCases(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	count := 0
	try := func(label string, sel selection) {
		count++
		p := s.producer(fmt.Sprint("p", count))
		s.check(label, p.addRequest(sel))
		p.inspect("after adding: " + label)
		if s.version >= brokerAddVersion {
			s.check("verify after adding: "+label, p.verifyRequest(one(a, 0, 1)))
			s.check("verify: "+label, p.verifyRequest(sel))
		}
	}
	for label, sel := range s.selections(a, b) {
		try(label, sel)
	}
	try("offsets topic", one(topic{name: offsetsTopic}, 0))
	try("transaction topic", one(topic{name: transactionTopic}, 0))

	p, q := s.producer("p"), s.producer("q")
	s.check("first partition", p.addRequest(one(a, 0)))
	s.check("same partition", p.addRequest(one(a, 0)))
	s.check("further partitions", p.addRequest(selection{{a, []int32{0, 1}}, {b, []int32{1}}}))
	p.inspect("further partitions")
	if s.version >= brokerAddVersion {
		req := p.verifyRequest(one(b, 0, 1))
		req.Transactions = append(req.Transactions, q.addRequest(one(b, 0)).Transactions[0],
			q.with(func(q *producer) { q.name = s.name("unknown") }).addRequest(one(b, 0)).Transactions[0])
		s.check("several transactions", req)
	}
	s.must(deleteTopics(b.name))
	s.settle()
	p.end(commit)
	p.inspect("commit with a deleted topic")
}

// mixedProtocols ends transactions with the version under test after writing with either protocol. Flink does that when it
// restores a checkpoint, and clients when the feature level changes.
func mixedProtocols(s *session) {
	t := s.topic("t", 2)
	for i, protocol := range []string{"TV1", "TV2"} {
		s.protocol = protocol
		p := s.producer("p")
		p.write(t, int32(i))
		for _, label := range []string{"commit with any protocol", "repeated commit with any protocol"} {
			s.check(label, p.endRequest(commit))
			p.inspect(label)
		}
		s.check("commit with any protocol", readCommitted(fetch(one(t, int32(i)), 0)))
	}
	p := s.producer("restored")
	p.write(t, 0)
	repeated := p.endRequest(commit)
	p.end(commit)
	s.check("commit repeated after a restore", repeated)
}

func describeTransactionCases(s *session) {
	t := s.topic("t", 1)
	var ids []string
	for _, history := range histories {
		p := s.producer(history.state)
		history.reach(p, t)
		p.inspect(history.state)
		ids = append(ids, p.name)
	}
	s.check("several ids", describeTransactions(append(ids[:4:4], s.name("unknown"))...))
	s.check("no ids", describeTransactions())
	s.check("empty id", describeTransactions(""))
	s.check("duplicate id", describeTransactions(ids[0], ids[0]))
}

func listTransactionCases(s *session) {
	s.protocol = "TV2"
	t := s.topic("t", 1)
	empty, ongoing, committed, aborted := s.producer("empty"), s.producer("ongoing"), s.producer("committed"), s.producer("aborted")
	for _, p := range []*producer{ongoing, committed, aborted} {
		p.write(t, 0)
	}
	committed.end(commit)
	aborted.end(abort)
	s.settle() // outlasts a duration filter of 0 ms
	type request = kmsg.ListTransactionsRequest
	try := func(label string, edit func(*request)) {
		req := &request{DurationFilterMillis: -1}
		edit(req)
		s.check(label, req)
	}
	try("no filter", func(*request) {})
	states := []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence", "ongoing", "Unknown", ""}
	for _, state := range states {
		try("state "+state, func(r *request) { r.StateFilters = []string{state} })
	}
	try("duplicate states", func(r *request) { r.StateFilters = []string{"Ongoing", "Ongoing", "x", "x"} })
	try("producer ids", func(r *request) { r.ProducerIDFilters = []int64{empty.id, aborted.id, aborted.id} })
	try("unknown producer ids", func(r *request) { r.ProducerIDFilters = []int64{-1, math.MaxInt64} })
	for _, millis := range []int64{-2, 0, 3_600_000, math.MaxInt64} {
		try(fmt.Sprint("duration ", millis), func(r *request) { r.DurationFilterMillis = millis })
	}
	patterns := []string{"", ".*", ".*ted", "ted", ".*(empty|ongoing)", ".*(on|ongoing)", "(?i).*EMPTY", "^.*y$", ".*?", "(", "*", `(a)\1`, "(?=a)"}
	for _, pattern := range patterns {
		try("pattern "+pattern, func(r *request) { r.TransactionalIDPattern = &pattern })
	}
	try("invalid pattern and unknown state", func(r *request) { r.TransactionalIDPattern, r.StateFilters = new("("), []string{"x"} })
	for range randomCases {
		try("random", func(r *request) {
			r.StateFilters, r.ProducerIDFilters = subset(s, states[:6]...), subset(s, empty.id, ongoing.id, committed.id, aborted.id)
			r.DurationFilterMillis, r.TransactionalIDPattern = pick[int64](s, -1, 0, 3_600_000), new(pick(s, patterns[:5]...))
		})
	}
}
