package replication

import "github.com/highwater-io/highwater/pkg/ident"

// Reposition makes the leader of a mirrored partition continue at another offset, at the cost of committed records. Followers
// then truncate as after an unclean election.
//
// Followers detect divergence by leader epochs alone, so an offset must not get a second record in one epoch. A truncation
// below the log end is therefore ignored if the log has records of the current epoch.
type Reposition struct{ Truncation }

func (Reposition) event() {}

func (r *Replica) reposition(t Truncation, out *Effects) {
	if end := r.log.EndOffset(); r.role == Leader && (t.To >= end || r.leader.epochStart == end) {
		r.leader.repositioning = true
		out.Truncate = &t
	}
}

// repositioned forgets the followers' positions, which may now lie on another branch of the history.
func (r *Replica) repositioned(out *Effects) {
	epoch, end := r.meta.LeaderEpoch, r.log.EndOffset()
	out.AssignEpoch = &epoch
	r.leader.repositioning, r.leader.epochStart, r.leader.startFloor = false, end, r.log.StartOffset()
	for i := range r.leader.followers {
		f := &r.leader.followers[i]
		f.end, f.logStart, f.lastFetchLeaderEnd = ident.UnknownOffset, ident.UnknownOffset, end
	}
}

// Replicated reports whether a leader's log is committed, and every follower that can be elected has confirmed its end.
// After a Reposition, the high watermark alone does not imply that.
func (r *Replica) Replicated() bool {
	end := r.log.EndOffset()
	for i := range r.leader.followers {
		if f := &r.leader.followers[i]; f.end != end && r.electable(f.id) {
			return false
		}
	}
	return r.role == Leader && r.hw == end
}

// StartReplicated reports whether every follower that can be elected has durably reached a leader's log start.
func (r *Replica) StartReplicated() bool {
	for i := range r.leader.followers {
		if f := &r.leader.followers[i]; f.logStart < r.log.StartOffset() && r.electable(f.id) {
			return false
		}
	}
	return r.role == Leader
}

// LatestLogStart returns the highest log start that a leader knows among the replicas that can be elected. Each replica
// applies retention to its own segments, so a follower can start after its leader.
func (r *Replica) LatestLogStart() ident.Offset {
	start := r.log.StartOffset()
	for i := range r.leader.followers {
		if f := &r.leader.followers[i]; r.electable(f.id) {
			start = max(start, f.logStart)
		}
	}
	return start
}
