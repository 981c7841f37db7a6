package replication

import (
	"math"

	"github.com/highwater-io/highwater/pkg/ident"
)

// A replica repairs corrupt records in 3 steps:
//
//  1. It assigns itself to the LOST directory (KIP-858). The controller removes it from the ISR and, if it leads, elects
//     another member. The last member stays. The replica keeps replicating, and serves only its intact records.
//  2. It copies the corrupt offsets, and only those, from any replica that has them, or from the bucket (CopySearch). This
//     waits for no election and no intact leader: a leader copies from a follower, and 2 corrupt replicas from each other.
//  3. It assigns itself to its own directory again. Only then may it rejoin the ISR.
//
// Invariant LastCopy: step 2 removes no intact record, so every record that is intact on any replica returns to all.
//
// In 2 cases, a follower discards records and replicates them as usual. It discards the corrupt offsets if nothing intact
// follows them, and its whole log if no copy fits, as when the replicas have compacted too differently. It does so only
// once it cannot be elected, and a live leader has those records intact.

// DirectoryAssignment is the AssignReplicasToDirs request that a replica needs.
type DirectoryAssignment uint8

// The directory assignments that a replica can request.
const (
	NoAssignment DirectoryAssignment = iota // the metadata is up to date
	AssignLost                              // records are corrupt, or not yet re-replicated
	AssignOnline                            // the replica is intact again or verified, in its own directory
)

// String returns the name of the assignment.
func (a DirectoryAssignment) String() string { return [...]string{"none", "lost", "online"}[a] }

// repair tracks a replica through those steps. It outlasts roles and leader epochs.
type repair struct {
	self      ident.NodeID
	partition *partitionState

	log        CorruptionChanged // the executor's last report
	discarding bool              // the executor is discarding records
	finished   bool              // Effects.Refilled was emitted for the last discard

	verification verification

	assignment DirectoryAssignment
	// requestedOnline is set from step 3 until the metadata no longer marks the replica as lost. Meanwhile, the replica
	// may already be back in the ISR without knowing it.
	requestedOnline bool
}

func (r *repair) setCorruption(report CorruptionChanged) {
	r.log = report
	if !report.Refilling {
		r.finished = false
	}
}

// updateAssignment performs steps 1 and 3. It runs after every event.
func (r *repair) updateAssignment(role Role, out *Effects) {
	assignment := NoAssignment
	if role != Failed && role != Gone && r.partition.assigned(r.self) {
		r.verification.update(r.partition, out)
		assignment = r.nextAssignment()
		if assignment == NoAssignment && r.intact() && r.verification.report(r.partition, r.self, out) {
			assignment = AssignOnline
		}
	}
	if assignment != r.assignment {
		r.assignment = assignment
		out.Directory = true
	}
}

func (r *repair) intact() bool { return !r.log.Corrupt && !r.log.Refilling }

func (r *repair) nextAssignment() DirectoryAssignment {
	intact := r.intact()
	if !r.partition.markedLost(r.self) {
		r.requestedOnline = false
		if intact {
			return NoAssignment
		}
		return AssignLost
	}
	// During a verification, the controller would take a repeated request for its result.
	if intact && r.verification.state != verifying {
		r.requestedOnline = true
	}
	// The request stands even if there is new corruption, because the controller may already have committed it. Once
	// the metadata shows that, the repair restarts at step 1.
	if r.requestedOnline {
		return AssignOnline
	}
	return NoAssignment
}

// withdrawn reports whether the controller knows of the corruption and cannot elect this replica cleanly.
func (r *repair) withdrawn() bool {
	return r.partition.markedLost(r.self) && !r.requestedOnline && !r.partition.inISR(r.self) && !r.partition.inELR(r.self)
}

func (r *repair) needsDiscard() bool { return r.log.Discardable && !r.discarding }

func (r *repair) beginDiscard(out *Effects) {
	r.discarding = true
	out.Discard = true
}

func (r *repair) discardDone() { r.discarding = false }

// maybeFinish ends the replication that follows a discard, once the log has reached its former end, or the leader has no
// more records.
func (r *repair) maybeFinish(logEnd ident.Offset, atLeaderEnd bool, out *Effects) {
	inProgress := r.log.Refilling && !r.log.Corrupt && !r.finished
	if inProgress && (logEnd >= r.log.RefillTo || atLeaderEnd) {
		r.finished = true
		out.Refilled = true
	}
}

// maybeDiscard requests a discard as soon as that is safe.
func (f *follower) maybeDiscard(out *Effects) {
	logBusy := f.state == appending || f.state == truncating
	if f.repair.needsDiscard() && !logBusy && f.mayDiscard() {
		f.repair.beginDiscard(out)
		f.setState(truncating, out)
	}
}

// mayDiscard reports whether the replica can do without the records from CorruptionChanged.DiscardFrom on.
//
// Invariant LastCopy: the replica must not be electable without them, and a live leader must have them intact.
func (f *follower) mayDiscard() bool {
	broker, registered := f.cluster.Broker(f.partition.Leader)
	leaderIntact := f.leaderCorruptBelow(f.leaderLog) <= f.repair.log.DiscardFrom
	return f.repair.withdrawn() && registered && !broker.Fenced && leaderIntact
}

// maybeFinishRepair calls maybeFinish only if the log has every record that the leader has committed.
func (f *follower) maybeFinishRepair(atLeaderEnd bool, out *Effects) {
	if end := f.log.EndOffset(); end >= f.leaderHighWatermark {
		f.repair.maybeFinish(end, atLeaderEnd, out)
	}
}

// leaderCorruptBelow returns the end of the leader's corrupt records. If the metadata marks the leader as lost and it
// has not reported where they are, they may be anywhere.
func (f *follower) leaderCorruptBelow(reported LeaderLog) ident.Offset {
	if !reported.ReportsCorruption && f.partition.markedLost(f.partition.Leader) {
		return math.MaxInt64
	}
	return reported.CorruptBelow
}

// mayHaveLastCopy reports whether a truncation would remove records below the end of the leader's corrupt ones.
//
// Invariant LastCopy: those may be the only intact copy, and the divergence may itself stem from the corruption. Keeping
// them costs no progress, because the follower could not fetch past the corrupt records afterwards.
func (f *follower) mayHaveLastCopy(t Truncation, ev *FetchResponse) bool {
	removesRecords := f.log.EndOffset() > max(t.To, f.log.StartOffset())
	return removesRecords && t.To < f.leaderCorruptBelow(ev.LeaderLog)
}

// postponeTruncation backs off instead of truncating, until the leader is repaired or replaced. The leader
// copies from this log too.
func (f *follower) postponeTruncation(now ident.Instant, t Truncation, out *Effects) {
	if !f.reportedCorruptLeader {
		f.reportedCorruptLeader = true
		out.Facts = append(out.Facts, f.fact(KeptForCorruptLeader, f.log.EndOffset(), t.To))
	}
	f.backOff(now, out)
}
