package raft

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// progress is what the leader knows about another replica. All of it comes from that replica's fetches in this epoch.
type progress struct {
	ReplicaState
	// lastContact is the time of the last Fetch or FetchSnapshot, even from a log that has diverged. It starts at the
	// time when the leader first tracks the replica, which gives a new leader a full CheckQuorumTimeout.
	lastContact ident.Instant
	// leaderEndAtLastFetch is the leader's log end offset at LastFetch.
	leaderEndAtLastFetch ident.Offset
}

// recordFetch records a fetch from a log that is a prefix of the leader's. The replica has flushed everything below offset.
func (p *progress) recordFetch(offset, leaderEnd ident.Offset, now ident.Instant) {
	switch {
	case offset >= leaderEnd:
		p.CaughtUp = true
		p.LastCaughtUp = now
	case p.Fetched && offset >= p.leaderEndAtLastFetch:
		// Under constant writes, a replica never reaches the log end offset. It has caught up as of its previous fetch.
		p.CaughtUp = true
		p.LastCaughtUp = max(p.LastCaughtUp, p.LastFetch)
	}
	p.LogEndOffset = offset
	p.Fetched = true
	p.LastFetch = now
	p.leaderEndAtLastFetch = leaderEnd
}

// maxTrackedReplicas limits the leader's memory. It still serves further observers, but does not track them.
const maxTrackedReplicas = 4096

// progressTracker has the progress of every other voter, and of the observers that have a log.
type progressTracker struct {
	observerTimeout time.Duration
	// replicas is sorted by key. A pointer into it is valid until a replica is added.
	replicas []progress
}

func (t *progressTracker) search(k ReplicaKey) (int, bool) {
	return slices.BinarySearchFunc(t.replicas, k, func(p progress, k ReplicaKey) int { return p.Key.Compare(k) })
}

// find returns nil if the replica is not tracked.
func (t *progressTracker) find(k ReplicaKey) *progress {
	if i, ok := t.search(k); ok {
		return &t.replicas[i]
	}
	return nil
}

// add tracks a replica, unless it is already tracked.
func (t *progressTracker) add(k ReplicaKey, now ident.Instant) *progress {
	i, ok := t.search(k)
	if !ok {
		state := ReplicaState{Key: k, LogEndOffset: ident.UnknownOffset}
		t.replicas = slices.Insert(t.replicas, i, progress{ReplicaState: state, lastContact: now})
	}
	return &t.replicas[i]
}

// recordContact records a request from a replica. It returns nil if the sender has no log, or the tracker is full.
func (t *progressTracker) recordContact(k ReplicaKey, now ident.Instant, voters VoterSet) *progress {
	if k.ID < 0 {
		return nil
	}
	p := t.find(k)
	if p == nil {
		t.replicas = slices.DeleteFunc(t.replicas, func(p progress) bool { return t.expired(&p, now) && !voters.Has(p.Key) })
		if len(t.replicas) >= maxTrackedReplicas {
			return nil
		}
		p = t.add(k, now)
	}
	p.lastContact = now
	return p
}

func (t *progressTracker) expired(p *progress, now ident.Instant) bool {
	return now >= p.lastContact.Add(t.observerTimeout)
}

// observers returns the replicas that are not voters and have fetched within the observer timeout.
func (t *progressTracker) observers(now ident.Instant, voters VoterSet) []ReplicaState {
	var states []ReplicaState
	for i := range t.replicas {
		if p := &t.replicas[i]; !voters.Has(p.Key) && !t.expired(p, now) {
			states = append(states, p.ReplicaState)
		}
	}
	return states
}
