package replication

import (
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Role returns the current role.
func (r *Replica) Role() Role { return r.role }

// Metadata returns the latest committed state that this replica knows. The caller must not modify its slices.
func (r *Replica) Metadata() MetadataChanged { return r.partition.MetadataChanged }

// CurrentLeader returns the partition's leader, or ident.NoNode.
func (r *Replica) CurrentLeader() ident.NodeID { return r.partition.Leader }

// LeaderEpoch returns the leader epoch, or -1 before the first metadata.
func (r *Replica) LeaderEpoch() ident.Epoch { return r.partition.LeaderEpoch }

// PartitionEpoch returns the partition epoch, or -1 before the first metadata.
func (r *Replica) PartitionEpoch() int32 { return r.partition.PartitionEpoch }

// HighWatermark returns the exclusive end of the records that are known to be committed.
func (r *Replica) HighWatermark() ident.Offset { return r.log.highWatermark }

// FlushAlways reports whether the replica acknowledges only flushed records.
func (r *Replica) FlushAlways() bool { return r.log.flushAlways }

// CheckpointedStart returns the log start that a restart would find; see Config.CheckpointsLogStart.
func (r *Replica) CheckpointedStart() ident.Offset { return r.log.checkpointedStart }

// LatestOffset serves ListOffsets for the latest offset.
func (r *Replica) LatestOffset() (ident.Offset, Code) {
	if code := r.checkLeader(); code != None {
		return ident.UnknownOffset, code
	}
	return r.leader.latestOffset()
}

// EpochEnd serves OffsetForLeaderEpoch: it returns where the requested epoch ends in the leader's log.
func (r *Replica) EpochEnd(leaderEpoch, requested ident.Epoch) (EpochEnd, Code) {
	if code := r.checkLeaderEpoch(leaderEpoch); code != None {
		return NoEpochEnd, code
	}
	if code := r.checkLeader(); code != None {
		return NoEpochEnd, code
	}
	epoch, end, ok := r.log.EpochEndOffset(requested)
	if !ok || requested == ident.UnknownEpoch {
		return NoEpochEnd, None
	}
	return EpochEnd{Epoch: epoch, End: end}, None
}

// EpochStart returns the offset at which this leader's epoch starts, or -1 in other roles.
func (r *Replica) EpochStart() ident.Offset {
	if r.role != Leader {
		return ident.UnknownOffset
	}
	return r.leader.isr.epochStart
}

// MaximalISR returns the union of the committed ISR and the proposed one.
func (r *Replica) MaximalISR() []ident.NodeID {
	isr := slices.Clone(r.partition.ISR)
	if r.role != Leader {
		return isr
	}
	return r.leader.isr.proposer.appendJoining(isr)
}

// Pending reports whether an ISR proposal is pending.
func (r *Replica) Pending() bool { return r.role == Leader && r.leader.isr.proposer.pending != nil }

// PendingFor returns the age of the pending proposal, including its retries, or 0 if there is none. Until it is
// resolved, the leader proposes no other change.
func (r *Replica) PendingFor(now ident.Instant) time.Duration {
	if !r.Pending() {
		return 0
	}
	return now.Sub(r.leader.isr.proposer.pending.since)
}

// UnderMinISR reports whether this replica leads with fewer in-sync replicas than the effective min ISR.
func (r *Replica) UnderMinISR() bool { return r.role == Leader && r.partition.underMinISR() }

// UnderReplicated reports whether this replica leads and the ISR lacks an assigned replica. As in Kafka, the replicas
// that a reassignment is adding do not count.
func (r *Replica) UnderReplicated(adding []ident.NodeID) bool {
	return r.role == Leader && slices.ContainsFunc(r.partition.Replicas, func(id ident.NodeID) bool {
		return !r.partition.inISR(id) && !slices.Contains(adding, id)
	})
}

// FollowerState is a leader's view of one follower, for metrics and diagnostics.
type FollowerState struct {
	ID          ident.NodeID
	BrokerEpoch int64
	End         ident.Offset // -1 if it has not fetched in this leader epoch
	LagOffsets  int64
	LagTime     time.Duration // since it was caught up, or -1 if it never was in this leader epoch
	CaughtUp    bool
	InSync      bool
}

// Followers returns a leader's view of its followers. It is empty in other roles.
func (r *Replica) Followers(now ident.Instant) []FollowerState {
	if r.role != Leader {
		return []FollowerState{}
	}
	tracker := &r.leader.isr
	states := make([]FollowerState, len(tracker.followers))
	for i := range tracker.followers {
		p := &tracker.followers[i]
		lagOffsets, lagTime := p.lag(now, r.log.EndOffset())
		states[i] = FollowerState{
			ID: p.id, BrokerEpoch: p.brokerEpoch, End: p.logEnd, LagOffsets: lagOffsets, LagTime: lagTime,
			CaughtUp: tracker.caughtUp(now, p), InSync: r.partition.inISR(p.id),
		}
	}
	return states
}

// NextFetch returns the fetch that a follower should send now, if any. Effects.Fetcher announces a change.
func (r *Replica) NextFetch() (FetchPosition, bool) {
	if r.role != Follower {
		return FetchPosition{}, false
	}
	return r.follower.nextFetch()
}

// ReachedLeader reports whether this follower has reached its leader's high watermark in this leader epoch. From then on
// the high watermark may wait for it, even outside the ISR, so it must not be throttled (KIP-73). Effects.Fetcher
// announces a change.
func (r *Replica) ReachedLeader() bool { return r.role == Follower && r.follower.reachedLeader }

// LeaderLog returns what the leader reported in the last response that this follower used. While the executor applies
// Effects.AppendFetched, that is the response with the batches.
func (r *Replica) LeaderLog() LeaderLog {
	if r.role != Follower {
		return LeaderLog{}
	}
	return r.follower.leaderLog
}

// LagBehindLeader returns the number of committed records that this follower lacks, according to the last response of
// the current leader. It is 0 before the first response and in other roles.
func (r *Replica) LagBehindLeader() int64 {
	if r.role != Follower {
		return 0
	}
	return int64(max(r.follower.leaderHighWatermark-r.log.EndOffset(), 0))
}

// Corruption returns the executor's last report of corruption.
func (r *Replica) Corruption() CorruptionChanged { return r.repair.log }

// DirectoryAssignment returns the assignment that the broker should send to the controller. Effects.Directory announces a
// change.
func (r *Replica) DirectoryAssignment() DirectoryAssignment { return r.repair.assignment }

// Withdrawn reports whether the controller knows of this replica's corruption and can no longer elect it cleanly. Only
// then may the log drop corrupt records that were committed. A leader without them would give their offsets to new
// records, and its followers would truncate their intact copies.
func (r *Replica) Withdrawn() bool { return r.repair.withdrawn() }
