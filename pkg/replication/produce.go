package replication

import (
	"slices"
	"sort"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A produce passes through 3 stages:
//
//  1. Replica.produce admits it, and the executor appends its records.
//  2. Replica.appendDone learns their offsets, and the leader delays the produce.
//  3. leader.completeProduces responds once the records are replicated as far as acks requires.

const acksAll = -1

// pendingProduce is an admitted produce that has no response yet.
type pendingProduce struct {
	token     Token
	acks      int16
	deadline  ident.Instant
	base, end ident.Offset // the offsets of its records, once they are appended
}

func (p pendingProduce) complete(code Code, logStart ident.Offset, out *Effects) {
	out.Completed = append(out.Completed, Completion{Token: p.token, Code: code, Base: p.base, LogStart: logStart})
}

// pendingAppends holds the produces whose records the executor is appending. They can outlast the Leader role.
type pendingAppends []pendingProduce

func (q *pendingAppends) take(token Token) (pendingProduce, bool) {
	i := slices.IndexFunc(*q, func(p pendingProduce) bool { return p.token == token })
	if i < 0 {
		return pendingProduce{}, false
	}
	p := (*q)[i]
	*q = slices.Delete(*q, i, i+1)
	return p, true
}

func (r *Replica) produce(now ident.Instant, ev Produce, out *Effects) {
	code := r.checkLeader()
	switch {
	case ev.Acks < acksAll || ev.Acks > 1:
		code = InvalidRequiredAcks
	case code == None && ev.Acks == acksAll && r.partition.underMinISR():
		code = NotEnoughReplicas
	}
	if code != None {
		out.Completed = append(out.Completed, Completion{Token: ev.Token, Code: code, Base: -1, LogStart: -1})
		return
	}
	r.appends = append(r.appends, pendingProduce{token: ev.Token, acks: ev.Acks, deadline: now.Add(ev.Timeout)})
	out.Append = append(out.Append, ev.Token)
}

func (r *Replica) appendDone(now ident.Instant, ev AppendDone, out *Effects) {
	p, ok := r.appends.take(ev.Token)
	if !ok {
		return
	}
	p.base = ev.Base
	p.end = ev.End
	r.log.requestFlush(out)
	if code := r.checkLeader(); code != None {
		// Leadership ended during the append. The records survive only if the next leader has them.
		p.complete(code, r.log.StartOffset(), out)
		return
	}
	r.leader.appended(now, p, out)
}

func (r *Replica) appendFailed(ev AppendFailed, out *Effects) {
	if p, ok := r.appends.take(ev.Token); ok {
		p.base = ident.UnknownOffset
		p.complete(ev.Code, r.log.StartOffset(), out)
	}
}

func (l *leader) appended(now ident.Instant, p pendingProduce, out *Effects) {
	l.produces.add(p)
	l.wakeFollowers(now, out)
	l.commitAndAcknowledge(now, out)
}

// completeProduces responds to the produces whose records are replicated far enough: for acks=all below the high
// watermark, otherwise on the leader. If the ISR has become too small, acks=all fails, but the records stay in the log.
func (l *leader) completeProduces(out *Effects) {
	if l.produces.len() == 0 {
		return
	}
	code := None
	if l.isr.proposer.maximalISRSize() < l.partition.effectiveMinISR() {
		code = NotEnoughReplicasAfterAppend
	}
	logStart := l.log.StartOffset()
	l.produces.local.completeUpTo(l.log.ackedEnd(), None, logStart, out)
	l.produces.all.completeUpTo(l.log.highWatermark, code, logStart, out)
}

// delayedProduces holds the appended produces until they complete, time out or fail.
type delayedProduces struct {
	all      produceQueue  // acks=all, which waits for the high watermark
	local    produceQueue  // acks=0 and acks=1, which wait at most for the leader's flush
	deadline ident.Instant // no produce has an earlier one
}

func (d *delayedProduces) len() int { return len(d.all) + len(d.local) }

func (d *delayedProduces) add(p pendingProduce) {
	if d.len() == 0 || p.deadline < d.deadline {
		d.deadline = p.deadline
	}
	if p.acks == acksAll {
		d.all.insert(p)
	} else {
		d.local.insert(p)
	}
}

// expire fails the produces that have timed out. Their records stay in the log and may still be committed.
func (d *delayedProduces) expire(now ident.Instant, logStart ident.Offset, out *Effects) {
	if now < d.nextDeadline() {
		return
	}
	d.deadline = ident.Never
	expired := func(p pendingProduce) bool {
		if now >= p.deadline {
			p.complete(RequestTimedOut, logStart, out)
			return true
		}
		d.deadline = min(d.deadline, p.deadline)
		return false
	}
	d.local = slices.DeleteFunc(d.local, expired)
	d.all = slices.DeleteFunc(d.all, expired)
}

func (d *delayedProduces) nextDeadline() ident.Instant {
	if d.len() == 0 {
		return ident.Never
	}
	return d.deadline
}

func (d *delayedProduces) failAll(code Code, logStart ident.Offset, out *Effects) {
	for _, p := range slices.Concat(d.local, d.all) {
		p.complete(code, logStart, out)
	}
	*d = delayedProduces{}
}

// produceQueue is sorted by end offset, so the produces that are complete form a prefix.
type produceQueue []pendingProduce

// insert usually appends. The exception is an idempotent producer's duplicate, which has its original offsets.
func (q *produceQueue) insert(p pendingProduce) {
	queue := *q
	i := len(queue)
	if i > 0 && queue[i-1].end > p.end {
		i = sort.Search(i, func(j int) bool { return queue[j].end > p.end })
	}
	*q = slices.Insert(queue, i, p)
}

func (q *produceQueue) completeUpTo(end ident.Offset, code Code, logStart ident.Offset, out *Effects) {
	queue := *q
	n := 0
	for n < len(queue) && queue[n].end <= end {
		queue[n].complete(code, logStart, out)
		n++
	}
	*q = slices.Delete(queue, 0, n)
}
