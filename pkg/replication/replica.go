package replication

import (
	"cmp"
	"slices"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Config configures a Replica. A zero duration selects the default.
type Config struct {
	Self ident.NodeID
	// LagTimeMax is replica.lag.time.max.ms: a follower that has not caught up for longer leaves the ISR. It defaults
	// to 30 s.
	LagTimeMax time.Duration
	// ProposalRetry is the delay before an AlterPartition with an unknown outcome is retried. It defaults to 50 ms.
	ProposalRetry time.Duration
	// FetchBackoff is replica.fetch.backoff.ms, a follower's delay after an error. It defaults to 1 s.
	FetchBackoff time.Duration
	// FlushAlways makes the replica acknowledge only flushed records. FlushPolicyChanged changes it.
	FlushAlways bool
	// HighWatermark is the checkpointed high watermark. New clamps it to the log (KAFKA-3978).
	HighWatermark ident.Offset
	// CheckpointsLogStart specifies that a new log start survives a restart only once LogStartCheckpointed reports it.
	CheckpointsLogStart bool
}

// Role is the state of a Replica.
type Role uint8

// The package comment describes the roles.
const (
	Idle Role = iota
	Leader
	Follower
	Failed
	Gone
)

// String returns the name of the role.
func (r Role) String() string { return [...]string{"Idle", "Leader", "Follower", "Failed", "Gone"}[r] }

// Replica is the state machine of one partition replica. It holds the state that outlasts a role, and routes each event
// to the current role. It is not safe for concurrent use.
type Replica struct {
	cfg     Config
	cluster Cluster

	log       replicaLog
	partition partitionState
	repair    repair
	appends   pendingAppends

	role     Role
	leader   *leader   // non-nil exactly while role is Leader
	follower *follower // non-nil exactly while role is Follower; replaced in each leader epoch
}

// New creates an Idle replica.
func New(cfg Config, log LogView, cluster Cluster) *Replica {
	cfg.LagTimeMax = cmp.Or(cfg.LagTimeMax, 30*time.Second)
	cfg.ProposalRetry = cmp.Or(cfg.ProposalRetry, 50*time.Millisecond)
	cfg.FetchBackoff = cmp.Or(cfg.FetchBackoff, time.Second)
	r := &Replica{cfg: cfg, cluster: cluster, log: newReplicaLog(cfg, log), partition: unknownPartition()}
	r.repair = repair{self: cfg.Self, partition: &r.partition}
	return r
}

// Step handles an event and then the timers that are due, and adds the resulting effects to out. now must not decrease.
//
// The event comes first so that, after a process pause, a waiting fetch counts before its follower's lag is checked.
func (r *Replica) Step(now ident.Instant, ev Event, out *Effects) {
	r.handle(now, ev, out)
	r.repair.updateAssignment(r.role, out)
	switch r.role {
	case Leader:
		r.leader.tick(now, out)
	case Follower:
		r.follower.tick(now, out)
	}
}

// NextDeadline returns when the next Tick is due, unless another event comes first.
func (r *Replica) NextDeadline() ident.Instant {
	switch r.role {
	case Leader:
		return r.leader.nextDeadline()
	case Follower:
		return r.follower.nextDeadline()
	}
	return ident.Never
}

// handle applies the events that concern every role, and passes the others on.
func (r *Replica) handle(now ident.Instant, event Event, out *Effects) {
	switch ev := event.(type) {
	case MetadataChanged:
		r.applyMetadata(now, ev, out)
	case DirFailed:
		r.stop(Failed, KafkaStorageError, out)
	case Removed:
		r.stop(Gone, NotLeaderOrFollower, out)

	// Every request gets a response, whatever the role.
	case Produce:
		r.produce(now, ev, out)
	case AppendDone:
		r.appendDone(now, ev, out)
	case AppendFailed:
		r.appendFailed(ev, out)
	case Fetch:
		r.fetch(now, ev, out)
	case DelayFetch:
		r.delayFetch(ev, out)
	case DeleteRecords:
		r.deleteRecords(now, ev, out)

	// The executor can report a change to the log after the role that requested it has ended.
	case TruncateDone:
		r.truncated(now, out)
	case DiscardDone:
		r.repair.discardDone()
		r.truncated(now, out)
	case CorruptionChanged:
		r.repair.setCorruption(ev)
	case VerifyDone:
		r.repair.verification.finish()
	case FlushPolicyChanged:
		r.setFlushPolicy(now, ev.Always, out)
	case LogStartCheckpointed:
		r.log.setCheckpointedStart(ev.Start)
		r.forward(now, event, out)
	case Uploaded:
		r.log.setUploaded(ev.End)
	case UploadsLost:
		r.log.uploadsLostBelow = ev.Below

	default:
		r.forward(now, event, out)
	}
}

// forward passes an event to the current role, which ignores those that are meant for another.
func (r *Replica) forward(now ident.Instant, event Event, out *Effects) {
	switch r.role {
	case Leader:
		r.leader.handle(now, event, out)
	case Follower:
		r.follower.handle(now, event, out)
	}
}

// applyMetadata adopts a committed state of the partition unless it is stale, and takes the role that it specifies.
func (r *Replica) applyMetadata(now ident.Instant, m MetadataChanged, out *Effects) {
	old := r.partition
	sameEpoch := m.LeaderEpoch == old.LeaderEpoch
	released := old.Held && !m.Held
	switch {
	case r.role == Gone || m.LeaderEpoch < old.LeaderEpoch:
		return
	case sameEpoch && m.PartitionEpoch <= old.PartitionEpoch && !released:
		// The state is known, or an AlterPartition response has overtaken it. Min ISR is a topic config, so it changes
		// without a new partition epoch.
		r.setMinISR(now, m.MinISR, out)
		return
	case m.PartitionEpoch < old.PartitionEpoch:
		return
	}
	r.partition = partitionState{m}

	leads := m.Leader == r.cfg.Self
	follows := !leads && m.Leader != ident.NoNode && r.partition.assigned(r.cfg.Self)
	switch {
	case r.role == Failed:
	case m.Held || !leads && !follows:
		r.resign(NotLeaderOrFollower, out)
	case leads && sameEpoch && r.role == Leader:
		reassigned := !slices.Equal(m.Replicas, old.Replicas)
		r.leader.partitionChanged(now, reassigned, out)
	case leads:
		r.becomeLeader(now, out)
	case sameEpoch && r.role == Follower:
		r.follower.partitionChanged(out)
	default:
		r.becomeFollower(out)
	}
}

// becomeLeader begins a leader epoch. A re-elected leader keeps its delayed produces and deletions.
func (r *Replica) becomeLeader(now ident.Instant, out *Effects) {
	if r.role != Leader {
		r.resign(NotLeaderOrFollower, out)
		r.role = Leader
		r.leader = &leader{cfg: &r.cfg, cluster: r.cluster, log: &r.log, partition: &r.partition}
	}
	r.leader.beginEpoch(now, out)
}

// becomeFollower starts to follow the leader of a new epoch.
//
// Invariant LogMatching: the log is not truncated here. The high watermark of a follower lags, so truncating to it
// would drop committed records (KIP-101). The leader reports any divergence in response to the first fetch.
func (r *Replica) becomeFollower(out *Effects) {
	r.resign(NotLeaderOrFollower, out)
	r.role = Follower
	r.follower = newFollower(&r.cfg, r.cluster, &r.log, &r.partition, &r.repair)
}

// resign makes the replica Idle. It fails the delayed produces and deletions with code, and wakes the delayed fetches.
func (r *Replica) resign(code Code, out *Effects) {
	switch r.role {
	case Leader:
		r.leader.resign(code, out)
	case Follower:
		r.follower.consumers.wakeAll(out)
	}
	r.role = Idle
	r.leader = nil
	r.follower = nil
	out.Fetcher = true
}

// stop enters the role Failed or Gone.
func (r *Replica) stop(role Role, code Code, out *Effects) {
	if r.role == Gone {
		return
	}
	r.resign(code, out)
	r.role = role
}

func (r *Replica) setMinISR(now ident.Instant, minISR int, out *Effects) {
	if r.partition.MinISR == minISR {
		return
	}
	r.partition.MinISR = minISR
	if r.role == Leader {
		r.leader.commitAndAcknowledge(now, out)
	}
}

// setFlushPolicy changes which records this replica acknowledges. It never lowers the high watermark: a leader that has
// committed unflushed records advances it again once the flush has passed it.
func (r *Replica) setFlushPolicy(now ident.Instant, always bool, out *Effects) {
	if r.log.flushAlways == always {
		return
	}
	r.log.flushAlways = always
	if r.role == Failed || r.role == Gone {
		return
	}
	if r.log.awaitsFlush() {
		out.Flush = true
	}
	r.forward(now, FlushDone{}, out)
}

func (r *Replica) truncated(now ident.Instant, out *Effects) {
	r.log.clampToLog(out)
	r.forward(now, TruncateDone{}, out)
}

// checkLeader returns the error for a request that only the leader serves, or None if this replica leads.
func (r *Replica) checkLeader() Code {
	switch r.role {
	case Leader:
		return None
	case Failed:
		return KafkaStorageError
	}
	return NotLeaderOrFollower
}

// checkLeaderEpoch returns the error for a request that carries another leader epoch than the current one, or None. A
// Failed replica rejects every epoch.
func (r *Replica) checkLeaderEpoch(epoch ident.Epoch) Code {
	switch {
	case r.role == Failed:
		return KafkaStorageError
	case epoch == ident.UnknownEpoch: // old clients send none
		return None
	case epoch < r.partition.LeaderEpoch:
		// Invariant AssignedOnly: removing a replica raises the leader epoch, so its late fetches end here.
		return FencedLeaderEpoch
	case epoch > r.partition.LeaderEpoch:
		return UnknownLeaderEpoch
	}
	return None
}
