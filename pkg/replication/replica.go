package replication

import (
	"math"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// LogView is what a core reads of the replica's log. It shows the state as of the last completion event.
type LogView interface {
	StartOffset() ident.Offset
	// EndOffset is the offset of the next record, exclusive end of what is appended.
	EndOffset() ident.Offset
	// FlushedOffset is the exclusive end of what survives a machine crash.
	FlushedOffset() ident.Offset
	// LatestEpoch is the last entry of the epoch table, ident.UnknownEpoch when it is empty.
	LatestEpoch() ident.Epoch
	// EpochEndOffset is the divergence look-up of KIP-101 and KIP-279: the largest known epoch not above e, and
	// where it ends.
	EpochEndOffset(e ident.Epoch) (ident.Epoch, ident.Offset, bool)
}

// StableLogView is a LogView of a log that can hold transactions. With any other LogView, all committed records are stable.
type StableLogView interface {
	LogView
	// LastStableOffset is the first offset of the oldest transaction that has no marker below the high watermark, or else the
	// high watermark. It changes only with the high watermark, the log start and truncation.
	LastStableOffset(highWatermark ident.Offset) ident.Offset
}

// Cluster is what a core asks of the committed metadata about nodes.
type Cluster interface {
	Broker(id ident.NodeID) (Broker, bool)
}

// Broker is a registered node.
type Broker struct {
	Epoch        int64
	Fenced       bool
	ShuttingDown bool
	Rack         string // "": unknown
}

// Config of a Replica. Zero durations mean the defaults.
type Config struct {
	Self ident.NodeID
	// LagTimeMax is replica.lag.time.max.ms: a follower that was not caught up for longer leaves the ISR. 30 s.
	LagTimeMax time.Duration
	// ProposalRetry is the wait before an AlterPartition with an unclear answer is sent again. 50 ms.
	ProposalRetry time.Duration
	// FetchBackoff is replica.fetch.backoff.ms, the pause after an error; shorter at first when it is the leader that has
	// not heard yet. 1 s.
	FetchBackoff time.Duration
	// FlushAlways counts only flushed records for acks, high watermark and fetch positions; see FlushPolicyChanged.
	FlushAlways bool
	// HighWatermark is the checkpointed one; it is clamped into the log (KAFKA-3978).
	HighWatermark ident.Offset
	// Mutant breaks one rule on purpose, for the tests of the tests.
	Mutant Mutant
	// CheckpointsLogStart specifies that a new log start survives a restart only once LogStartCheckpointed reports it.
	CheckpointsLogStart bool
}

// Role is what a replica is at the moment.
type Role uint8

// Roles. Idle: no metadata yet, nobody leads, or this node is not assigned. Failed: the log dir is lost.
const (
	Idle Role = iota
	Leader
	Follower
	Failed
	Gone
)

// String names the role.
func (r Role) String() string { return [...]string{"Idle", "Leader", "Follower", "Failed", "Gone"}[r] }

// longAgo is the time of what never happened: further back than any lag time.
const longAgo = ident.Instant(math.MinInt64 / 2)

// Replica is the core of one partition replica. It is not safe for concurrent use.
type Replica struct {
	cfg     Config
	log     LogView
	tiers   TieredLogView // log, or nil
	cluster Cluster

	role Role
	meta MetadataChanged // what metadata and accepted proposals say; LeaderEpoch -1 before the first
	hw   ident.Offset
	// checkpointedStart is the log start that a restart would find.
	checkpointedStart ident.Offset
	// uploaded never exceeds the log end, and falls with it.
	uploaded         ident.Offset
	uploadsLostBelow ident.Offset

	leader    leaderState
	fetcher   fetcherState
	produces  produceQueue
	deletions []waitingDeletion
	damage    damageState
	parked    []parkedFetch
}

// leaderState exists while role is Leader.
type leaderState struct {
	epochStart   ident.Offset
	followers    []follower // assigned or in the ISR, without self, in the order of the assignment
	pending      *pending
	nextCheck    ident.Instant // of the ISR for laggards
	checkLate    bool          // the last such check followed a stall
	refusedUntil ident.Instant // no new expansion before, after the controller refused one
	// startFloor is at least every log start that this or an earlier leader has acknowledged. A follower joins the ISR only
	// when its durable log start has reached it, so no clean election lowers an acknowledged log start.
	startFloor ident.Offset
	// repositioning is set while the truncation of a Reposition is with the executor.
	repositioning bool
}

// New makes a replica that knows no metadata yet.
func New(cfg Config, log LogView, cluster Cluster) *Replica {
	cfg.LagTimeMax = orDefault(cfg.LagTimeMax, 30*time.Second)
	cfg.ProposalRetry = orDefault(cfg.ProposalRetry, 50*time.Millisecond)
	cfg.FetchBackoff = orDefault(cfg.FetchBackoff, time.Second)
	r := &Replica{
		cfg: cfg, log: log, cluster: cluster,
		meta: MetadataChanged{Leader: ident.NoNode, LeaderEpoch: ident.UnknownEpoch, PartitionEpoch: -1},

		checkpointedStart: log.StartOffset(),
	}
	r.tiers, _ = log.(TieredLogView)
	r.hw = clamp(cfg.HighWatermark, r.localStart(), log.EndOffset())
	if cfg.Mutant != NoMutant {
		mutated{r}.install()
	}
	return r
}

func orDefault(d, standard time.Duration) time.Duration {
	if d == 0 {
		return standard
	}
	return d
}

func clamp(o, low, high ident.Offset) ident.Offset { return max(low, min(o, high)) }

// Step handles one event at now, which never goes back, and then whatever is due by the time. It only adds to out.
func (r *Replica) Step(now ident.Instant, ev Event, out *Effects) {
	if r.cfg.Mutant != NoMutant {
		mutated{r}.step(now, ev, out)
		return
	}
	r.handle(now, ev, out)
	r.timers(now, out)
	r.repair(out)
}

func (r *Replica) handle(now ident.Instant, ev Event, out *Effects) {
	switch ev := ev.(type) {
	case Tick:
	case MetadataChanged:
		r.metadataChanged(now, ev, out)
	case BrokersChanged:
		r.brokersChanged(now, out)
	case Produce:
		r.produce(now, ev, out)
	case AppendDone:
		r.appendDone(now, ev, out)
	case AppendFailed:
		r.appendFailed(ev, out)
	case DeleteRecords:
		r.deleteRecords(now, ev, out)
	case Reposition:
		r.reposition(ev.Truncation, out)
	case LogStartRaised:
		r.logStartRaised(now, out)
	case LogStartCheckpointed:
		r.logStartCheckpointed(now, ev, out)
	case UploadsLost:
		r.uploadsLostBelow = ev.Below
	case Uploaded:
		r.uploaded = min(ev.End, r.log.EndOffset())
	case FlushDone:
		r.flushDone(now, out)
	case FlushPolicyChanged:
		r.flushPolicyChanged(now, ev.Always, out)
	case Fetch:
		r.serveFetch(now, ev, out)
	case ParkFetch:
		r.parkFetch(ev, out)
	case UnparkFetch:
		r.unparkFetch(now, ev.Token)
	case AlterPartitionDone:
		r.alterPartitionDone(now, ev, out)
	case FetchResponse:
		if r.awaits(&ev) {
			r.fetchResponse(now, ev, out)
		}
	case FetchedAppended:
		r.fetchedAppended(now, out)
	case FetchedRefused:
		r.fetchedRefused(now, ev, out)
	case TruncateDone:
		r.truncateDone(now, out)
	case TruncateRefused:
		r.truncateRefused(now, out)
	case DamageChanged:
		r.damageChanged(ev)
	case QuarantineDone:
		r.quarantineDone(now, out)
	case DirFailed:
		r.stop(now, Failed, KafkaStorageError, out)
	case Removed:
		r.stop(now, Gone, NotLeaderOrFollower, out)
	}
}

// timers does what is due. It runs after the event: after a pause of the whole process the fetches that waited in
// the sockets are heard before anybody is called a laggard.
func (r *Replica) timers(now ident.Instant, out *Effects) {
	r.produces.expire(now, r.log.StartOffset(), out)
	r.completeDeletions(now, out)
	r.retryProposal(now, out)
	r.maybeRecovered(now, out)
	r.checkLaggards(now, out)
	r.expandStanding(now, out)
	r.fetcherTimer(now, out)
}

// NextDeadline is when a Tick is wanted at the latest if no other event comes.
func (r *Replica) NextDeadline() ident.Instant {
	next := min(r.produces.next(), r.nextDeletion(), r.fetcher.retryAt())
	if r.role == Leader {
		if p := r.leader.pending; p != nil {
			next = min(next, p.retryAt)
		}
		if len(r.leader.followers) > 0 {
			next = min(next, r.leader.nextCheck)
		}
		next = min(next, r.nextExpansion())
		if r.meta.Recovering && r.leader.pending == nil {
			next = min(next, r.leader.refusedUntil)
		}
	}
	return next
}

// stop ends all service with one code.
func (r *Replica) stop(now ident.Instant, role Role, code Code, out *Effects) {
	if r.role == Gone {
		return
	}
	r.role = role
	r.produces.failAll(code, r.log.StartOffset(), out)
	r.failDeletions(code, out)
	r.wakeAll(now, out)
	r.leader = leaderState{}
	r.fetcher = fetcherState{}
	out.Fetcher = true
}
