package replication

import (
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Effects is the work that Step requests from the executor. The executor owns and reuses it: Step only adds to it, and
// Reset empties it.
type Effects struct {
	// AssignEpoch is a leader epoch that starts at the log end. Record it before any other effect. A new leader sets it
	// even if no record of that epoch follows (KAFKA-7415).
	AssignEpoch *ident.Epoch
	// Append lists the produces whose records to append, in order. Report each with AppendDone or AppendFailed.
	Append []Token
	// AppendFetched is the number of leading batches of the FetchResponse to append. Report FetchedAppended or
	// FetchedRejected.
	AppendFetched int
	// Truncate is a truncation to apply. Report TruncateDone or TruncateRejected; the replica does not fetch until then.
	Truncate *Truncation
	// Seed specifies that the truncation skips to the seed in the FetchResponse, and keeps the log start.
	Seed bool
	// RaiseLogStart is a new log start, from DeleteRecords or from the leader. Report LogStartRaised.
	RaiseLogStart *ident.Offset
	// Discard requests that the log end at CorruptionChanged.DiscardFrom. Report CorruptionChanged and then DiscardDone;
	// the replica does not fetch until then.
	Discard bool
	// Refilled indicates that the discarded records are replicated again. Report CorruptionChanged.
	Refilled bool
	// Verify requests a check of the whole log, which replaces one in progress. Report VerifyDone.
	Verify bool
	// Directory indicates that Replica.DirectoryAssignment has changed, or must be sent again.
	Directory bool
	// Flush requests a flush of the log. Report FlushDone.
	Flush bool
	// Completed holds the responses to Produce events.
	Completed []Completion
	// Deleted holds the responses to DeleteRecords events.
	Deleted []Deletion
	// ReadResults holds one result for each Fetch event.
	ReadResults []ReadResult
	// Wake lists the delayed fetches to evaluate again, with Fetch.Again. Respond to each, or delay it again.
	Wake []Token
	// Proposal is an AlterPartition to send. Report AlterPartitionDone, even if sending fails.
	Proposal *Proposal
	// HighWatermark indicates that the high watermark has moved.
	HighWatermark bool
	// Fetcher indicates that Replica.NextFetch may have changed.
	Fetcher bool
	// Facts are events to publish.
	Facts []Fact
}

// Reset empties e and keeps its memory.
func (e *Effects) Reset() {
	*e = Effects{
		Append: e.Append[:0], Completed: e.Completed[:0], Deleted: e.Deleted[:0],
		ReadResults: e.ReadResults[:0], Wake: e.Wake[:0], Facts: e.Facts[:0],
	}
}

// Truncation removes the records from offset To on. With Full, it removes all records, and the log restarts at To.
type Truncation struct {
	To   ident.Offset
	Full bool
}

// Completion is the response to a Produce.
type Completion struct {
	Token    Token
	Code     Code
	Base     ident.Offset // of its first record, or -1 if nothing was appended
	LogStart ident.Offset // -1 if the produce was not admitted
}

// Deletion is the response to a DeleteRecords.
type Deletion struct {
	Token Token
	Code  Code
	// LowWatermark is the smallest durable log start of the replicas that the deletion waited for, or -1 if unknown.
	LowWatermark ident.Offset
}

// ReadResult is the result of a Fetch: an error, a divergence, a redirect, or the offsets [From, Below) to read.
type ReadResult struct {
	Token         Token
	Code          Code
	From, Below   ident.Offset
	HighWatermark ident.Offset
	LogStart      ident.Offset
	Diverging     EpochEnd // see FetchResponse.Diverging
	// Redirect sends a consumer to the replica Preferred, without records.
	Redirect  bool
	Preferred ident.NodeID
	// AtFollower is set if a follower served a consumer's fetch.
	AtFollower bool
	// LeaderOnly is set if no follower could have served a consumer's offset, whatever its rack.
	LeaderOnly bool
	// ReadReplica is set if the fetching follower serves consumers, and so needs each new high watermark without delay.
	ReadReplica bool
	// Superseded is set if an older fetch of the follower has arrived since this one was first evaluated. Respond
	// without delay, so that the follower reports its position again.
	Superseded bool
	// Uploaded is Replica.Uploaded, for a follower.
	Uploaded ident.Offset
	// UploadsLostBelow is Replica.UploadsLostBelow, for a follower.
	UploadsLostBelow ident.Offset
}

// RaisesLogStart reports whether the result has a higher log start than the follower that sent f. Respond without waiting
// for records in that case, because a deletion may wait for the follower.
func (a ReadResult) RaisesLogStart(f Fetch) bool {
	return a.Code == None && f.fromFollower() && f.LogStart >= 0 && f.LogStart < a.LogStart
}

// FetchPosition is a follower's next fetch.
type FetchPosition struct {
	Leader           ident.NodeID
	LeaderEpoch      ident.Epoch
	Offset           ident.Offset
	LastFetchedEpoch ident.Epoch // -1 if there is nothing to compare
	LogStart         ident.Offset
	HighWatermark    ident.Offset
	// LogStartPending is the number of offsets below LogStart that a restart would bring back.
	LogStartPending ident.Offset
	// CompactionBasis is set by the executor while the log lacks records that were compacted in favour of records beyond
	// its end. The leader must have that epoch up to that offset. End is 0 otherwise.
	CompactionBasis EpochEnd
}

// Proposal is one partition's part of an AlterPartition request. The epochs are those of the state that it replaces.
// Send it with the leader recovery state RECOVERED: as in Kafka, a leader has nothing to recover.
type Proposal struct {
	LeaderEpoch    ident.Epoch
	PartitionEpoch int32
	ISR            []Member
}

// Member is a replica in a proposed ISR.
type Member struct {
	ID          ident.NodeID
	BrokerEpoch int64 // -1 if unknown
}

// Fact is an event that the metadata log does not record, such as the reason for an ISR change.
type Fact struct {
	Kind        FactKind
	Replica     ident.NodeID
	Reason      Reason
	LeaderEpoch ident.Epoch
	// PartitionEpoch identifies a committed ISR change: it is the epoch that the change created.
	PartitionEpoch int32
	LagOffsets     int64         // behind the leader's log end when the change was proposed
	LagTime        time.Duration // since the replica was caught up, or -1 if it never was in this leader epoch
	From, To       ident.Offset
	Code           Code
}

// FactKind is the type of a Fact.
type FactKind uint8

// A leader emits the facts about the ISR, and a follower those about its own log.
const (
	ISRShrunk            FactKind = iota + 1 // the controller committed the removal of Replica
	ISRExpanded                              // the controller committed the addition of Replica
	ReplicaReset                             // the log ended at From, and restarted at the leader's log start To
	TruncatedBelowHW                         // the log was truncated to To, below its high watermark From
	ISRChangeRefused                         // the controller rejected a proposal with Code
	MissedTombstones                         // the log ended at From, and was emptied to copy the leader's from To
	KeptForCorruptLeader                     // the log was not truncated from From to To, because the leader is corrupt above To
)

// String returns the name of the kind.
func (k FactKind) String() string {
	return [...]string{
		"", "ISRShrunk", "ISRExpanded", "ReplicaReset", "TruncatedBelowHW", "ISRChangeRefused", "MissedTombstones",
		"KeptForCorruptLeader",
	}[k]
}

// Reason is why a leader proposed an ISR change.
type Reason string

// Fencing is not among the reasons, because the controller removes a fenced broker without a proposal.
const (
	LagTimeExceeded Reason = "LagTimeExceeded"
	CaughtUp        Reason = "CaughtUp"
)
