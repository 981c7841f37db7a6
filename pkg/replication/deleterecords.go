package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// deleteRecords raises the log start, at most to the high watermark: followers may still need the uncommitted records.
func (r *Replica) deleteRecords(now ident.Instant, ev DeleteRecords, out *Effects) {
	if ev.Before == ident.UnknownOffset {
		ev.Before = r.log.highWatermark
	}
	code := r.checkLeader()
	if code == None && (ev.Before < 0 || ev.Before > r.log.highWatermark) {
		code = OffsetOutOfRange
	}
	if code != None {
		out.Deleted = append(out.Deleted, Deletion{Token: ev.Token, Code: code, LowWatermark: ident.UnknownOffset})
		return
	}
	r.leader.beginDeletion(now, delayedDeletion{token: ev.Token, before: ev.Before, deadline: now.Add(ev.Timeout)}, out)
}

func (l *leader) beginDeletion(now ident.Instant, d delayedDeletion, out *Effects) {
	l.deletions = append(l.deletions, d)
	if d.before > l.log.StartOffset() {
		out.RaiseLogStart = new(d.before)
		return
	}
	l.completeDeletions(now, out)
}

func (l *leader) completeDeletions(now ident.Instant, out *Effects) {
	if len(l.deletions) == 0 {
		return
	}
	low := l.isr.lowWatermark()
	if acknowledged := l.deletions.complete(now, l.log.StartOffset(), low, out); acknowledged {
		l.isr.raiseStartFloor(low)
	}
}

// lowWatermark returns the smallest log start of the replicas that a deletion waits for, or -1 if one of them has not
// fetched in this leader epoch.
//
// Invariant DurableDeletion: Kafka waits only for unfenced brokers. A fenced one counts here too if it is electable,
// because as leader it would bring the deleted records back.
func (t *isrTracker) lowWatermark() ident.Offset {
	low := t.log.StartOffset()
	for i := range t.followers {
		p := &t.followers[i]
		if broker, registered := t.cluster.Broker(p.id); registered && !broker.Fenced || t.electable(p.id) {
			low = min(low, p.logStart)
		}
	}
	return low
}

// raiseStartFloor keeps followers out of the ISR until their log starts have reached an acknowledged one.
func (t *isrTracker) raiseStartFloor(acknowledged ident.Offset) {
	t.startFloor = max(t.startFloor, acknowledged)
}

// delayedDeletion is a DeleteRecords that waits for the low watermark.
type delayedDeletion struct {
	token    Token
	before   ident.Offset
	deadline ident.Instant
}

// delayedDeletions holds each deletion until it completes, times out or fails.
type delayedDeletions []delayedDeletion

// complete responds to the deletions that the low watermark has reached and to those that have timed out, and reports
// whether any succeeded. A deletion does not time out before the leader's own log has applied it.
func (q *delayedDeletions) complete(now ident.Instant, logStart, lowWatermark ident.Offset, out *Effects) (acknowledged bool) {
	*q = slices.DeleteFunc(*q, func(d delayedDeletion) bool {
		code := None
		switch {
		case d.before <= lowWatermark:
			acknowledged = true
		case d.before <= logStart && now >= d.deadline:
			code = RequestTimedOut
		default:
			return false
		}
		out.Deleted = append(out.Deleted, Deletion{Token: d.token, Code: code, LowWatermark: lowWatermark})
		return true
	})
	return acknowledged
}

func (q *delayedDeletions) failAll(code Code, out *Effects) {
	for _, d := range *q {
		out.Deleted = append(out.Deleted, Deletion{Token: d.token, Code: code, LowWatermark: ident.UnknownOffset})
	}
	*q = nil
}

func (q *delayedDeletions) nextDeadline() ident.Instant {
	next := ident.Never
	for _, d := range *q {
		next = min(next, d.deadline)
	}
	return next
}
