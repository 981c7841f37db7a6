package simulator

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// queueLedger compares the committed logs, which it decodes without the cores, with what the leaders told consumers:
//
//	NoLoss           a record is finished only if its holder accepted it, the log deleted it, or it was rejected or
//	                 reached the delivery limit and its dead letter is committed. Without a dead-letter topic, the
//	                 archive lists it instead, until the log deletes it or a reset offers it again
//	OwnFault         only the deliveries that a consumer failed count towards that limit, never one that a leader
//	                 change or a dropped connection ended
//	AckStays         a confirmed acknowledgement is committed; no later state undoes it, and only a deposed leader
//	                 delivers the record again
//	SingleLock       under one leader, no other member receives or acknowledges a record while it is locked
//	StartNeverFalls  except by a reset, which an administrator has requested, and which needs an empty group
//	ResetHolds       a member that first joins after a reset receives nothing from the state before it
//	DeliveryLimit    under one leader, each delivery of a record has the next count, which is within the limit
//	FencesFirst      a leader delivers nothing before it has stored a state, and its predecessors then store none
//	Progress         after healing, every record is finished
//
// A reset begins a new era, in which all of this starts over.
type queueLedger struct {
	s        *queueSim
	applied  int                 // records of the offsets partition
	eras     map[int32]*queueEra // by each committed version
	current  *queueEra
	snapshot queueState // the latest one, to which an update refers
	// runs has the last offset of each run of the archive, by its first. archived has the records that must be in one.
	runs     map[ident.Offset]ident.Offset
	archived map[ident.Offset]bool
	members  map[string]bool
	joined   map[string]int // the offset of each member's first record
	// requested has the offsets of the resets. A new group starts at the unknown one.
	requested map[ident.Offset]bool
}

// queueEra is the history of the partition between 2 resets.
type queueEra struct {
	s *queueSim
	// number is the offset of the reset that began it, and ended that of the next, or 0.
	number, ended int
	stored        queueState
	// locks has the latest delivery of each offset under each leader.
	locks map[isrPosition]queueLock
	// held has the locks that have not ended, and failures counts those that a consumer ended without an outcome.
	held               map[isrPosition]bool
	attempts, failures map[ident.Offset]int
	accepted, rejected map[ident.Offset]bool
}

type queueLock struct {
	holder share.Holder
	until  ident.Instant // on the leader's clock; 0 once the holder has ended it
	count  int
}

// queueState is a committed state.
type queueState struct {
	writer ident.Epoch
	start  ident.Offset
	status map[ident.Offset]int8
}

// The key types and statuses of share groups in __consumer_offsets.
const (
	shareMemberKey, shareStateKey, shareUpdateKey, shareRunKey = 10, 10_000, 10_001, 10_002
	storedFinished, storedArchiving                            = 2, 3
)

func (q queueState) finished(o ident.Offset) bool {
	return o < q.start || q.status[o] == storedFinished
}

// settled reports whether a record is finished or waits for its dead letter.
func (q queueState) settled(o ident.Offset) bool {
	return q.finished(o) || q.status[o] == storedArchiving
}

func newQueueLedger(s *queueSim) queueLedger {
	return queueLedger{
		s: s, eras: map[int32]*queueEra{}, members: map[string]bool{}, joined: map[string]int{},
		requested: map[ident.Offset]bool{ident.UnknownOffset: true},
		runs:      map[ident.Offset]ident.Offset{}, archived: map[ident.Offset]bool{},
	}
}

// committed applies the newly committed records of the offsets partition.
func (l *queueLedger) committed() {
	for truth := l.s.offsets.check.truth; l.applied < len(truth); l.applied++ {
		key, value := splitRecord(truth[l.applied].value)
		k := kbin.Reader{Src: key}
		switch kind, _, name := k.Int16(), k.String(), k.String(); {
		case kind == shareMemberKey && len(value) == 0:
			delete(l.members, name)
		case kind == shareMemberKey:
			l.members[name], l.joined[name] = true, cmp.Or(l.joined[name], l.applied)
		case kind == shareStateKey || kind == shareUpdateKey:
			l.applyState(&kbin.Reader{Src: value}, kind == shareUpdateKey)
			l.checkArchive()
		case kind == shareRunKey:
			_, first := k.Int32(), ident.Offset(k.Int64())
			delete(l.runs, first)
			if len(value) > 0 {
				v := kbin.Reader{Src: value}
				_, _, l.runs[first] = v.Int16(), v.Int64(), ident.Offset(v.Int64())
			}
		}
	}
}

// checkArchive follows a state, which is the last record of its change.
func (l *queueLedger) checkArchive() {
	listed, stored := map[ident.Offset]bool{}, l.current.stored
	for first, last := range l.runs {
		for o := first; o <= last; o++ {
			listed[o] = true
		}
	}
	for _, o := range slices.Sorted(maps.Keys(l.archived)) {
		switch {
		case o < l.s.source.check.logStart, stored.start != ident.UnknownOffset && !stored.finished(o):
			delete(l.archived, o)
		case !listed[o]:
			l.s.fail("NoLoss: offset %d is neither accepted, pending, dead-lettered nor listed in the archive", o)
		}
	}
}

func (l *queueLedger) applyState(v *kbin.Reader, isUpdate bool) {
	s := l.s
	_, version := v.Int16(), v.Int32()
	next := queueState{ident.Epoch(v.Int32()), ident.Offset(v.Int64()), map[ident.Offset]int8{}}
	if isUpdate {
		maps.Copy(next.status, l.snapshot.status)
	} else {
		l.snapshot = next
	}
	for range v.CompactArrayLen() {
		first, more, status, _ := v.Uvarint(), v.Uvarint(), v.Int8(), v.Int8()
		for i := range more + 1 {
			next.status[next.start+ident.Offset(first+i)] = status
		}
	}
	s.w.Trace("committed: version %d of epoch %d starts at %d", version, next.writer, next.start)
	if next.writer == ident.UnknownEpoch {
		era := &queueEra{
			s: s, number: l.applied, stored: next, locks: map[isrPosition]queueLock{},
			held: map[isrPosition]bool{}, failures: map[ident.Offset]int{},
			attempts: map[ident.Offset]int{}, accepted: map[ident.Offset]bool{}, rejected: map[ident.Offset]bool{},
		}
		if l.current != nil {
			s.tally.Resets++
			l.current.ended = l.applied
		}
		created := l.current == nil && next.start == 0 // The coordinator saw the topic only after a subscription.
		if !created && !l.requested[next.start] || l.current != nil && len(l.members) > 0 {
			s.fail("StartNeverFalls: an unrequested reset to %d, or one with members: %v", next.start, l.members)
		}
		l.current = era
	} else {
		l.current.store(next)
	}
	l.eras[version] = l.current
}

// store checks a committed write.
func (e *queueEra) store(next queueState) {
	s, previous := e.s, e.stored
	if e.stored = next; previous.start == ident.UnknownOffset && s.config.Reset == share.Latest {
		previous.start = min(next.start, ident.Offset(len(s.source.check.truth)))
	}
	if next.start < previous.start {
		s.fail("StartNeverFalls: epoch %d stored the start offset %d after %d", next.writer, next.start, previous.start)
	}
	for o := max(previous.start, 0); o < next.start+ident.Offset(s.config.Window); o++ {
		switch {
		case previous.finished(o) && !next.finished(o), previous.settled(o) && !next.settled(o):
			s.fail("AckStays: epoch %d stored offset %d as available again", next.writer, o)
		case next.finished(o) && !previous.finished(o):
			e.finish(o)
		}
	}
	if next.writer < previous.writer {
		s.fail("FencesFirst: epoch %d stored a state after epoch %d", next.writer, previous.writer)
	}
}

// finish looks for the reason why a record is finished.
func (e *queueEra) finish(o ident.Offset) {
	s, log, letter := e.s, e.s.source.check, e.letter(o)
	abandoned := e.rejected[o] || e.attempts[o] >= s.config.DeliveryLimit
	deleted := int(o) < len(log.truth) && (o < log.logStart || s.compact(s.source) && log.compactable(o))
	switch {
	case int(o) >= len(log.truth):
		s.fail("NoLoss: offset %d is finished, but only %d records are committed", o, len(log.truth))
	case e.accepted[o]:
		s.tally.Accepted++
	case abandoned && !e.rejected[o] && e.failures[o] < s.config.DeliveryLimit && !deleted:
		s.fail("OwnFault: offset %d is abandoned after %d deliveries, of which %d failed", o, e.attempts[o], e.failures[o])
	case abandoned && s.config.DeadLetterTopic == "":
		s.tally.Archived++
		s.ledger.archived[o] = true
	case abandoned && slices.ContainsFunc(s.dlq.check.truth, func(r isrEntry) bool { return r.value == letter }):
		s.tally.DeadLettered++
	case deleted:
		s.tally.Deleted++
	default:
		s.fail("NoLoss: offset %d is finished without acceptance or dead letter after %d deliveries; rejected: %t",
			o, e.attempts[o], e.rejected[o])
	}
}

// letter returns the value of a record's dead letter.
func (e *queueEra) letter(o ident.Offset) string { return fmt.Sprintf("era%d-%d", e.number, o) }

func (e *queueEra) delivered(epoch ident.Epoch, now ident.Instant, to share.Holder, o ident.Offset, count int) {
	s, at := e.s, isrPosition{o, epoch}
	s.w.Trace("epoch %d locks offset %d for %d, delivery %d", epoch, o, int(to), count)
	switch last := e.locks[at]; {
	case now < last.until:
		s.fail("SingleLock: epoch %d delivered offset %d to %d while %d has its lock", epoch, o, to, last.holder)
	case epoch >= e.stored.writer && e.stored.settled(o):
		s.fail("AckStays: epoch %d delivered offset %d, whose outcome is stored", epoch, o)
	case epoch > e.stored.writer:
		s.fail("FencesFirst: epoch %d delivered offset %d, but epoch %d stored the state", epoch, o, e.stored.writer)
	case e.ended > 0 && s.ledger.joined[fmt.Sprint(to)] > e.ended:
		s.fail("ResetHolds: epoch %d delivered offset %d to %d from the state before a reset", epoch, o, to)
	case count > s.config.DeliveryLimit || last.count > 0 && count != last.count+1:
		s.fail("DeliveryLimit: delivery %d of offset %d follows delivery %d in epoch %d", count, o, last.count, epoch)
	}
	e.locks[at] = queueLock{to, now.Add(s.config.LockDuration), count}
	e.held[at] = true
	e.attempts[o]++
	s.tally.Deliveries++
	if count == s.config.DeliveryLimit {
		s.tally.LastAttempts++
	}
	if epoch < s.partition(s.source).LeaderEpoch {
		s.tally.DeposedDeliveries++
	}
}

// outcomes lists acknowledgements that have a type for each offset.
func outcomes(acks []share.Ack) iter.Seq2[ident.Offset, int8] {
	return func(yield func(ident.Offset, int8) bool) {
		for _, a := range acks {
			for i, outcome := range a.Types {
				if !yield(a.First+ident.Offset(i), outcome) {
					return
				}
			}
		}
	}
}

// acknowledged is called when a leader has applied acknowledgements. Those without a lock justify nothing. A leader
// ignores those below its start offset, which a reload of the state can have moved past its own locks.
func (e *queueEra) acknowledged(epoch ident.Epoch, now ident.Instant, by share.Holder, acks []share.Ack, start ident.Offset) {
	for o, outcome := range outcomes(acks) {
		e.s.w.Trace("epoch %d applies type %d to offset %d for %d", epoch, int(outcome), o, int(by))
		lock := e.locks[isrPosition{o, epoch}]
		switch {
		case o < start, now >= lock.until:
			continue
		case lock.holder != by:
			e.s.fail("SingleLock: epoch %d let %d acknowledge offset %d, locked by %d", epoch, by, o, lock.holder)
		case outcome == share.Renew:
			e.s.tally.Renewals++
			lock.until = now.Add(e.s.config.LockDuration)
			e.locks[isrPosition{o, epoch}] = lock
		default:
			e.unlock(isrPosition{o, epoch}, outcome == share.Release)
		}
		e.accepted[o] = e.accepted[o] || outcome == share.Accept
		e.rejected[o] = e.rejected[o] || outcome == share.Reject
	}
}

// confirmed is called when a leader responds that acknowledgements have succeeded.
func (e *queueEra) confirmed(acks []share.Ack) {
	for o, outcome := range outcomes(acks) {
		if outcome == share.Accept && !e.stored.finished(o) || outcome == share.Reject && !e.stored.settled(o) {
			e.s.fail("AckStays: type %d was confirmed for offset %d, but is not committed", outcome, o)
		}
	}
}

func (e *queueEra) unlock(at isrPosition, failed bool) {
	lock := e.locks[at]
	lock.until = 0
	e.locks[at] = lock
	if delete(e.held, at); failed {
		e.failures[at.offset]++
	}
}

// expire is called before a leader checks the deadlines of its locks.
func (e *queueEra) expire(epoch ident.Epoch, now ident.Instant) {
	for at := range e.held {
		if at.epoch == epoch && now >= e.locks[at].until {
			e.unlock(at, true)
		}
	}
}

func (e *queueEra) sessionEnded(epoch ident.Epoch, holder share.Holder, byConsumer bool) {
	for at := range e.held {
		lock := e.locks[at]
		if at.epoch != epoch || lock.holder != holder {
			continue
		}
		if !byConsumer {
			lock.count--
			e.locks[at] = lock
			e.s.tally.Returned++
		}
		e.unlock(at, byConsumer)
	}
}

// unfinished returns what remains to be done after healing, or "".
func (l *queueLedger) unfinished() string {
	if l.current == nil {
		return "the group has no state"
	}
	if start, end := l.current.stored.start, len(l.s.source.check.truth); int(start) < end {
		return fmt.Sprintf("the start offset is %d of %d", start, end)
	}
	return l.s.lacking()
}
