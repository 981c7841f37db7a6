package txn

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/ident"
)

// DefaultMarkerWait is the broker's Config.MarkerWait. It is short, because a partition leader sends the additions of many
// producers in one request, and they share the response.
const DefaultMarkerWait = 20 * time.Millisecond

// maxMarkerWait limits the wait where markers are slow, as they are between distant brokers.
const maxMarkerWait = 500 * time.Millisecond

// maxDelayed limits the additions that wait in a shard, all of which each completed transaction visits.
const maxDelayed = 256

// delayedAddition is an AddPartitions that waits for the markers of its id's previous transaction. Nothing is checked or
// changed until it resumes, so it has the effect of a request that arrives then.
//
// A producer that begins a transaction right after a commit sends one through each partition leader. Resumed together, they share
// a write with the record that completes the previous transaction.
type delayedAddition struct {
	request    Request
	partitions []Partition
	reply      Reply[struct{}]
	deadline   ident.Instant
}

// delay reports whether it has queued an addition. Only a recent decision is waited for, so a transaction whose markers are
// stuck does not delay each of its producer's retries.
func (s *Shard) delay(a delayedAddition) bool {
	e := s.entries[a.request.ID]
	if e == nil || !e.ending() || len(s.delayed) == maxDelayed {
		return false
	}
	wait := s.markerWait()
	if age := s.now.WallMillis - e.updateMillis; age < 0 || age >= wait.Milliseconds() {
		return false
	}
	a.deadline = s.now.Monotonic.Add(wait)
	s.delayed = append(s.delayed, a)
	return true
}

// measureMarkers records the time since a transaction's decision. It counts as 0 after an outage or a failover, when
// a longer wait would only delay the other producers that share the request.
func (s *Shard) measureMarkers(e *entry) {
	took := time.Duration(s.now.WallMillis-e.updateMillis) * time.Millisecond
	if loaded := e.sequence == 0; loaded || took > maxMarkerWait {
		took = 0
	}
	s.markerTimes = [2]time.Duration{s.markerTimes[1], took}
}

// markerWait is twice the time that markers have lately taken, but at least Config.MarkerWait. It uses the faster of
// the last 2, so that one stuck marker does not raise it.
func (s *Shard) markerWait() time.Duration {
	if s.cfg.MarkerWait == 0 {
		return 0
	}
	return max(s.cfg.MarkerWait, min(2*min(s.markerTimes[0], s.markerTimes[1]), maxMarkerWait))
}

// resumeDelayed serves the delayed additions that are due, in the order of their arrival.
func (s *Shard) resumeDelayed(due func(delayedAddition) bool) {
	s.delayed = slices.DeleteFunc(s.delayed, func(a delayedAddition) bool {
		if !due(a) {
			return false
		}
		respondAsLeader(s, a.request.ID, a.reply, struct{}{}, s.addPartitions(a.request, a.partitions))
		return true
	})
}

func (s *Shard) failDelayed() {
	for _, a := range s.delayed {
		respondAfter(s, 0, a.reply, struct{}{}, kerr.NotCoordinator)
	}
	s.delayed = nil
}

func (s *Shard) delayedDeadline() ident.Instant {
	next := ident.Never
	for i := range s.delayed {
		next = min(next, s.delayed[i].deadline)
	}
	return next
}
