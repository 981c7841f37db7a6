package replicas

import (
	"context"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/replication"
)

// leadershipWait delays a produce that reaches the next leader before the metadata that elects it. The old leader
// redirects clients immediately (KIP-951), and a client that the new leader rejects backs off for 100 to 250 ms.
// Produce carries no leader epoch, so any in-sync follower waits briefly, unless it was leader recently. A client that
// keeps using the wrong broker waits only once. The replica's mutex guards all fields.
type leadershipWait struct {
	led         bool
	ledUntil    ident.Instant
	leadsSince  ident.Instant
	first, last ident.Instant // the first and last of a series of produces to this follower
	updated     chan struct{} // closed when metadata changes the partition; nil without waiters
}

const (
	// maxLeadershipWait is shorter than a client's backoff, and longer than the propagation of metadata.
	maxLeadershipWait = 100 * time.Millisecond
	// produceSeriesGap is the largest gap between the produces of one series, which share one maxLeadershipWait.
	produceSeriesGap = time.Second
	// formerLeaderWindow is how long a former leader rejects produces without waiting. Active clients learn the new
	// leader within that time; one that was idle for longer waits once.
	formerLeaderWindow = 200 * time.Millisecond
)

// changed is called after metadata has changed the partition.
func (s *leadershipWait) changed(now ident.Instant, before, after replication.Role) {
	if before == replication.Leader && after != replication.Leader {
		s.led, s.ledUntil = true, now
	}
	if before != replication.Leader && after == replication.Leader {
		s.leadsSince = now
	}
	if before != after {
		s.last = 0 // the waits succeeded, so the series ends
	}
	s.release()
}

// release wakes all waiters.
func (s *leadershipWait) release() {
	if s.updated != nil {
		close(s.updated)
		s.updated = nil
	}
}

// noteProduce records a produce at a follower, and returns the time until which it may wait.
func (s *leadershipWait) noteProduce(now ident.Instant) ident.Instant {
	if s.last == 0 || now.Sub(s.last) > produceSeriesGap {
		s.first = now
	}
	s.last = now
	return s.first.Add(maxLeadershipWait)
}

// awaitLeadership returns when the replica leads, or is unlikely to lead soon. It releases the mutex while it waits. It
// blocks the client's connection, so later produces on it keep their order.
func (r *Replica) awaitLeadership(ctx context.Context, opts *AppendOptions) {
	core := r.partition.Core()
	if r.closed || core.Role() != replication.Follower {
		return
	}
	now, epoch := r.env.Clock.Now(), core.LeaderEpoch()
	if !r.mayLeadSoon(now) {
		return
	}
	until := r.leadershipWait.noteProduce(now)
	if opts.waitUntil == 0 {
		opts.waitUntil = now.Add(maxLeadershipWait)
	}
	until = min(until, opts.waitUntil) // all partitions of one request share one wait
	for until > now && !r.closed && ctx.Err() == nil &&
		core.Role() == replication.Follower && core.LeaderEpoch() == epoch {
		if r.leadershipWait.updated == nil {
			r.leadershipWait.updated = make(chan struct{})
		}
		updated, timer := r.leadershipWait.updated, time.NewTimer(until.Sub(now))
		r.mu.Unlock()
		opts.Inline.Spill()
		select {
		case <-updated:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		r.mu.Lock()
		now = r.env.Clock.Now()
	}
	r.leadershipWait.last = now
}

// mayLeadSoon reports whether a produce should wait for this follower to become leader. The image may name it as the
// leader already, because the replicas apply an image one at a time.
func (r *Replica) mayLeadSoon(now ident.Instant) bool {
	self := r.env.Config.NodeID
	if p, ok := r.env.Image().Partition(r.id); ok && p.Leader == self {
		return true
	}
	s := &r.leadershipWait
	ledRecently := s.led && now.Sub(s.ledUntil) <= formerLeaderWindow
	return slices.Contains(r.partition.Core().Metadata().ISR, self) && !ledRecently
}
