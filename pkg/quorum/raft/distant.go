package raft

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// This file has what a follower does if the round trip to its leader is at least Config.DistantRoundTrip.
//
// With 1 fetch in flight, the leader has none to respond to for a round trip after each response, so a commit that
// follows another takes 2. While records keep arriving, a voter therefore overlaps its fetches. Each is an ordinary
// one from the flushed end of the log, so the leader needs no support for them, and may send a record once for each.

const (
	// maxFetchesInFlight are spread over a round trip, so a record waits for at most a quarter of one.
	maxFetchesInFlight = 4
	// overlapBytes limits an overlapping fetch. A response of half that size ends the overlap, because its repetitions
	// would take bandwidth from a follower that is catching up.
	overlapBytes = 256 << 10
	// chunkGrowth limits a snapshot chunk to this multiple of Config.SnapshotChunkBytes.
	chunkGrowth = 4
)

// measureRoundTrip takes the time that a response of the leader took. Waiting and transferring only add to the round
// trip, so the shortest is the estimate.
func (f *fetcher) measureRoundTrip(took time.Duration) {
	if took = max(took, 1); f.roundTrip == 0 || took < f.roundTrip {
		f.roundTrip = took
	}
}

func (n *Node) leaderIsDistant() bool {
	return n.cfg.DistantRoundTrip > 0 && n.fetch.roundTrip >= n.cfg.DistantRoundTrip
}

// overlapInterval is also the MaxWait of an overlapping fetch, because a leader may serve the requests of a connection
// one at a time. An acknowledgement never waits there: the fetches before it have lower offsets, so they have records.
func (n *Node) overlapInterval() time.Duration {
	return min(n.fetch.roundTrip/maxFetchesInFlight, n.cfg.FetchMaxWait)
}

// receivedRecords starts, extends or ends the overlap.
func (n *Node) receivedRecords(bytes int) {
	if n.fetch.overlapUntil = 0; n.leaderIsDistant() && n.IsVoter() && 2*bytes < overlapBytes {
		n.fetch.overlapUntil = n.now.Add(2 * n.fetch.roundTrip)
	}
}

// overlapDue is when to send a fetch behind those in flight.
func (n *Node) overlapDue() ident.Instant {
	f := &n.fetch
	if len(f.later)+1 >= maxFetchesInFlight || n.fetchBlocked() {
		return ident.Never
	}
	newest := f.sentFetch
	if len(f.later) > 0 {
		newest = f.later[len(f.later)-1]
	}
	due := n.now
	if newest.offset == n.log.EndOffset() { // Otherwise, it has records to acknowledge.
		due = max(due, newest.sentAt.Add(n.overlapInterval()))
	}
	if due >= f.overlapUntil {
		return ident.Never
	}
	return due
}

func (n *Node) maybeOverlap() {
	if f := &n.fetch; n.now >= n.overlapDue() {
		maxBytes := n.pieceBytes(min(overlapBytes, n.cfg.FetchMaxBytes))
		f.later = append(f.later, n.sendFetch(maxBytes, n.overlapInterval()))
	}
}

// awaits reports whether a fetch is in flight. If so, it abandons the older ones, whose responses could add nothing.
func (f *fetcher) awaits(correlation uint64) bool {
	if i := slices.IndexFunc(f.later, func(s sentFetch) bool { return s.correlation == correlation }); i >= 0 {
		f.sentFetch, f.later = f.later[i], f.later[i+1:]
	}
	return f.correlation == correlation
}

// abandon makes the node ignore the responses to all fetches in flight.
func (f *fetcher) abandon() { f.correlation, f.later, f.overlapUntil = 0, nil, 0 }

// nextChunkBytes sizes a snapshot chunk to take half of its timeout, at the rate of the last one.
func (n *Node) nextChunkBytes(lastBytes int) int32 {
	least, roundTrip := n.cfg.SnapshotChunkBytes, n.fetch.roundTrip
	if !n.leaderIsDistant() {
		return least
	}
	transfer := max(n.now.Sub(n.fetch.sentAt)-roundTrip, 1)
	available := (n.cfg.FetchMaxWait+n.cfg.RequestTimeout)/2 - roundTrip
	fitting := float64(lastBytes) * float64(available) / float64(transfer)
	return int32(max(float64(least), min(fitting, chunkGrowth*float64(least), float64(n.cfg.FetchMaxBytes))))
}
