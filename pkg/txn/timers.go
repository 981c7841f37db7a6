package txn

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// timeoutInterval is the least time between 2 passes over the open transactions.
	timeoutInterval = time.Second
	// expiryInterval is the time between 2 passes over all ids.
	expiryInterval = 10 * time.Minute
	// maxTombstones limits the ids that are deleted per second, so that tombstones do not delay other writes.
	maxTombstones = 10_000
)

// NextDeadline returns when Tick must be called next. Any call to the shard can change it.
func (s *Shard) NextDeadline() ident.Instant {
	return min(s.journal.NextDeadline(), s.delayedDeadline(), max(s.nextTimeout, s.timeoutPause), s.expiryCheck)
}

// Tick acts on the deadlines that have passed.
func (s *Shard) Tick(now Time) {
	s.now = now
	s.journal.Tick(now.Monotonic)
	s.resumeDelayed(func(a delayedAddition) bool { return a.deadline <= now.Monotonic })
	if max(s.nextTimeout, s.timeoutPause) <= now.Monotonic {
		s.abortTimedOut()
	}
	if s.expiryCheck <= now.Monotonic {
		s.expireIDs()
	}
}

func (s *Shard) abortTimedOut() {
	s.nextTimeout, s.timeoutPause = ident.Never, s.now.Monotonic.Add(timeoutInterval)
	for _, id := range matching(s.ongoing, func(e *entry) bool { return e.open.deadline <= s.now.Monotonic }) {
		e := s.entries[id]
		s.cfg.Observe(TimedOut, id)
		s.fence(id, e, e.producer)
	}
	for _, e := range s.ongoing {
		s.nextTimeout = min(s.nextTimeout, e.open.deadline)
	}
}

func (s *Shard) expireIDs() {
	s.expiryCheck = s.now.Monotonic.Add(time.Second)
	if s.journal.Stalled(s.now.Monotonic) {
		return
	}
	oldest := s.now.passedMillis() - s.settings.IDExpiration.Milliseconds()
	expired := func(e *entry) bool { return e.open == nil && e.updateMillis <= oldest }
	if len(s.expiring) == 0 {
		s.expiring = matching(s.entries, expired)
	}
	n := min(len(s.expiring), maxTombstones)
	for _, id := range s.expiring[:n] {
		if expired(s.entries[id]) { // A client may have used it since the pass.
			s.store(id, nil)
			s.cfg.Observe(Expired, id)
		}
	}
	clear(s.expiring[:n])
	if s.expiring = s.expiring[n:]; len(s.expiring) == 0 {
		s.expiring, s.expiryCheck = nil, s.now.Monotonic.Add(expiryInterval)
		s.shrink()
	}
}

// matching returns ids in a fixed order, so that the same inputs always give the same records.
func matching(entries map[string]*entry, match func(*entry) bool) (ids []string) {
	for id, e := range entries {
		if match(e) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
