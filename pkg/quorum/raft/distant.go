package raft

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// This file has what a follower does if the round trip to its leader is at least Config.DistantRoundTrip.
//
// With 1 fetch in flight, the leader has none to respond to for a round trip after each response, so a commit that
// follows another takes 2. While records keep arriving, a voter therefore overlaps its fetches. Each starts at the
// flushed end of the log, so the leader may send a record once for each. Their size is therefore strictly limited, and
// a larger batch waits until the overlap has ended.

const (
	// maxFetchesInFlight are spread over a round trip, so a record waits for at most a quarter of one.
	maxFetchesInFlight = 4
	// overlapBytes limits an overlapping fetch. A response of half that size ends the overlap, because its repetitions
	// would take bandwidth from a follower that is catching up.
	overlapBytes = 32 << 10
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

// overlapMaxBytes is the MaxBytes of an overlapping fetch.
func (n *Node) overlapMaxBytes() int32 { return min(overlapBytes, n.cfg.FetchMaxBytes) }

// receivedRecords starts, extends or ends the overlap. Ending it abandons the fetches in flight, so that the records
// are acknowledged as soon as they are flushed. A link on which fetches time out has no bandwidth for repetitions.
func (n *Node) receivedRecords(bytes int) {
	slowLink := n.pieceBytes(overlapBytes) < overlapBytes
	if n.leaderIsDistant() && n.IsVoter() && !slowLink && 2*bytes < int(n.overlapMaxBytes()) {
		n.fetch.overlapUntil = n.now.Add(2 * n.fetch.roundTrip)
	} else {
		n.fetch.abandon()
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
		request := n.fetchRequest(n.overlapMaxBytes(), n.overlapInterval())
		request.StrictMaxBytes = true
		f.later = append(f.later, n.sendToTarget(request, request.MaxBytes))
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

// nextChunkBytes sizes a snapshot chunk to take half of its timeout, at the rate of the last one. That rate includes
// the round trip, so it never exceeds the link's.
func (n *Node) nextChunkBytes(lastBytes int) int32 {
	least := n.cfg.SnapshotChunkBytes
	if !n.leaderIsDistant() {
		return least
	}
	took, available := max(n.now.Sub(n.fetch.sentAt), 1), (n.cfg.FetchMaxWait+n.cfg.RequestTimeout)/2
	fitting := float64(lastBytes) * float64(available) / float64(took)
	return int32(max(float64(least), min(fitting, chunkGrowth*float64(least), float64(n.cfg.FetchMaxBytes))))
}
