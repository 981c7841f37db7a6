package clientzone

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

const (
	// MinStay is how long a leader serves a connection before it redirects it.
	MinStay = 5 * time.Second
	// earlyWithin exceeds the time that clients wait for a follower that they cannot reach, plus a short stay.
	earlyWithin = 90 * time.Second
	// longStay follows the second early return, because the client may have stalled each time.
	longStay = 30 * time.Minute
	// settledAfter is the time after which a redirect counts as followed. Clients that follow one return to the leader
	// after 5 minutes or more, to be redirected again.
	settledAfter = 4 * time.Minute
)

// Redirects has the state of one connection to one broker. The zero value is that of a new connection.
type Redirects struct {
	// staying is set from the first request after a redirect to a follower, which arrived at stayStart.
	staying   bool
	stayStart ident.Instant
	// stay grows each time that the partition sampled is redirected to zone again before earlyUntil. Clients keep a follower
	// for each partition, so the redirect of another one does not mean that they have returned early.
	stay       time.Duration
	sampled    ident.TopicPartition
	zone       string
	earlyUntil ident.Instant

	toLeader bool
	// returnedUntil is the time until which the consumer may have ignored its last redirect to a leader.
	returnedUntil ident.Instant
}

// Permit lists the redirects that the response to a request may have.
type Permit struct {
	// ToFollower is false if a leader must serve the consumer itself.
	ToFollower bool
	// ToLeader is false if a follower that cannot serve the consumer must respond with NOT_LEADER_OR_FOLLOWER.
	ToLeader bool
}

// Outcome is what a response had for any of its partitions.
type Outcome struct {
	// ToFollower lists the partitions that a leader has redirected to Zone.
	ToFollower []ident.TopicPartition
	Zone       string
	ToLeader   bool
	// Rejected stands for NOT_LEADER_OR_FOLLOWER.
	Rejected bool
	// FollowerRead is set if a follower has served a partition, with or without records.
	FollowerRead bool
}

// Requested records the arrival of a Fetch request.
func (r *Redirects) Requested(now ident.Instant) Permit {
	if !r.staying { // Invariant LeaderServesFirst: a consumer cannot miss its stay by being absent.
		r.staying, r.stayStart = true, now
	}
	return Permit{ToFollower: now.Sub(r.stayStart) >= max(r.stay, MinStay), ToLeader: r.toLeader}
}

// Responded records a response.
func (r *Redirects) Responded(now ident.Instant, o Outcome) {
	if len(o.ToFollower) > 0 {
		r.staying = false
		r.setStay(now, o)
	}
	// Invariant FollowerAlternates. A consumer that reads from a follower gets the redirect first, because it backs off
	// after the error.
	switch {
	case o.ToLeader:
		r.toLeader, r.returnedUntil = false, now.Add(settledAfter)
	case o.Rejected, o.FollowerRead && now >= r.returnedUntil:
		r.toLeader = true
	}
}

// setStay decides how long the leader serves the consumer after the redirects of a response.
func (r *Redirects) setStay(now ident.Instant, o Outcome) {
	switch {
	case now >= r.earlyUntil, o.Zone != r.zone:
		r.stay, r.sampled, r.zone = MinStay, o.ToFollower[0], o.Zone
	case !slices.Contains(o.ToFollower, r.sampled):
		return
	case r.stay == MinStay:
		r.stay = 2 * MinStay
	default:
		r.stay = longStay
	}
	r.earlyUntil = now.Add(earlyWithin)
}
