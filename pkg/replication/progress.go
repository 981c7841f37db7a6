package replication

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// follower is what the leader knows of one other replica.
type follower struct {
	id          ident.NodeID
	brokerEpoch int64         // of its last fetch, -1 before
	end         ident.Offset  // its log end: the offset of its last fetch, -1 before
	logStart    ident.Offset  // that survives its restart, -1 before its first fetch
	since       ident.Instant // when this leader began to track it

	lastFetch          ident.Instant // when the last fetch was handled, apart from those that fetched passes over
	lastFetchLeaderEnd ident.Offset  // the leader's log end at that time
	lastCaughtUp       ident.Instant // latest time at which it is known to have had all that the leader then had

	standing standingFetch
	serves   bool // consumers were sent to it in this leadership
}

// standingFetch is a fetch of a follower's session that is parked here: with every request the follower asks for this
// partition too, at the end that it has and the leader had when it was parked, and nobody has to look at it for that.
// What these fetches say is taken into account when the leader's end moves, the last moment at which it can be known.
type standingFetch struct {
	reader    Reader // nil: none
	token     Token
	leaderEnd ident.Offset
}

// endStanding takes a fetch of a session out of standing: it was woken, or is not asked for any more.
func (r *Replica) endStanding(now ident.Instant, token Token) {
	for i := range r.leader.followers {
		if f := &r.leader.followers[i]; f.standing.reader != nil && f.standing.token == token {
			s := f.standing
			at := max(f.lastFetch, min(now, s.reader.LastAsked()))
			repeated := Fetch{BrokerEpoch: f.brokerEpoch, Offset: f.end, LogStart: f.logStart}
			repeated.Sent.End = s.leaderEnd // otherwise it would not have been parked
			f.fetched(at, repeated, s.leaderEnd)
		}
	}
}

// asks says whether a session of the follower asked for this partition not long ago.
func (f *follower) asks(now ident.Instant, lagTimeMax time.Duration) bool {
	return f.standing.reader != nil && now.Sub(f.standing.reader.LastAsked()) <= lagTimeMax
}

func newFollower(id ident.NodeID, epochStart ident.Offset) follower {
	return follower{
		id: id, brokerEpoch: -1, end: ident.UnknownOffset, logStart: ident.UnknownOffset,
		lastFetch: longAgo, lastFetchLeaderEnd: epochStart, lastCaughtUp: longAgo,
	}
}

// fetched notes a fetch at offset while the leader's log ended at leaderEnd. A follower of a busy leader never
// reads up to the end of the moment; that it reached the end of its previous fetch is enough, dated to that
// (KAFKA-4485). A pipelined follower fetches several times before it can acknowledge that end, so the end stays its
// target while the records up to it are in flight.
func (f *follower) fetched(now ident.Instant, fetch Fetch, leaderEnd ident.Offset) {
	switch {
	case fetch.Offset >= leaderEnd:
		f.lastCaughtUp = max(f.lastCaughtUp, now)
	case fetch.Offset >= f.lastFetchLeaderEnd:
		f.lastCaughtUp = max(f.lastCaughtUp, f.lastFetch)
	}
	f.standing = standingFetch{}
	f.end = fetch.Offset
	f.logStart = fetch.LogStart - max(fetch.LogStartPending, 0)
	f.brokerEpoch = fetch.BrokerEpoch
	if fetch.Offset < f.lastFetchLeaderEnd && f.lastFetchLeaderEnd <= fetch.Sent.End {
		return
	}
	f.lastFetch = now
	f.lastFetchLeaderEnd = max(f.lastFetchLeaderEnd, leaderEnd)
}

// caughtUp: at the leader's end (however long ago it got there: KAFKA-7152), or it was within the lag time.
func (f *follower) caughtUp(now ident.Instant, leaderEnd ident.Offset, lagTimeMax time.Duration) bool {
	return f.end == leaderEnd || (f.lastCaughtUp != longAgo && now.Sub(f.lastCaughtUp) <= lagTimeMax)
}

// lag is for facts and metrics: offsets behind, and the time since it was caught up (-1: never).
func (f *follower) lag(now ident.Instant, leaderEnd ident.Offset) (int64, time.Duration) {
	since := time.Duration(-1)
	caughtUp := f.lastCaughtUp
	if f.standing.reader != nil && f.end >= f.standing.leaderEnd {
		caughtUp = max(caughtUp, min(now, f.standing.reader.LastAsked()))
	}
	if caughtUp != longAgo {
		since = now.Sub(caughtUp)
	}
	return int64(leaderEnd - max(f.end, 0)), since
}

func (r *Replica) follower(id ident.NodeID) *follower {
	for i := range r.leader.followers {
		if f := &r.leader.followers[i]; f.id == id {
			return f
		}
	}
	return nil
}

// eligible says whether metadata lets the follower into the ISR: unfenced, not shutting down (KIP-841), and the one
// that fetches is the one that is registered (KIP-903), no damage reported (KIP-858). An unknown broker epoch is not eligible.
func (r *Replica) eligible(f *follower) bool {
	b, ok := r.cluster.Broker(f.id)
	if !ok || b.Fenced || b.ShuttingDown || r.toldLost(f.id) {
		return false
	}
	return f.brokerEpoch == b.Epoch
}

func (r *Replica) caughtUp(now ident.Instant, f *follower) bool {
	return f.caughtUp(now, r.log.EndOffset(), r.cfg.LagTimeMax)
}
