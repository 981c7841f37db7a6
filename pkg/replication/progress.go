package replication

import (
	"math"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// longAgo is the time of something that has not happened. It precedes every real time by more than any lag limit.
const longAgo = ident.Instant(math.MinInt64 / 2)

// progress is what a leader has learned from one follower's fetches in the current leader epoch.
type progress struct {
	id           ident.NodeID
	trackedSince ident.Instant

	// These come from the follower's last fetch, and are -1 before its first. An ISR member that has not fetched yet
	// therefore holds the high watermark where it is.
	brokerEpoch int64
	logEnd      ident.Offset // the follower has acknowledged every record below it
	logStart    ident.Offset // the log start that survives the follower's restart

	// lastCaughtUp is the latest time t such that the follower has everything that the leader had at t. It never
	// decreases.
	lastCaughtUp ident.Instant
	// target is the leader's log end at targetTime, the time of an earlier fetch. When the follower reaches target,
	// lastCaughtUp advances to targetTime.
	target     ident.Offset
	targetTime ident.Instant

	session sessionFetch
	// readReplica is set once the leader has redirected a consumer to this follower (KIP-392).
	readReplica bool
}

// sessionFetch is a delayed fetch that belongs to a fetch session (KIP-227). Each request of the session repeats it
// implicitly, without a Fetch event, so an idle partition costs nothing. The leader accounts for those repetitions when
// the fetch ends.
type sessionFetch struct {
	reader    Reader // nil if the follower has no such fetch
	token     Token
	leaderEnd ident.Offset // the leader's log end when the fetch was delayed
}

func newProgress(now ident.Instant, id ident.NodeID, leaderEnd ident.Offset) progress {
	return progress{
		id: id, trackedSince: now,
		brokerEpoch: unknownBrokerEpoch, logEnd: ident.UnknownOffset, logStart: ident.UnknownOffset,
		lastCaughtUp: longAgo, target: leaderEnd, targetTime: longAgo,
	}
}

// assumeCaughtUp gives an ISR member one LagTimeMax to send its first fetch to a new leader.
func (p *progress) assumeCaughtUp(now ident.Instant) {
	p.lastCaughtUp = now
	p.targetTime = now
}

// recordFetch records a valid fetch that arrived while the leader's log ended at leaderEnd.
//
// The follower of a busy leader never fetches at the current log end. It is enough that it reaches the log end as of its
// previous fetch, which shows that it is at most one fetch behind (KAFKA-4485).
func (p *progress) recordFetch(now ident.Instant, fetch Fetch, leaderEnd ident.Offset) {
	switch {
	case fetch.Offset >= leaderEnd:
		p.lastCaughtUp = max(p.lastCaughtUp, now)
	case fetch.Offset >= p.target:
		p.lastCaughtUp = max(p.lastCaughtUp, p.targetTime)
	}
	// A fetch that changes nothing may come from an abandoned session, while the current one still waits.
	if p.olderThan(fetch) || p.newerThan(fetch) {
		p.session = sessionFetch{}
	}
	p.brokerEpoch = fetch.BrokerEpoch
	p.logEnd = fetch.Offset
	p.logStart = fetch.durableLogStart()

	// A pipelined follower fetches several times before it can acknowledge its target, so the target stays while the
	// records up to it are in flight. A relayed follower's records also wait for a round, so its target always stays.
	if fetch.Offset < p.target && (p.target <= fetch.Sent.End || fetch.Relayed) {
		return
	}
	p.target = max(p.target, leaderEnd)
	p.targetTime = now
}

// olderThan reports whether a fetch is ahead of the last recorded one in any respect, and newerThan whether it is behind.
func (p *progress) olderThan(f Fetch) bool {
	return p.logEnd < f.Offset || p.logStart < f.durableLogStart() || p.brokerEpoch < f.BrokerEpoch
}

func (p *progress) newerThan(f Fetch) bool {
	return p.logEnd > f.Offset || p.logStart > f.durableLogStart() || p.brokerEpoch > f.BrokerEpoch
}

func (f Fetch) durableLogStart() ident.Offset { return f.LogStart - max(f.LogStartPending, 0) }

// caughtUp reports whether the follower was caught up within lagTimeMax. A follower at the leader's log end is caught
// up however long ago it fetched (KAFKA-7152).
func (p *progress) caughtUp(now ident.Instant, leaderEnd ident.Offset, lagTimeMax time.Duration) bool {
	return p.logEnd == leaderEnd || p.lastCaughtUp != longAgo && now.Sub(p.lastCaughtUp) <= lagTimeMax
}

// lag returns how many offsets the follower is behind, and the time since it was caught up, or -1 if it never was.
func (p *progress) lag(now ident.Instant, leaderEnd ident.Offset) (int64, time.Duration) {
	offsets := int64(leaderEnd - max(p.logEnd, 0))
	caughtUp := p.lastCaughtUp
	if p.waitsInSession() && p.logEnd >= p.session.leaderEnd {
		caughtUp = max(caughtUp, min(now, p.session.reader.LastRequest()))
	}
	if caughtUp == longAgo {
		return offsets, -1
	}
	return offsets, now.Sub(caughtUp)
}

// lastSeen returns when the follower last fetched, or else when the leader began to track it.
func (p *progress) lastSeen() ident.Instant {
	seen := max(p.trackedSince, p.targetTime)
	if p.waitsInSession() {
		seen = max(seen, p.session.reader.LastRequest())
	}
	return seen
}

// forgetPosition discards the follower's offsets after the leader's own log was truncated to leaderEnd.
func (p *progress) forgetPosition(leaderEnd ident.Offset) {
	p.logEnd = ident.UnknownOffset
	p.logStart = ident.UnknownOffset
	p.target = leaderEnd
}

func (p *progress) waitsInSession() bool { return p.session.reader != nil }

// sessionActive reports whether the follower's session has repeated a delayed fetch within lagTimeMax.
func (p *progress) sessionActive(now ident.Instant, lagTimeMax time.Duration) bool {
	return p.waitsInSession() && now.Sub(p.session.reader.LastRequest()) <= lagTimeMax
}

// beginSessionFetch notes a delayed fetch if it belongs to a session and is the follower's latest.
func (p *progress) beginSessionFetch(ev DelayFetch) {
	if ev.Reader != nil && ev.Fetch.Offset == p.logEnd && ev.Fetch.BrokerEpoch == p.brokerEpoch {
		p.session = sessionFetch{reader: ev.Reader, token: ev.Fetch.Token, leaderEnd: ev.Seen}
	}
}

// endSessionFetch records the last implicit repetition of a delayed fetch that was woken or cancelled. It ignores the
// tokens of other fetches.
func (p *progress) endSessionFetch(now ident.Instant, token Token) {
	if !p.waitsInSession() || p.session.token != token {
		return
	}
	at := max(p.targetTime, min(now, p.session.reader.LastRequest()))
	repeated := Fetch{BrokerEpoch: p.brokerEpoch, Offset: p.logEnd, LogStart: p.logStart}
	repeated.Sent.End = p.session.leaderEnd // otherwise the fetch would not have been delayed
	p.recordFetch(at, repeated, p.session.leaderEnd)
	p.session = sessionFetch{}
}
