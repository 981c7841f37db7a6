package log

import "github.com/highwater-io/highwater/pkg/ident"

// Log compaction, Kafka's cleanup.policy=compact, keeps the last record of each key. Offsets never change, so it leaves
// gaps. A run first maps each key of the dirty section to its last offset. It then rewrites the log from its first
// segment, one group of segments at a time, without the records whose key occurs again later.
//
// The owner drives a run and holds its lock only for the calls on the Log:
//
//	c := l.BeginClean(...)
//	for c.Step() reports more { l.CommitClean(c) }
//	l.EndClean(c, err)
//
// Each commit replaces one group, so a run needs room for what remains of one segment and keeps its progress if it ends early. Readers
// keep the old segments until they release them.
//
//	cleanstate.go         what can be compacted, and when that is due
//	compactor.go          the part of a run that holds the lock
//	cleanrun.go           the steps
//	cleanfilter.go        which records stay
//	cleantransactions.go  which transactions are aborted, and which markers stay
//	cleanfile.go          writing a group
//	cleanroom.go          how much a run may write
//	swap.go               replacing segments; recoverswap.go completes that after a crash
//	tombstones.go         the tombstones that a follower may have missed
//	cleansplice.go        when a range of another replica fits into this log

// CleanOffset is the offset below which the log is compacted: the first dirty one, for cleaner-offset-checkpoint.
func (l *Log) CleanOffset() ident.Offset { return l.compactor.clean }

// CleanState reports how dirty the log is below upTo, the high watermark. It belongs to the owner. nowMs is in ms since
// 1970.
func (l *Log) CleanState(nowMs int64, upTo ident.Offset) (CleanState, error) {
	return l.compactor.state(nowMs, upTo, func(s *segment) (bool, error) { return l.roller.pastMaxLag(s, nowMs, upTo) })
}

// CompactionAwaitsFlush reports whether only a flush of the latest markers would let compaction pass more sealed
// records. It belongs to the owner.
func (l *Log) CompactionAwaitsFlush() bool {
	p := l.producers
	return l.Compacted() && l.indexHolding(p.FlushedStable()) < l.indexHolding(p.StableAtEnd(l.active().next))
}

// BeginClean prepares a compaction of what lies below upTo, the high watermark, and below the last stable offset. It
// returns nil if nothing is dirty, whatever the ratio, or if a run is in progress. nowMs is in ms since 1970.
func (l *Log) BeginClean(nowMs int64, upTo ident.Offset, options CleanOptions) (*Clean, error) {
	if l.err == nil && l.Compacted() {
		if err := l.gaps.markContiguous(); err != nil {
			return nil, err
		}
	}
	return l.compactor.begin(nowMs, upTo, options, l.abortFinder.between)
}

// CommitClean swaps in the groups that Step has written. It discards a group that retention has shortened in the
// meantime, and the next step rewrites the remainder. An error poisons the log.
func (l *Log) CommitClean(c *Clean) error { return l.compactor.commit(c, l.installGroup) }

// installGroup replaces a group's sources, after the other parts of the log have prepared for the loss of their
// records.
func (l *Log) installGroup(c *Clean, g *cleanedGroup) error {
	if err := l.gaps.record(); err != nil {
		return err
	}
	if err := l.compactor.beforeSwap(c, g); err != nil {
		return err
	}
	end := g.last().next
	// A transaction that is open in an earlier snapshot would continue with batches that are no longer transactional,
	// which Kafka rejects, and its marker may go.
	if g.settled {
		if err := l.flusher.secureSnapshot(end); err != nil {
			return err
		}
		if err := l.producers.RemoveSnapshotsBelow(end); err != nil {
			return err
		}
	}
	if err := l.seals.complete(end); err != nil {
		return err
	}
	if err := l.compactor.swap(g); err != nil {
		return err
	}
	if err := l.producers.RemoveStraySnapshots(l.isBase); err != nil {
		return err
	}
	return l.maintainer.settle()
}

// EndClean ends a run with the error of its last step, and commits what is staged if there is none. done reports that
// the run reached Stats.To; otherwise the log keeps the groups that were committed earlier. An error is the step's own,
// which leaves the log usable, or else has poisoned it.
func (l *Log) EndClean(c *Clean, runErr error) (done bool, err error) {
	l.compactor.end(c)
	if runErr != nil {
		broken, err := l.compactor.failed(c, runErr)
		if broken != nil {
			err = l.abortFinder.repair(broken)
		}
		return false, err
	}
	if err := l.CommitClean(c); err != nil {
		return false, err
	}
	return l.compactor.completed(c), nil
}

// TombstonesRemovedBelow returns the offset below which the log may lack expired tombstones. A leader reports it to its
// followers together with the records. It belongs to the owner.
func (l *Log) TombstonesRemovedBelow() ident.Offset { return l.compactor.tombstones.removedBelow }

// MissesTombstones reports whether the log may hold values whose tombstones it can no longer fetch from a leader with
// that TombstonesRemovedBelow. The follower must then empty its log and copy the leader's. It belongs to the owner.
func (l *Log) MissesTombstones(leaderRemoved ident.Offset) bool {
	return l.compactor.missesTombstones(leaderRemoved)
}

// CompactionBasis returns the history that the log's compaction has relied on. It belongs to the owner.
func (l *Log) CompactionBasis() CompactionBasis { return l.compactor.basis() }

// FollowCompaction must precede each AppendAsFollower, with the leader's TombstonesRemovedBelow and CompactionBasis at
// the time of the read. It uses the disk only while the follower copies compacted records, and they have changed.
func (l *Log) FollowCompaction(leaderRemoved ident.Offset, leaderBasis CompactionBasis) error {
	return l.compactor.follow(leaderRemoved, leaderBasis)
}

// CompactionState describes the log for a replica that copies from it. It belongs to the owner.
func (l *Log) CompactionState() CompactionState { return l.compactor.describe() }
