package replication

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// delayedFetch is a fetch that waits for more to read. The executor applies fetch.min.bytes and fetch.max.wait.ms,
// because a request spans partitions, and delays a woken fetch again if it still has too little.
type delayedFetch struct {
	token         Token
	replica       ident.NodeID // negative for a consumer
	readCommitted bool
	offset        ident.Offset
	logStart      ident.Offset // the follower's, or -1
	seen          ident.Offset // the end of what it could read when it was delayed
}

func newDelayedFetch(ev DelayFetch) delayedFetch {
	return delayedFetch{
		token: ev.Fetch.Token, replica: ev.Fetch.Replica, readCommitted: ev.Fetch.ReadCommitted,
		offset: ev.Fetch.Offset, logStart: ev.Fetch.LogStart, seen: ev.Seen,
	}
}

func (d delayedFetch) fromFollower() bool { return d.replica >= 0 }

// delayedFetches holds each fetch until it is woken, exactly once, or cancelled.
type delayedFetches []delayedFetch

// wake moves the fetches that match to Effects.Wake.
func (q *delayedFetches) wake(out *Effects, matches func(delayedFetch) bool) {
	*q = slices.DeleteFunc(*q, func(d delayedFetch) bool {
		if !matches(d) {
			return false
		}
		out.Wake = append(out.Wake, d.token)
		return true
	})
}

func (q *delayedFetches) wakeAll(out *Effects) { q.wake(out, anyFetch) }

func anyFetch(delayedFetch) bool { return true }

func (q *delayedFetches) cancel(token Token) {
	*q = slices.DeleteFunc(*q, func(d delayedFetch) bool { return d.token == token })
}

// delayFetch delays a fetch, or wakes it immediately if its result has already changed.
func (r *Replica) delayFetch(ev DelayFetch, out *Effects) {
	delayed := false
	switch {
	case r.checkLeaderEpoch(ev.Fetch.LeaderEpoch) != None:
	case r.role == Leader:
		delayed = r.leader.tryDelayFetch(ev)
	case r.role == Follower:
		delayed = r.follower.tryDelayFetch(ev)
	}
	if !delayed {
		out.Wake = append(out.Wake, ev.Fetch.Token)
	}
}

func (l *leader) tryDelayFetch(ev DelayFetch) bool {
	d := newDelayedFetch(ev)
	if l.readableChanged(d) || l.lacksLogStart(d) {
		return false
	}
	l.fetches = append(l.fetches, d)
	if p := l.isr.follower(d.replica); p != nil {
		p.beginSessionFetch(ev)
	}
	return true
}

// readableChanged reports whether the end of what a delayed fetch may read has moved.
func (l *leader) readableChanged(d delayedFetch) bool {
	if d.fromFollower() {
		return l.log.EndOffset() != d.seen
	}
	return l.log.consumerEnd(d.offset, l.log.highWatermark, d.readCommitted) != d.seen
}

// lacksLogStart reports whether a delayed fetch is from a follower whose log starts below the leader's.
func (l *leader) lacksLogStart(d delayedFetch) bool {
	return d.fromFollower() && d.logStart >= 0 && d.logStart < l.log.StartOffset()
}

func (l *leader) cancelFetch(now ident.Instant, token Token, out *Effects) {
	l.fetches.cancel(token)
	for i := range l.isr.followers {
		if p := &l.isr.followers[i]; p.waitsInSession() && p.session.token == token {
			p.endSessionFetch(now, token)
			// An abandoned session may have displaced the current one, whose fetch is noted when it is delayed again.
			l.wake(now, out, func(d delayedFetch) bool { return d.replica == p.id })
		}
	}
}

// wake wakes the delayed fetches that match, and credits followers with the time that they waited in their sessions.
func (l *leader) wake(now ident.Instant, out *Effects, matches func(delayedFetch) bool) {
	first := len(out.Wake)
	l.fetches.wake(out, matches)
	for _, token := range out.Wake[first:] {
		l.isr.endSessionFetch(now, token)
	}
}

func (l *leader) wakeAll(now ident.Instant, out *Effects) { l.wake(now, out, anyFetch) }

// wakeFollowers follows an append.
func (l *leader) wakeFollowers(now ident.Instant, out *Effects) {
	l.wake(now, out, func(d delayedFetch) bool { return d.fromFollower() && l.readableChanged(d) })
}

// wakeConsumers follows a move of the high watermark or the last stable offset.
func (l *leader) wakeConsumers(now ident.Instant, out *Effects) {
	l.wake(now, out, func(d delayedFetch) bool { return !d.fromFollower() && l.readableChanged(d) })
}

func (t *isrTracker) endSessionFetch(now ident.Instant, token Token) {
	for i := range t.followers {
		t.followers[i].endSessionFetch(now, token)
	}
}
