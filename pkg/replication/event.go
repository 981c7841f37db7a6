package replication

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Token identifies a request. The executor chooses it, and it must be unique among a replica's outstanding requests.
type Token uint64

// Event is an input to Replica.Step. Every event is a plain value.
type Event interface{ event() }

// Tick only advances the time, which every other event does too.
type Tick struct{}

// MetadataChanged is the state of the partition in a committed metadata record. A repeated or earlier state of the same
// leader epoch changes only MinISR. A state of an earlier leader epoch is ignored.
//
// The replica keeps the slices, so the caller must not modify them afterwards.
type MetadataChanged struct {
	Leader         ident.NodeID // ident.NoNode if there is none
	LeaderEpoch    ident.Epoch
	PartitionEpoch int32
	Replicas       []ident.NodeID // the assignment; during a reassignment, both the old and the new replicas
	ISR            []ident.NodeID
	ELR            []ident.NodeID // eligible leader replicas, which left an ISR that was below min ISR (KIP-966)
	Recovering     bool           // the leader was elected uncleanly, and has not yet reported its recovery (KIP-704)
	Lost           []ident.NodeID // replicas that reported corrupt records, and so are in the LOST directory (KIP-858)
	MinISR         int            // min.insync.replicas, at most len(Replicas)
	// Verify is set if a reassignment waits for this replica to verify its log, before it removes other replicas.
	Verify bool
	// Held keeps the leader Idle until the same state arrives without it. Meanwhile, the executor may replace the log,
	// and then reports TruncateDone.
	Held bool
}

// BrokersChanged reports a change in Cluster. It can change which followers may join the ISR, and so which of them the
// high watermark waits for.
type BrokersChanged struct{}

// Produce requests an append. An admitted produce appears in Effects.Append, and any other is completed immediately.
type Produce struct {
	Token   Token
	Acks    int16         // 0, 1, or -1 for all
	Timeout time.Duration // limits the wait for replication
}

// AppendDone reports that the records of an admitted produce are in the log at [Base, End). An idempotent producer's
// duplicate is reported with its original offsets.
type AppendDone struct {
	Token     Token
	Base, End ident.Offset
}

// AppendFailed reports that no record of an admitted produce was appended. The produce is completed with Code.
type AppendFailed struct {
	Token Token
	Code  Code
}

// DeleteRecords requests that a leader delete the records below Before, or below the high watermark if Before is -1. The
// response appears in Effects.Deleted once every live or electable replica has durably deleted them, or after Timeout.
type DeleteRecords struct {
	Token   Token
	Before  ident.Offset
	Timeout time.Duration
}

// LogStartRaised reports that Effects.RaiseLogStart or retention has moved the log start.
type LogStartRaised struct{}

// LogStartCheckpointed reports the log start that a restart would find; see Config.CheckpointsLogStart.
type LogStartCheckpointed struct{ Start ident.Offset }

// FlushDone reports that LogView.FlushedOffset has moved.
type FlushDone struct{}

// FlushPolicyChanged changes Config.FlushAlways. Records that were already acknowledged or committed remain so.
type FlushPolicyChanged struct{ Always bool }

// Fetch is a read by a follower or a consumer. Its result appears immediately in Effects.ReadResults. To wait for more
// records, the executor sends DelayFetch next.
type Fetch struct {
	Token            Token
	Replica          ident.NodeID // the follower, or negative for a consumer
	BrokerEpoch      int64        // the follower's, or -1 if unknown
	LeaderEpoch      ident.Epoch  // -1 skips the check
	Offset           ident.Offset // a follower acknowledges all records below it
	LastFetchedEpoch ident.Epoch  // the epoch of the record before Offset; -1 skips the divergence check
	LogStart         ident.Offset // the follower's
	// Again is set when the executor evaluates a delayed fetch again. Such a fetch does not count as progress.
	Again bool
	// Relayed is set if the follower's records travel through the bucket, in rounds that are independent of its fetches.
	Relayed bool
	// Rack is a consumer's client.rack (KIP-392), or the zone of its address. A consumer without one reads only from the leader.
	Rack string
	// LogStartPending is FetchPosition.LogStartPending.
	LogStartPending ident.Offset
	// CompactionBasis is FetchPosition.CompactionBasis.
	CompactionBasis EpochEnd
	// ReadCommitted limits a consumer to the last stable offset.
	ReadCommitted bool
	// Sent ends the records that a pipelined follower has been sent. The read continues there, but only Offset
	// acknowledges records.
	Sent EpochEnd
}

func (f Fetch) fromFollower() bool { return f.Replica >= 0 }

// DelayFetch delays a fetch until its result changes. Its token then appears once in Effects.Wake, immediately if the
// result has already changed. The executor enforces the timeout.
type DelayFetch struct {
	Fetch Fetch
	// Seen is ReadResult.Below of the fetch's last result.
	Seen ident.Offset
	// Reader is set if the fetch belongs to a fetch session. It then stays delayed over many requests, each of which
	// repeats it implicitly.
	Reader Reader
}

// Reader is the client of a fetch session.
type Reader interface {
	// LastRequest returns when the session's last request arrived.
	LastRequest() ident.Instant
}

// CancelFetch cancels a delayed fetch without waking it.
type CancelFetch struct{ Token Token }

// AlterPartitionDone is the result of one attempt to send the Proposal with LeaderEpoch and PartitionEpoch. If Code is
// None, the Now fields hold the controller's state afterwards.
type AlterPartitionDone struct {
	LeaderEpoch    ident.Epoch
	PartitionEpoch int32
	Code           Code

	NowLeader         ident.NodeID
	NowLeaderEpoch    ident.Epoch
	NowPartitionEpoch int32
	NowISR            []ident.NodeID
	NowRecovering     bool
}

// FetchResponse is the leader's response to the fetch from Replica.NextFetch.
type FetchResponse struct {
	// These repeat the request. The follower ignores the response unless they still match its position.
	LeaderEpoch      ident.Epoch
	Offset           ident.Offset
	LastFetchedEpoch ident.Epoch

	Code           Code
	HighWatermark  ident.Offset
	LeaderLogStart ident.Offset
	// Diverging is NoEpochEnd unless the follower's log has diverged. It is then the leader's largest epoch up to
	// LastFetchedEpoch, and its end. With OffsetOutOfRange, it is the leader's last epoch and log end.
	Diverging EpochEnd
	Batches   []Batch

	LeaderLog LeaderLog
	// MissesTombstones is set if, by LeaderLog.TombstonesRemovedBelow, this log may hold values whose tombstones it can
	// no longer fetch.
	MissesTombstones bool
	// CompactedBelow ends the records that this log's compaction has relied on.
	CompactedBelow ident.Offset
	// SeedOffset is where to continue after OffsetMovedToTieredStorage, or 0.
	SeedOffset ident.Offset
}

// LeaderLog is what a leader reports about its log to a follower, in addition to Kafka's fields. The zero value reports
// nothing.
type LeaderLog struct {
	// CorruptBelow is the end of the last corrupt range. ReportsCorruption is set with it, and also while it is 0 and the
	// leader's replica is still marked as lost.
	CorruptBelow      ident.Offset
	ReportsCorruption bool
	// TombstonesRemovedBelow is the offset below which the log may lack expired tombstones.
	TombstonesRemovedBelow ident.Offset
	Hold                   TombstoneHold
	// CompactionBasis ends the history that compaction of the fetched records has relied on. End is 0 if there is none.
	CompactionBasis EpochEnd
	// Uploaded is the leader's Replica.Uploaded, or 0 if it knows of no upload.
	Uploaded ident.Offset
	// UploadsLostBelow is the leader's Replica.UploadsLostBelow.
	UploadsLostBelow ident.Offset
}

// Batch describes a record batch with the offsets [Base, End).
type Batch struct {
	Base, End ident.Offset
	Epoch     ident.Epoch
}

// EpochEnd is a leader epoch and its exclusive end offset.
type EpochEnd struct {
	Epoch ident.Epoch
	End   ident.Offset
}

// NoEpochEnd is the absent EpochEnd.
var NoEpochEnd = EpochEnd{Epoch: ident.UnknownEpoch, End: ident.UnknownOffset}

// FetchedAppended reports that the batches of Effects.AppendFetched are in the log.
type FetchedAppended struct{}

// FetchedRejected reports that the log rejected the fetched batches, for example as corrupt or not contiguous, and is
// unchanged.
type FetchedRejected struct {
	// DiskFull is set if there was no room for them. The rest of the response still applies, so that the replica can
	// delete and evict what its leader has.
	DiskFull bool
}

// TruncateDone reports that Effects.Truncate was applied.
type TruncateDone struct{}

// TruncateRejected reports that Effects.Truncate was not applied, because the log is corrupt at or just below its offset
// and the replica is not Withdrawn. A CorruptionChanged precedes it.
type TruncateRejected struct{}

// CorruptionChanged reports the state of the log's corruption and repair.
type CorruptionChanged struct {
	// Corrupt is set while the log has corrupt records.
	Corrupt bool
	// Refilling is set from a discard until Effects.Refilled. RefillTo is the log end before the discard.
	Refilling bool
	RefillTo  ident.Offset
	// Discardable is set if a follower should replicate its log again from DiscardFrom on, instead of repairing it by range.
	Discardable bool
	DiscardFrom ident.Offset
}

// DiscardDone reports that Effects.Discard was applied. A CorruptionChanged precedes it.
type DiscardDone struct{}

// VerifyDone reports that Effects.Verify is complete. If it found corruption, a CorruptionChanged precedes it.
type VerifyDone struct{}

// DirFailed reports that a write or flush failed, so the log can no longer be trusted. From then on, the replica responds
// to every request with KafkaStorageError.
type DirFailed struct{}

// Removed reports that the replica is being closed. Every delayed request fails with NotLeaderOrFollower.
type Removed struct{}

func (Tick) event()                 {}
func (MetadataChanged) event()      {}
func (BrokersChanged) event()       {}
func (Produce) event()              {}
func (AppendDone) event()           {}
func (AppendFailed) event()         {}
func (DeleteRecords) event()        {}
func (LogStartRaised) event()       {}
func (LogStartCheckpointed) event() {}
func (FlushDone) event()            {}
func (FlushPolicyChanged) event()   {}
func (Fetch) event()                {}
func (DelayFetch) event()           {}
func (CancelFetch) event()          {}
func (AlterPartitionDone) event()   {}
func (FetchResponse) event()        {}
func (FetchedAppended) event()      {}
func (FetchedRejected) event()      {}
func (TruncateDone) event()         {}
func (TruncateRejected) event()     {}
func (CorruptionChanged) event()    {}
func (DiscardDone) event()          {}
func (VerifyDone) event()           {}
func (DirFailed) event()            {}
func (Removed) event()              {}
