package main

import (
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	transactionTopic = "__transaction_state"
	// transactionKey is the key type of FindCoordinator for a transactional id.
	transactionKey = 1
	// brokerAddVersion is the first version of AddPartitionsToTxn that brokers send, rather than clients.
	brokerAddVersion = 4
	commit, abort    = true, false
)

// lastTV1 has the last version of each API that selects the original transaction protocol rather than TV2 (KIP-890).
var lastTV1 = map[kmsg.Key]int16{kmsg.Produce: 11, kmsg.AddPartitionsToTxn: 3, kmsg.AddOffsetsToTxn: 4, kmsg.TxnOffsetCommit: 4, kmsg.EndTxn: 4}

// protocols returns the transaction protocol that the version under test selects, or both if it selects none.
func (s *session) protocols() []string {
	switch last, selects := lastTV1[s.key]; {
	case !selects:
		return []string{"TV1", "TV2"}
	case s.version <= last:
		return []string{"TV1"}
	}
	return []string{"TV2"}
}

// eachProtocol plays a scenario with each of those. Labels and names get the protocol as a prefix.
func eachProtocol(play func(*session)) func(*session) {
	return func(s *session) {
		for _, s.protocol = range s.protocols() {
			play(s)
		}
	}
}

func (s *session) tv2() bool { return s.protocol == "TV2" }

// producer is a transactional client.
type producer struct {
	s     *session
	name  string
	id    int64
	epoch int16
	// sequences has the next sequence of each partition in each epoch.
	sequences map[string]int32
}

// producer returns a client that has initialized a new transactional id.
func (s *session) producer(suffix string) *producer {
	p := &producer{s: s, name: s.name(suffix), sequences: map[string]int32{}}
	p.init(initTransactions(p.name, -1, -1))
	return p
}

func initTransactions(name string, id int64, epoch int16) *kmsg.InitProducerIDRequest {
	req := initProducerID(&name, id, epoch)
	req.TransactionTimeoutMillis = longMillis
	return req
}

func (p *producer) init(req *kmsg.InitProducerIDRequest) {
	resp := p.s.must(req).(*kmsg.InitProducerIDResponse)
	p.id, p.epoch = resp.ProducerID, resp.ProducerEpoch
	p.s.names.alias(producerAlias(p.id), "producer of "+strings.TrimPrefix(p.name, p.s.names.prefix))
}

// with returns a copy of the client after an edit.
func (p *producer) with(edit func(*producer)) *producer {
	c := *p
	c.sequences = maps.Clone(p.sequences)
	edit(&c)
	return &c
}

// addRequest returns AddPartitionsToTxn in both the clients' and the brokers' form.
func (p *producer) addRequest(sel selection) *kmsg.AddPartitionsToTxnRequest {
	req := &kmsg.AddPartitionsToTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch}
	batched := kmsg.AddPartitionsToTxnRequestTransaction{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch}
	for _, t := range sel {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: t.name, Partitions: t.partitions})
		batched.Topics = append(batched.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: t.name, Partitions: t.partitions})
	}
	req.Transactions = append(req.Transactions, batched)
	return req
}

func (p *producer) verifyRequest(sel selection) *kmsg.AddPartitionsToTxnRequest {
	req := p.addRequest(sel)
	req.Transactions[0].VerifyOnly = true
	return req
}

func (p *producer) addOffsetsRequest(group string) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: group}
}

// commitRequest returns the TxnOffsetCommit of a client that is not a member.
func (p *producer) commitRequest(group string, sel selection, offset int64) *kmsg.TxnOffsetCommitRequest {
	req := &kmsg.TxnOffsetCommitRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: group, Generation: -1}
	for _, t := range sel {
		entry := kmsg.TxnOffsetCommitRequestTopic{Topic: t.name, TopicID: t.id}
		for _, index := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.TxnOffsetCommitRequestTopicPartition{Partition: index, Offset: offset, LeaderEpoch: -1, Metadata: new("t")})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func (p *producer) endRequest(commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit}
}

func (p *producer) batch(sequence int32) batch {
	b := p.s.batch(1, p.s.timestamp(0))
	b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = transactionalBit, p.id, p.epoch, sequence
	return b
}

func (p *producer) produceRequest(sel selection, b batch) *kmsg.ProduceRequest {
	req := produce(sel, b.encode())
	req.TransactionID = new(p.name)
	return req
}

// nextRequest returns a Produce request with the partition's next sequence.
func (p *producer) nextRequest(t topic, partition int32) *kmsg.ProduceRequest {
	key := fmt.Sprint(t.name, " ", partition, " ", p.epoch)
	p.sequences[key]++
	return p.produceRequest(one(t, partition), p.batch(p.sequences[key]-1))
}

// add and addOffsets register partitions before their first write, which a TV2 client leaves to the brokers.
func (p *producer) add(sel selection) {
	if !p.s.tv2() {
		p.s.must(p.addRequest(sel))
	}
}

func (p *producer) addOffsets(group string) {
	if !p.s.tv2() {
		p.s.must(p.addOffsetsRequest(group))
	}
}

// write appends a record within the transaction.
func (p *producer) write(t topic, partition int32) {
	p.add(one(t, partition))
	p.s.must(p.nextRequest(t, partition))
}

// writeOffsets commits an offset within the transaction.
func (p *producer) writeOffsets(group string, sel selection, offset int64) {
	p.addOffsets(group)
	p.s.must(p.commitRequest(group, sel, offset))
}

// end commits or aborts the transaction and waits for its markers.
func (p *producer) end(commit bool) {
	p.s.must(p.endRequest(commit))
	p.epoch = p.settled().ProducerEpoch
}

func describeTransactions(ids ...string) *kmsg.DescribeTransactionsRequest {
	return &kmsg.DescribeTransactionsRequest{TransactionalIDs: ids}
}

// settled returns the coordinator's state once no markers are outstanding.
func (p *producer) settled() (d kmsg.DescribeTransactionsResponseTransactionState) {
	p.s.until("the markers of "+p.name, func() bool {
		d = first(p.s.send(describeTransactions(p.name)).(*kmsg.DescribeTransactionsResponse).TransactionStates)
		return !strings.HasPrefix(d.State, "Prepare")
	})
	return d
}

func (p *producer) inspect(label string) {
	p.settled()
	p.s.check(label, describeTransactions(p.name))
}

func readCommitted(req *fetchRequest) *fetchRequest {
	req.IsolationLevel = 1
	return req
}

func listCommitted(sel selection, timestamp int64) *kmsg.ListOffsetsRequest {
	req := listOffsets(sel, timestamp)
	req.IsolationLevel = 1
	return req
}

func requireStable(req *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchRequest {
	req.RequireStable = true
	return req
}
