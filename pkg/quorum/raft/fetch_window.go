package raft

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// sentFetch is a Fetch or FetchSnapshot in flight.
type sentFetch struct {
	correlation uint64
	to          ident.NodeID
	// epoch and offset are the node's epoch and log end offset at sentAt.
	epoch    ident.Epoch
	offset   ident.Offset
	maxBytes int32
	sentAt   ident.Instant
	timeout  ident.Instant
}

// fetchWindow tracks the fetches in flight. There is at most 1, unless they overlap for a distant leader (distant.go).
type fetchWindow struct {
	*localReplica
	// inFlight has the oldest first. All have the same target and epoch.
	inFlight []sentFetch
	// roundTrip is the estimate for the current leader, or 0.
	roundTrip time.Duration
	// overlapUntil is the time until which a fetch may be sent while others are in flight.
	overlapUntil ident.Instant
}

func (w *fetchWindow) add(sent sentFetch) { w.inFlight = append(w.inFlight, sent) }

// oldest returns nil if no fetch is in flight.
func (w *fetchWindow) oldest() *sentFetch {
	if len(w.inFlight) == 0 {
		return nil
	}
	return &w.inFlight[0]
}

// complete removes the fetch that a response belongs to, and the older ones, whose responses could add nothing.
func (w *fetchWindow) complete(correlation uint64) (sentFetch, bool) {
	i := slices.IndexFunc(w.inFlight, func(s sentFetch) bool { return s.correlation == correlation })
	if i < 0 {
		return sentFetch{}, false
	}
	sent := w.inFlight[i]
	w.inFlight = slices.Delete(w.inFlight, 0, i+1)
	return sent, true
}

// abandon ends the overlap, and makes the node ignore the responses to all fetches in flight.
func (w *fetchWindow) abandon() {
	w.inFlight = w.inFlight[:0]
	w.overlapUntil = 0
}

// elapsed returns the time since a fetch was sent, which is always positive.
func (w *fetchWindow) elapsed(sent sentFetch) time.Duration {
	return max(w.timers.now.Sub(sent.sentAt), 1)
}

// measure updates the round trip from a response of the leader. Waiting and transferring only add to the round trip, so
// the estimate is the minimum.
func (w *fetchWindow) measure(sent sentFetch) {
	if took := w.elapsed(sent); w.roundTrip == 0 || took < w.roundTrip {
		w.roundTrip = took
	}
}
