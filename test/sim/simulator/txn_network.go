package simulator

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/txn"
)

const (
	txnRequestTimeout = 400 * time.Millisecond
	// txnMaxDelay limits the delay of a straggler: a message that arrives long after its sender has continued without it.
	txnMaxDelay = 2 * time.Second
)

// txnResult is the response to any request.
type txnResult struct {
	code     *kerr.Error
	producer txn.Producer // of InitProducerId and EndTxn
	granted  int          // of InitProducerId: the step in which the coordinator responded
	offset   int64        // of OffsetFetch
}

// txnCall is a request from a client or a node. The request and its response can be lost, duplicated and delayed.
type txnCall struct {
	name     string
	from, to ident.NodeID
	timeout  time.Duration
	// serve runs at the receiver for each copy that arrives.
	serve func(n *isrNode, reply func(txnResult))
	// done runs once, with the first of the response and the timeout. It must check that the sender still runs.
	done func(txnResult)
}

// txnMessage is a request or a response on its way.
type txnMessage struct {
	name     string
	response bool
	from, to ident.NodeID
	send     func()
}

func (s *txnSim) call(c txnCall) {
	n, finished := s.nodes[c.to-1], false
	finish := func(r txnResult) {
		if finished {
			return
		}
		if finished = true; r.code != nil {
			s.w.Trace("%s from %d to node %d fails: %s", c.name, c.from, c.to, r.code.Message)
		}
		c.done(r)
	}
	reply := func(r txnResult) {
		if n.up {
			s.transmit(txnMessage{name: c.name, response: true, from: c.to, to: c.from}, func() { finish(r) })
		}
	}
	s.transmit(txnMessage{name: c.name, from: c.from, to: c.to}, func() {
		if !n.up {
			finish(txnResult{code: kerr.NetworkException}) // connection refused
		}
		n.deliver(n.life, func() { c.serve(n, reply) })
	})
	s.w.After(c.timeout, func() { finish(txnResult{code: kerr.RequestTimedOut}) })
}

// transmit sends a message. During faults, it sometimes sends a straggler as well or instead.
func (s *txnSim) transmit(m txnMessage, deliver func()) {
	m.send = func() { s.net.Send(m.from, m.to, deliver) }
	if s.intercept != nil && s.intercept(m) {
		return
	}
	d, delay, alone := s.dice, time.Duration(0), false
	switch {
	case !s.faults:
	case m.name == "Verify" && m.response && d.Chance(50): // until the client has aborted
		delay, alone = d.Between(txnRequestTimeout, 2*txnRequestTimeout), true
	case m.name == "WriteTxnMarkers" && !m.response && d.Chance(300): // perhaps past a failover
		delay = d.Between(0, txnMaxDelay)
	case d.Chance(40):
		delay, alone = d.Between(0, []time.Duration{txnMaxDelay / 10, txnMaxDelay}[d.IntN(2)]), d.Chance(200)
	}
	if delay > 0 {
		s.tally.Stragglers++
		s.w.After(delay, m.send)
	}
	if !alone {
		m.send()
	}
}

// txnEcho is a copy of a marker's request, which the network keeps until the producer has another transaction open in the
// partition. A random delay would rarely meet that moment after a failover of the coordinator.
type txnEcho struct {
	producer txn.Producer
	call     txnCall
}

// keepEcho keeps the first marker of each identity, which has the lowest coordinator epoch.
func (app *txnApp) keepEcho(p *isrPartition, producer txn.Producer, call txnCall) {
	if echo, kept := app.echoes[p]; !kept || echo.producer != producer {
		call.done = func(txnResult) {}
		app.echoes[p] = txnEcho{producer, call}
	}
}

// echo sometimes delivers an old marker to a partition to which an application has just written.
func (s *txnSim) echo(app *txnApp, p *isrPartition) {
	if echo, kept := app.echoes[p]; kept && s.faults && s.dice.Chance(300) {
		s.tally.Stragglers++
		s.call(echo.call)
	}
}

// The old protocol identifies a transaction only by the producer's id and epoch, which the next transaction shares. So it
// cannot reject 3 stragglers (KAFKA-17754): an EndTxn, a TxnOffsetCommit, which has no sequence number, and a repeated marker.
// The following functions select exactly those, at the moment when they would take effect, and the schedule drops them.

// withholds reports whether an EndTxn or a TxnOffsetCommit would be taken for part of a later transaction.
func (s *txnSim) withholds(a *txnAttempt) bool {
	latest := a.process.attempt
	return s.withheld(a.request.Version < txn.TV2 && latest != a && latest.request.Producer == a.request.Producer)
}

// withholdsMarker reports whether a marker would end a later transaction. decided is an offset of the coordinator's log
// after the marker's Prepare record, and not after its Complete record.
func (s *txnSim) withholdsMarker(p *isrPartition, m txn.Marker, coordinatorEpoch ident.Epoch, decided ident.Offset) bool {
	ongoing := s.app(m.ID).ongoing
	if m.Version == txn.TV2 || ongoing[m.Producer] <= decided {
		return false
	}
	// A partition rejects the marker if it has had one from a later coordinator, unless it can have forgotten the producer.
	forgets := s.plan.traits[traitClocks]
	if p != s.offsets {
		forgets = s.deletable(p) || s.compact(p)
	}
	return s.withheld(forgets || coordinatorEpoch >= s.ledgers[p.index].coordinatorEpochs[m.Producer.ID])
}

func (s *txnSim) withheld(drop bool) bool {
	if drop {
		s.tally.Withheld++
	}
	return drop
}
