package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/txn"
)

// txnProcess is one process of an application. It has one request in flight at a time. In each transaction it copies a few
// input records and commits the offset after them; after an abort, it continues from the committed offset.
type txnProcess struct {
	s       *txnSim
	app     *txnApp
	name    string
	address ident.NodeID
	dice    Dice
	tv2     bool // it supports that protocol
	timeout time.Duration

	producer  txn.Producer
	granted   int // txnResult.granted of its first identity
	sequences map[*isrPartition]int32
	position  int64       // in the input
	attempt   *txnAttempt // the latest, or nil

	exited      bool
	pausedUntil ident.Instant
}

// startProcess starts a process for an application that is down.
func (s *txnSim) startProcess(app *txnApp) {
	if app.current != nil || s.quiet {
		return
	}
	s.processes++
	d := NewDice(s.opts.Seed, txnStream+uint64(s.processes))
	p := &txnProcess{
		s: s, app: app, name: fmt.Sprintf("%s.p%d", app.id, s.processes), address: groupClients + ident.NodeID(s.processes), dice: d,
		tv2: d.Chance(app.tv2Share), timeout: app.timeout, producer: txn.NoProducer,
	}
	if s.faults {
		p.timeout = d.Between(300*time.Millisecond, 2*time.Second)
	}
	app.current, app.processes = p, append(app.processes, p)
	s.w.Trace("%s starts at address %d: TV2 %v, timeout %v", p.name, p.address, p.tv2, p.timeout)
	p.init()
}

// exit ends the process. Its application restarts later.
func (p *txnProcess) exit(reason string) {
	p.s.w.Trace("%s exits: %s", p.name, reason)
	p.exited = true
	p.app.processes = slices.DeleteFunc(p.app.processes, func(other *txnProcess) bool { return other == p })
	if p.app.current == p {
		p.app.current = nil
		p.s.w.After(p.dice.Between(0, []time.Duration{p.timeout / 10, p.timeout}[p.dice.IntN(2)]), func() { p.s.startProcess(p.app) })
	}
}

func (p *txnProcess) pause(d time.Duration) {
	p.s.tally.Pauses++
	p.s.w.Trace("%s pauses for %v", p.name, d)
	p.pausedUntil = p.s.w.Now().Add(d)
}

// run calls f as soon as the process is not paused.
func (p *txnProcess) run(f func()) {
	switch {
	case p.exited || p.s.violation() != "":
	case p.s.w.Now() < p.pausedUntil:
		p.s.w.At(p.pausedUntil, func() { p.run(f) })
	default:
		f()
	}
}

func (p *txnProcess) after(d time.Duration, f func()) { p.s.w.After(d, func() { p.run(f) }) }

func retriable(code *kerr.Error) bool { return code.Retriable || code == kerr.ConcurrentTransactions }

// request repeats a request to a partition's leader while its error is retriable, and passes the last result to done. If it is
// abortable, the process sometimes stops earlier, as after a delivery timeout.
func (p *txnProcess) request(name string, to *isrPartition, abortable bool, serve func(*isrNode, func(txnResult)), done func(txnResult)) {
	leader := p.s.partition(to).Leader
	if leader == ident.NoNode || p.s.faults && p.dice.Chance(200) {
		leader = p.s.guessLeader(to, p.dice)
	}
	p.s.call(txnCall{name: name, from: p.address, to: leader, timeout: txnRequestTimeout, serve: serve, done: func(r txnResult) {
		p.run(func() {
			if r.code == nil || !retriable(r.code) || abortable && r.code == kerr.RequestTimedOut && p.s.faults && p.dice.Chance(400) {
				done(r)
				return
			}
			p.after(p.dice.Between(5*time.Millisecond, 50*time.Millisecond), func() { p.request(name, to, abortable, serve, done) })
		})
	}})
}

// expect fails the schedule unless an error is one of those that a client can handle.
func (p *txnProcess) expect(request string, code *kerr.Error, expected ...*kerr.Error) {
	if !slices.Contains(expected, code) && code != kerr.ProducerFenced && code != kerr.InvalidProducerIDMapping {
		p.s.fail("Client: %s received %s for %s", p.name, code.Message, request)
	}
}

// init requests the first identity, or a new epoch after an error (KIP-360).
func (p *txnProcess) init() {
	s, req := p.s, txn.InitRequest{ID: p.app.id, Owner: "User:sim", TimeoutMillis: int32(p.timeout.Milliseconds()), Current: p.producer}
	p.request("InitProducerId", p.app.log, false, func(n *isrNode, reply func(txnResult)) { s.serveInit(n, p.app, req, reply) }, func(r txnResult) {
		switch {
		case r.code != nil:
			if p.expect("InitProducerId", r.code, kerr.PolicyViolation); r.code == kerr.ProducerFenced {
				s.tally.Fenced++
			}
			p.exit(r.code.Message)
			return
		case req.Current == txn.NoProducer:
			p.granted = r.granted
		default:
			s.tally.Recoveries++
		}
		p.become(r.producer)
		p.rewind()
	})
}

func (p *txnProcess) become(producer txn.Producer) {
	if producer.Epoch == 32767 || producer == p.producer {
		p.s.fail("Client: %s was given the identity %v after %v", p.name, producer, p.producer)
	}
	if p.producer != txn.NoProducer && p.producer.ID != producer.ID {
		p.s.tally.Rollovers++
	}
	p.s.w.Trace("%s is producer %v", p.name, producer)
	p.producer, p.sequences = producer, map[*isrPartition]int32{}
}

// rewind continues from the committed offset.
func (p *txnProcess) rewind() {
	p.request("OffsetFetch", p.s.offsets, false, func(n *isrNode, reply func(txnResult)) { p.s.serveOffsetFetch(n, p.app, reply) }, func(r txnResult) {
		if r.code != nil {
			p.s.fail("Client: %s received %s for OffsetFetch", p.name, r.code.Message)
		}
		p.position = r.offset
		p.begin()
	})
}

func (p *txnProcess) begin() {
	s, req := p.s, txn.Request{ID: p.app.id, Producer: p.producer}
	if p.tv2 && levelOf(s.image) == txn.TV2 {
		req.Version = txn.TV2
		if p.attempt != nil && p.attempt.request.Producer == p.producer { // as Java does, it leaves the old protocol in a new epoch
			p.init()
			return
		}
	}
	a := &txnAttempt{number: len(s.attempts), process: p, request: req, from: p.position, to: p.position + 1 + p.dice.Int64N(4), stored: map[int64]ident.Offset{}}
	s.attempts, p.attempt = append(s.attempts, a), a
	s.w.Trace("%s begins transaction %d for input %d to %d: producer %v, protocol %d", p.name, a.number, a.from, a.to, p.producer, int(req.Version))
	p.produce(a.from)
}

// write sends a request that writes to a partition, after adding that to the transaction if the protocol requires it.
func (p *txnProcess) write(name string, to *isrPartition, serve func(*isrNode, func(txnResult)), next func()) {
	a := p.attempt
	orAbort := func(next func()) func(txnResult) {
		return func(r txnResult) {
			if r.code == nil {
				next()
				return
			}
			p.expect(name, r.code, kerr.RequestTimedOut, kerr.InvalidProducerEpoch, kerr.TransactionAbortable, kerr.OutOfOrderSequenceNumber)
			p.abort(true)
		}
	}
	send := func() {
		p.request(name, to, true, serve, orAbort(func() {
			p.s.echo(p.app, to)
			next()
		}))
	}
	if a.request.Version >= txn.TV2 || slices.Contains(a.added, to) {
		send()
		return
	}
	a.added = append(a.added, to)
	add := "AddPartitionsToTxn"
	if to == p.s.offsets {
		add = "AddOffsetsToTxn"
	}
	p.request(add, p.app.log, true, func(n *isrNode, reply func(txnResult)) { p.s.serveAdd(n, a.request, to, reply) }, orAbort(send))
}

// produce copies the input from an offset on, in batches of 1 or 2 records.
func (p *txnProcess) produce(from int64) {
	s, a := p.s, p.attempt
	switch {
	case s.faults && p.dice.Chance(60):
		p.abort(false)
		return
	case from == a.to:
		p.write("TxnOffsetCommit", s.offsets, func(n *isrNode, reply func(txnResult)) { s.serveOffsetCommit(n, a, reply) }, p.commit)
		return
	}
	to, end := s.outputs[p.dice.IntN(len(s.outputs))], min(from+1+p.dice.Int64N(2), a.to)
	b := batch.NewBuilder(0, 0, int64(s.w.Now())/1e6).Producer(p.producer.ID, p.producer.Epoch, p.sequences[to]).Transactional()
	for input := from; input < end; input++ {
		b.Append(fmt.Appendf(nil, "key-%d-%d", input/8, p.dice.IntN(3)), fmt.Appendf(nil, "%d %d", a.number, input))
	}
	records := b.Build()
	p.write("Produce", to, func(n *isrNode, reply func(txnResult)) { s.serveProduce(n, to, a.request, records, reply) }, func() {
		s.checkStored(a, from, end)
		p.sequences[to] += int32(end - from)
		p.produce(end)
	})
}

// end repeats EndTxn until its outcome is definite.
func (p *txnProcess) end(commit bool, done func(code *kerr.Error)) {
	a := p.attempt
	p.s.w.Trace("%s ends transaction %d: commit %v", p.name, a.number, commit)
	p.request("EndTxn", p.app.log, false, func(n *isrNode, reply func(txnResult)) { p.s.serveEnd(n, a, commit, reply) }, func(r txnResult) {
		if r.code != nil {
			p.expect("EndTxn", r.code, kerr.InvalidTxnState)
		} else if a.request.Version >= txn.TV2 {
			p.become(r.producer)
		}
		done(r.code)
	})
}

func (p *txnProcess) commit() {
	s, a := p.s, p.attempt
	if s.faults && p.dice.Chance(60) {
		p.abort(false)
		return
	}
	if s.faults && p.dice.Chance(20) { // the worst moment for a long pause
		p.pause(p.dice.Between(0, p.timeout))
		s.replaceProcess(p)
		p.run(p.commit)
		return
	}
	p.end(true, func(code *kerr.Error) {
		switch code {
		case nil:
			s.commitAcknowledged(a)
			if p.position = a.to; s.faults && p.dice.Chance(200) { // as after a rebalance
				p.rewind()
				return
			}
			p.after(p.dice.Between(0, []time.Duration{0, 200 * time.Millisecond}[p.dice.IntN(2)]), p.begin)
		case kerr.InvalidTxnState:
			s.decide(a, txnAborted, "the response to its commit")
			p.abort(true)
		default: // the outcome is unknown
			p.init()
		}
	})
}

// abort ends the transaction. After a failed request, the old protocol needs a new epoch, because that request may still arrive.
func (p *txnProcess) abort(failed bool) {
	p.s.tally.Aborts++
	p.end(false, func(code *kerr.Error) {
		if code != nil || failed && p.attempt.request.Version < txn.TV2 {
			p.after(p.dice.Between(0, txnRequestTimeout), p.init)
		} else {
			p.rewind()
		}
	})
}
