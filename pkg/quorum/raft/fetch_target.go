package raft

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// target is the destination of a fetch.
type target struct {
	id        ident.NodeID
	endpoints []Endpoint
	// fallback is false only for the leader at its known endpoints.
	fallback bool
}

// fetchTargets chooses where to fetch. That is normally the leader. While the leader is unknown, it rotates through the
// fallbacks. While the leader is known but fails, it alternates between the leader and the next fallback.
type fetchTargets struct {
	*localReplica
	// current is the target of the latest fetch.
	current target
	// skipLeader is set after a failed fetch from the leader.
	skipLeader bool
	// rotation counts the fetches from fallbacks.
	rotation int
	// detour has the endpoints at which the leader responded, if its advertised ones failed.
	detour []Endpoint
}

// peek returns the target of the next fetch, or false if this node knows no other.
func (t *fetchTargets) peek() (target, bool) {
	following := t.state.role == Follower
	leader := target{id: t.state.Leader}
	if following {
		leader.endpoints = t.endpoints(leader.id)
		if !t.skipLeader {
			return leader, true
		}
	}
	fallbacks := t.fallbacks(leader)
	if len(fallbacks) == 0 {
		return leader, following
	}
	return fallbacks[t.rotation%len(fallbacks)], true
}

// advance makes the next target current, and reports whether there is one.
func (t *fetchTargets) advance() bool {
	next, ok := t.peek()
	if !ok {
		return false
	}
	t.current = next
	if next.fallback {
		t.rotation++
	}
	return true
}

// fallbacks returns the voters at their endpoints in the log, and then those in Config.Bootstrap. They include the leader
// at any endpoints other than the failing ones: its advertised address may be unreachable from here, and the address in
// the log may be out of date (KAFKA-17030, KAFKA-19354, KAFKA-20514).
//
// A voter that follows a leader tries no other node. If the leader has failed, the election finds the next one.
func (t *fetchTargets) fallbacks(leader target) []target {
	var targets []target
	for _, known := range []VoterSet{t.voters.current(), t.cfg.Bootstrap} {
		for _, v := range known {
			same := func(o target) bool { return o.id == v.Key.ID && slices.Equal(o.endpoints, v.Endpoints) }
			if v.Key.ID == t.cfg.Self.ID || len(v.Endpoints) == 0 || slices.ContainsFunc(targets, same) {
				continue
			}
			if t.state.role == Follower && (same(leader) || t.isVoter() && v.Key.ID != leader.id) {
				continue
			}
			targets = append(targets, target{id: v.Key.ID, endpoints: v.Endpoints, fallback: true})
		}
	}
	return targets
}

// reachedLeader records that the leader responded at the current target.
func (t *fetchTargets) reachedLeader() {
	t.skipLeader = false
	if t.current.fallback {
		t.detour = t.current.endpoints
	}
}

// failed records that the fetch from the current target failed.
func (t *fetchTargets) failed() {
	t.skipLeader = t.state.follows(t.current.id, t.state.Epoch) && !t.current.fallback
}

func (t *fetchTargets) endpoints(id ident.NodeID) []Endpoint {
	if t.state.follows(id, t.state.Epoch) && len(t.detour) > 0 {
		return t.detour
	}
	return t.advertisedEndpoints(id)
}
