package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// ReadLeaseDuration is how long a follower serves consumers on the strength of one response from its leader. It covers 10
// responses to an idle follower, or the slowest relayed one, and leaves clients 5 s of 10 to return to the leader.
const ReadLeaseDuration = 5 * time.Second

// LeaderSession is a follower's fetch session. A response that omits one of its partitions confirms that nothing has changed
// there, so an idle partition needs no event.
type LeaderSession interface {
	// LastConfirmed returns when the latest request was sent whose response succeeded and has been applied. The leader
	// responded after that time, however long the response took. It never decreases.
	LastConfirmed() ident.Instant
}

// ReadLease is a follower's evidence that it knows where the partition's log ends. An isolated follower learns of neither new
// records nor its removal from the ISR, so it relies only on what it has heard recently.
//
// Invariant CurrentFollower: a follower serves consumers only while its leader has confirmed the replica's position in response
// to a request that was sent within ReadLeaseDuration.
//
// The lease is not part of a Replica, because it must also end while a stuck disk blocks that. The zero value has ended.
type ReadLease struct {
	session LeaderSession // nil while no session fetches the replica
	joined  ident.Instant
	// end follows from the sessions that the replica has left.
	end ident.Instant
}

// Join records that the session's requests include the replica from now on.
func (l *ReadLease) Join(now ident.Instant, session LeaderSession) {
	if l.session != session {
		l.end = l.currentEnd()
		l.session, l.joined = session, now
	}
}

// Leave records that the session's next responses do not confirm the replica: it has no fetch position, has moved to another
// session, or got an error.
func (l *ReadLease) Leave(session LeaderSession) {
	if l.session == session {
		l.end = l.currentEnd()
		l.session = nil
	}
}

// Valid reports whether the follower may serve consumers.
func (l *ReadLease) Valid(now ident.Instant) bool { return now < l.currentEnd() }

func (l *ReadLease) currentEnd() ident.Instant {
	if l.session == nil {
		return l.end
	}
	confirmed := l.session.LastConfirmed()
	if confirmed < l.joined {
		return l.end
	}
	return max(l.end, confirmed.Add(ReadLeaseDuration))
}

// MayBeDeposed reports whether this replica leads, and an in-sync follower has stopped fetching from it. That follower
// may lead by now. Until it leaves the ISR, this replica can commit no record.
func (r *Replica) MayBeDeposed(now ident.Instant) bool {
	return r.role == Leader && slices.ContainsFunc(r.leader.isr.followers, func(p progress) bool {
		return r.partition.inISR(p.id) && now.Sub(p.lastSeen()) > ReadLeaseDuration/2
	})
}

// holdsLease reports whether a leader can expect a follower's lease to be valid. The leader sees a request later than the
// follower's last confirmed one, so it allows only half the time. It has then stopped redirecting consumers to the follower
// before that sends them back.
func (p *progress) holdsLease(now ident.Instant, leaderEnd ident.Offset) bool {
	_, lag := p.lag(now, leaderEnd)
	return lag >= 0 && lag <= ReadLeaseDuration/2
}
