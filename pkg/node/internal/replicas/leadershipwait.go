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
	first, last ident.Instant // when it was asked in vain: the first of a row, and the last one
	told        chan struct{} // closed when metadata changes the partition; nil when nobody waits
}

const (
	// successionWait is less than what a client waits by itself, and longer than metadata takes from node to node.
	successionWait = 100 * time.Millisecond
	// successionRow is how far apart produces in vain are of which only the first ones wait.
	successionRow = time.Second
	// ledLately is how long clients that write ask the former leader still: they hear of the next one with their next
	// produce. One that was idle for longer waits once.
	ledLately = 200 * time.Millisecond
)

// changed is told after metadata has changed the partition.
func (s *leadershipWait) changed(now ident.Instant, before, after replication.Role) {
	if before == replication.Leader && after != replication.Leader {
		s.led, s.ledUntil = true, now
	}
	if before != replication.Leader && after == replication.Leader {
		s.leadsSince = now
	}
	if before != after {
		s.last = 0 // who waited until now did not wait in vain
	}
	s.release()
}

// release lets everybody who waits look again.
func (s *leadershipWait) release() {
	if s.told != nil {
		close(s.told)
		s.told = nil
	}
}

// asked notes a produce at a follower and says until when it may wait.
func (s *leadershipWait) asked(now ident.Instant) ident.Instant {
	if s.last == 0 || now.Sub(s.last) > successionRow {
		s.first = now
	}
	s.last = now
	return s.first.Add(successionWait)
}

// awaitLeadership returns when the replica leads, or when it isn't likely to within a moment. It lets go of the mutex
// while it waits, and with it waits the connection that the produce came by: what comes after it is appended after it.
func (r *Replica) awaitLeadership(ctx context.Context, opts *AppendOptions) {
	core := r.partition.Core()
	if r.closed || core.Role() != replication.Follower {
		return
	}
	now, epoch := r.env.Clock.Now(), core.LeaderEpoch()
	if !r.mayLeadSoon(now) {
		return
	}
	until := r.leadershipWait.asked(now)
	if opts.waitUntil == 0 {
		opts.waitUntil = now.Add(successionWait)
	}
	until = min(until, opts.waitUntil) // however many partitions of one request are led elsewhere
	for until > now && !r.closed && core.Role() == replication.Follower && core.LeaderEpoch() == epoch && ctx.Err() == nil {
		if r.leadershipWait.told == nil {
			r.leadershipWait.told = make(chan struct{})
		}
		told, timer := r.leadershipWait.told, time.NewTimer(until.Sub(now))
		r.mu.Unlock()
		opts.Inline.Spill()
		select {
		case <-told:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
		r.mu.Lock()
		now = r.env.Clock.Now()
	}
	r.leadershipWait.last = now
}

// mayLeadSoon says whether a follower is asked as one that will lead. An image that has it lead already is ahead of the
// replicas, which take it over one by one.
func (r *Replica) mayLeadSoon(now ident.Instant) bool {
	self := r.env.Config.NodeID
	if p, ok := r.env.Image().Partition(r.id); ok && p.Leader == self {
		return true
	}
	s := &r.leadershipWait
	return slices.Contains(r.partition.Core().Metadata().ISR, self) && (!s.led || now.Sub(s.ledUntil) > ledLately)
}
