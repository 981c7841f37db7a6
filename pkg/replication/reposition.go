package replication

import "github.com/highwater-io/highwater/pkg/ident"

// Reposition makes the leader of a mirrored partition continue at another offset, even at the cost of committed records.
// Followers then truncate as after an unclean election.
type Reposition struct{ Truncation }

func (Reposition) event() {}

// reposition truncates the leader's log.
//
// Invariant LogMatching: followers detect divergence by leader epochs alone, so an offset must not get a second record
// in one epoch. A truncation below the log end is therefore ignored if the log has records of the current epoch.
func (l *leader) reposition(t Truncation, out *Effects) {
	if end := l.log.EndOffset(); t.To >= end || l.isr.epochStart == end {
		l.repositioning = true
		out.Truncate = &t
	}
}

// finishReposition restarts the leader epoch at the new log end.
func (l *leader) finishReposition(out *Effects) {
	if !l.repositioning {
		return
	}
	l.repositioning = false
	l.isr.forgetPositions()
	out.AssignEpoch = new(l.partition.LeaderEpoch)
}

// forgetPositions discards the offsets that refer to the log before a Reposition. The followers may now have diverged.
func (t *isrTracker) forgetPositions() {
	t.epochStart = t.log.EndOffset()
	t.startFloor = t.log.StartOffset()
	for i := range t.followers {
		t.followers[i].forgetPosition(t.epochStart)
	}
}

// Replicated reports whether this replica leads, its whole log is committed, and every electable follower has
// acknowledged the log end. After a Reposition, the high watermark alone does not imply that.
func (r *Replica) Replicated() bool {
	end := r.log.EndOffset()
	return r.role == Leader && r.log.highWatermark == end &&
		r.leader.isr.allElectable(func(p *progress) bool { return p.logEnd == end })
}

// StartReplicated reports whether this replica leads, and every electable follower has durably reached its log start.
func (r *Replica) StartReplicated() bool {
	start := r.log.StartOffset()
	return r.role == Leader && r.leader.isr.allElectable(func(p *progress) bool { return p.logStart >= start })
}

// LatestLogStart returns the highest log start that this replica knows among the electable replicas. Each replica
// applies retention to its own segments, so a follower can start after its leader.
func (r *Replica) LatestLogStart() ident.Offset {
	start := r.log.StartOffset()
	if r.role != Leader {
		return start
	}
	for _, p := range r.leader.isr.followers {
		if r.leader.isr.electable(p.id) {
			start = max(start, p.logStart)
		}
	}
	return start
}
