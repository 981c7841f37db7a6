package simulator

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
	"github.com/highwater-io/highwater/pkg/txn"
)

// txnLedger decodes the committed log of a partition without the product's transaction code, and ends each producer's records
// at its next marker. Every record names the client's attempt that wrote it. The invariants are:
//
//	Atomic                an attempt's records and offsets, and the responses to its commit, all have the same outcome
//	AbortedWrite          an attempt commits only if its client requested that
//	FencedProducer        an attempt never commits if another process had initialized its id before that request arrived
//	ExactlyOnce           an application's commits cover its input without gaps and overlaps, and hold each record once
//	AckedStays            an acknowledged batch is in the committed log, and an acknowledged commit takes effect
//	StableOffsets         OffsetFetch with RequireStable returns a committed offset, and none before an acknowledged commit
//	AbortedRead, LostRead txn_reads.go
//	TransactionProgress   every application commits again once the faults have ended
//	StableOffsetAdvances  without clients, every transaction ends, and each replica's last stable offset reaches its log end
type txnLedger struct {
	records []txnRecord // by offset
	// open has the offsets of the transactional records that no marker has followed yet.
	open []ident.Offset
	// coordinatorEpochs has the highest one in each producer's markers.
	coordinatorEpochs map[int64]ident.Epoch
	observations      []txnObservation
}

type txnOutcome string

const (
	txnOpen      txnOutcome = ""
	txnCommitted txnOutcome = "committed"
	txnAborted   txnOutcome = "aborted"
)

// txnRecord is a record in a committed log. A marker has no outcome, and other records outside of transactions count as committed.
type txnRecord struct {
	key     string
	outcome txnOutcome
	attempt *txnAttempt // nil outside of transactions
	// repeated is set for a duplicate that a leader could not detect, because it had deleted the original.
	repeated bool
}

// txnAttempt is a transaction as its client sees it.
type txnAttempt struct {
	number   int
	process  *txnProcess
	request  txn.Request
	from, to int64           // the input
	added    []*isrPartition // in the old protocol

	// requested is set once a node has received its commit, and fenced if its process had been replaced by then.
	requested, fenced bool
	outcome           txnOutcome
	witness           string // of the outcome
	// stored has the offset of each input's record. offsetsCommitted is set once a marker has committed its input offset.
	stored           map[int64]ident.Offset
	offsetsCommitted bool
}

// txnHistory is what the checker knows about an application.
type txnHistory struct {
	// next is the end of the input that committed attempts cover.
	next      int64
	lastAcked *txnAttempt
	// fencedBefore is the latest step in which a successful InitProducerId of a new process arrived.
	fencedBefore int
	// state is that of the id's last committed record. ongoing has the offset after each identity's last Ongoing record.
	state   kmsg.TransactionState
	ongoing map[txn.Producer]ident.Offset
}

// joinBatchRecord is joinRecord preceded by the producer id of a marker, or else by -1. Compaction can change the headers of
// other batches.
func joinBatchRecord(h batch.Header, r batch.Record) string {
	if !h.IsControl() {
		h.ProducerID = -1
	}
	return string(binary.BigEndian.AppendUint64(nil, uint64(h.ProducerID))) + joinRecord(r)
}

// committed applies the newly committed records of a partition.
func (s *txnSim) committed(p *isrPartition) {
	l := &s.ledgers[p.index]
	for len(l.records) < len(p.check.truth) && s.violation() == "" {
		offset := ident.Offset(len(l.records))
		joined := p.check.truth[offset].value
		key, value := splitRecord(joined[8:])
		r := txnRecord{key: string(key)}
		var err error
		switch producerID := int64(binary.BigEndian.Uint64([]byte(joined[:8]))); {
		case producerID >= 0:
			s.applyMarker(p, producerID, binary.BigEndian.Uint16(key[2:]) == 1, ident.Epoch(binary.BigEndian.Uint32(value[2:])))
		case len(value) == 0 && !slices.Contains(s.outputs, p): // a coordinator's tombstone
			r.outcome = txnCommitted
		case slices.Contains(s.states, p):
			r.outcome, err = txnCommitted, s.applyState(offset, key, value)
		case p == s.offsets && binary.BigEndian.Uint16(key) > 1: // not an offset
			r.outcome = txnCommitted
		default:
			l.open = append(l.open, offset)
			err = s.applyWrite(p, offset, &r, value)
		}
		if err != nil {
			s.fail("Coordinator: the record at offset %d of partition %d is malformed: %v", offset, p.index, err)
		}
		l.records = append(l.records, r)
	}
	s.judgeObservations(p)
}

func (s *txnSim) applyState(offset ident.Offset, key, value []byte) error {
	var k kmsg.TxnMetadataKey
	var v kmsg.TxnMetadataValue
	if err := k.ReadFrom(key); err != nil {
		return err
	}
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	app := s.app(k.TransactionalID)
	s.w.Trace("%s is %v as producer {%d %d}", app.id, v.State, v.ProducerID, v.ProducerEpoch)
	if app.state = v.State; v.State == kmsg.TransactionStateOngoing {
		app.ongoing[txn.Producer{ID: v.ProducerID, Epoch: v.ProducerEpoch}] = offset + 1
	}
	return nil
}

// applyWrite finds the attempt of a transactional record.
func (s *txnSim) applyWrite(p *isrPartition, offset ident.Offset, r *txnRecord, value []byte) error {
	if p == s.offsets {
		var v kmsg.OffsetCommitValue
		if err := v.ReadFrom(value); err != nil {
			return err
		}
		number, err := strconv.Atoi(v.Metadata)
		r.attempt = s.attempts[number]
		s.w.Trace("partition %d has the input offset of transaction %d at offset %d", p.index, number, offset)
		return err
	}
	var number int
	var input int64
	if _, err := fmt.Sscan(string(value), &number, &input); err != nil {
		return err
	}
	a := s.attempts[number]
	s.w.Trace("partition %d has input %d of transaction %d at offset %d", p.index, input, number, offset)
	first, repeated := a.stored[input]
	if r.attempt, r.repeated = a, repeated; !repeated {
		a.stored[input] = offset
	} else if first >= p.check.logStart {
		s.fail("ExactlyOnce: input %d of transaction %d is at the offsets %d and %d of partition %d", input, number, first, offset, p.index)
	}
	return nil
}

// applyMarker gives a producer's open records their outcome.
func (s *txnSim) applyMarker(p *isrPartition, producerID int64, commit bool, coordinatorEpoch ident.Epoch) {
	l, outcome := &s.ledgers[p.index], txnAborted
	if commit {
		outcome = txnCommitted
	}
	witness := fmt.Sprintf("the marker at offset %d of partition %d", len(l.records), p.index)
	s.w.Trace("%s: producer %d has %s", witness, producerID, string(outcome))
	l.coordinatorEpochs[producerID] = max(l.coordinatorEpochs[producerID], coordinatorEpoch)
	var last *txnAttempt
	l.open = slices.DeleteFunc(l.open, func(offset ident.Offset) bool {
		r := &l.records[offset]
		if r.attempt.request.Producer.ID != producerID {
			return false
		}
		if r.outcome, last = outcome, r.attempt; p != s.offsets && !r.repeated {
			s.decide(r.attempt, outcome, witness)
		}
		return true
	})
	// Only a transaction's last offset takes effect. In the old protocol, stragglers can repeat a committed offset in a
	// transaction of their own, which changes nothing.
	if p == s.offsets && last != nil && !last.offsetsCommitted {
		s.decide(last, outcome, witness)
		last.offsetsCommitted = commit
	}
}

// decide records evidence of an attempt's outcome.
func (s *txnSim) decide(a *txnAttempt, outcome txnOutcome, witness string) {
	if a.outcome != txnOpen {
		if a.outcome != outcome {
			s.fail("Atomic: transaction %d of %s is %s according to %s, and %s according to %s", a.number, a.process.name, a.outcome, a.witness, outcome, witness)
		}
		return
	}
	if a.outcome, a.witness = outcome, witness; outcome == txnAborted {
		return
	}
	app := a.process.app
	switch {
	case !a.requested:
		s.fail("AbortedWrite: %s commits transaction %d, although %s has not requested that", witness, a.number, a.process.name)
	case a.fenced:
		s.fail("FencedProducer: %s commits transaction %d, although %s had been replaced before it requested that", witness, a.number, a.process.name)
	case a.from != app.next:
		s.fail("ExactlyOnce: transaction %d of %s commits the input from %d on, but the previous one ended at %d", a.number, a.process.name, a.from, app.next)
	case a.request.Version >= txn.TV2:
		s.tally.TV2Commits++
	default:
		s.tally.OldCommits++
	}
	app.next = a.to
}

func (s *txnSim) commitRequested(a *txnAttempt) {
	if a.requested {
		return
	}
	if a.requested, a.fenced = true, a.process.granted < a.process.app.fencedBefore; a.fenced {
		s.tally.FencedCommits++
	}
}

func (s *txnSim) commitAcknowledged(a *txnAttempt) {
	s.decide(a, txnCommitted, "the response to its commit")
	if app := a.process.app; app.lastAcked == nil || app.lastAcked.to < a.to {
		app.lastAcked = a
	}
}

// checkStored is called when a client receives the acknowledgement of a batch.
func (s *txnSim) checkStored(a *txnAttempt, from, to int64) {
	for input := from; input < to; input++ {
		if _, stored := a.stored[input]; !stored {
			s.fail("AckedStays: input %d of transaction %d was acknowledged, but is in no committed log", input, a.number)
		}
	}
}

// checkFetched checks a stable offset. acked is the last commit that was acknowledged before the request arrived, or nil.
func (s *txnSim) checkFetched(n *isrNode, app *txnApp, offset int64, acked *txnAttempt) {
	if acked != nil && offset < acked.to {
		s.fail("StableOffsets: node %d returned offset %d for %s, after the commit of %d was acknowledged", n.id, offset, app.id, acked.to)
	}
	if offset > app.next {
		s.fail("StableOffsets: node %d returned offset %d for %s, but only %d is committed", n.id, offset, app.id, app.next)
	}
}

// unfinished returns what still holds back a last stable offset, or "".
func (s *txnSim) unfinished() string {
	for _, app := range s.apps {
		if app.state >= kmsg.TransactionStateOngoing && app.state <= kmsg.TransactionStatePrepareAbort {
			return fmt.Sprintf("%s is %v", app.id, app.state)
		}
	}
	for _, p := range s.parts {
		if l := &s.ledgers[p.index]; len(l.open) > 0 {
			return fmt.Sprintf("transaction %d has no marker after offset %d of partition %d", l.records[l.open[0]].attempt.number, l.open[0], p.index)
		}
		for _, r := range p.check.replicas() {
			if stable := r.part.LastStableOffset(); stable != r.end() {
				return fmt.Sprintf("the last stable offset of partition %d is %d on node %d", p.index, stable, r.n.id)
			}
		}
	}
	return ""
}

// checkComplete runs when no transaction is open. Each committed attempt must have all its records and its offset, and the
// group coordinator must return the last of those.
func (s *txnSim) checkComplete() {
	for _, a := range s.attempts {
		if a.outcome == txnCommitted && (len(a.stored) != int(a.to-a.from) || !a.offsetsCommitted) {
			s.fail("Atomic: transaction %d is committed with %d of %d records; with its offset: %v", a.number, len(a.stored), a.to-a.from, a.offsetsCommitted)
		}
	}
	for _, app := range s.apps {
		s.await("StableOffsets", func() string { return s.checkFinalOffset(app) })
	}
}

// checkFinalOffset returns why it must be repeated, or "". Even without faults, a preferred leader election moves the coordinator.
func (s *txnSim) checkFinalOffset(app *txnApp) string {
	coordinator := s.activeShard(s.offsets)
	if coordinator == nil {
		return "the group has no coordinator"
	}
	fetched, responded := txnResult{code: kerr.RequestTimedOut}, false
	s.serveOffsetFetch(coordinator.n, app, func(r txnResult) { fetched, responded = r, true })
	s.w.RunUntil(s.w.Now().Add(journal.CommitTimeout), func() bool { return responded })
	if fetched.code == kerr.NotCoordinator {
		return "the group's coordinator moves"
	}
	if fetched.code != nil || fetched.offset != app.next {
		s.fail("StableOffsets: %s has committed offset %d, but OffsetFetch finally returns %d and %v", app.id, app.next, fetched.offset, fetched.code)
	}
	return ""
}
