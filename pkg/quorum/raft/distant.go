package raft

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// This file saves round trips when the leader is at least Config.DistantRoundTrip away. It is not part of KRaft, and the
// protocol can be understood without it.
//
// With 1 fetch in flight, the leader has none to respond to for a round trip after each response, so a commit that
// follows another takes 2 round trips. While records keep arriving, a voter therefore overlaps its fetches. Each starts
// at the flushed end of the log, so the leader may send a record once for each. Their size is therefore strictly limited,
// and a larger batch waits until the overlap has ended.

const (
	// maxFetchesInFlight are spread over a round trip, so a record waits for at most a quarter of one.
	maxFetchesInFlight = 4
	// overlapBytes limits an overlapping fetch. A response of half that size ends the overlap, because its repetitions
	// would take bandwidth from a follower that is catching up.
	overlapBytes = 32 << 10
	// chunkGrowth limits a snapshot chunk to this multiple of Config.SnapshotChunkBytes.
	chunkGrowth = 4
)

func (f *fetcher) leaderIsDistant() bool {
	return f.cfg.DistantRoundTrip > 0 && f.window.roundTrip >= f.cfg.DistantRoundTrip
}

// overlapInterval is also the MaxWait of an overlapping fetch, because a leader may serve the requests of a connection
// one at a time. An acknowledgement never waits there: the fetches before it have lower offsets, so they have records.
func (f *fetcher) overlapInterval() time.Duration {
	return min(f.window.roundTrip/maxFetchesInFlight, f.cfg.FetchMaxWait)
}

func (f *fetcher) overlapMaxBytes() int32 { return min(overlapBytes, f.cfg.FetchMaxBytes) }

// receivedRecords starts, extends or ends the overlap. Ending it abandons the fetches in flight, so that the records
// are acknowledged as soon as they are flushed. A link on which fetches time out has no bandwidth for repetitions.
func (f *fetcher) receivedRecords(bytes int) {
	slowLink := f.size.limit(overlapBytes) < overlapBytes
	if f.leaderIsDistant() && f.isVoter() && !slowLink && 2*bytes < int(f.overlapMaxBytes()) {
		f.window.overlapUntil = f.timers.now.Add(2 * f.window.roundTrip)
	} else {
		f.window.abandon()
	}
}

// overlapDue returns when to send another fetch. At least 1 must be in flight.
func (f *fetcher) overlapDue() ident.Instant {
	inFlight := f.window.inFlight
	if len(inFlight) >= maxFetchesInFlight || f.blocked() {
		return ident.Never
	}
	due := f.timers.now
	if newest := inFlight[len(inFlight)-1]; newest.offset == f.log.EndOffset() { // There is nothing new to acknowledge.
		due = max(due, newest.sentAt.Add(f.overlapInterval()))
	}
	if due >= f.window.overlapUntil {
		return ident.Never
	}
	return due
}

func (f *fetcher) sendOverlapping() {
	request := f.fetchRequest(f.overlapMaxBytes(), f.overlapInterval())
	request.StrictMaxBytes = true
	f.send(request, request.MaxBytes)
}

// nextChunkBytes sizes a snapshot chunk to take half of its timeout, at the rate of the last one. That rate includes
// the round trip, so it never exceeds the link's.
func (f *fetcher) nextChunkBytes(last sentFetch, lastBytes int) int32 {
	least := f.cfg.SnapshotChunkBytes
	if !f.leaderIsDistant() {
		return least
	}
	available := f.cfg.fetchRequestTimeout() / 2
	fitting := float64(lastBytes) * float64(available) / float64(f.window.elapsed(last))
	return int32(max(float64(least), min(fitting, chunkGrowth*float64(least), float64(f.cfg.FetchMaxBytes))))
}
