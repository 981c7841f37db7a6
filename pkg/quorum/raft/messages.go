package raft

import (
	"fmt"
	"math"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Code is a Kafka error code.
type Code int16

// The error codes that the quorum uses.
const (
	None                       Code = 0
	OffsetOutOfRange           Code = 1
	UnknownTopic               Code = 3
	NotLeaderOrFollower        Code = 6
	RequestTimedOut            Code = 7
	BrokerNotAvailable         Code = 8
	ClusterAuthorizationFailed Code = 31
	UnsupportedVersion         Code = 35
	InvalidRequest             Code = 42
	FencedLeaderEpoch          Code = 74
	UnknownLeaderEpoch         Code = 75
	SnapshotNotFound           Code = 98
	PositionOutOfRange         Code = 99
	InconsistentClusterID      Code = 104
	InvalidVoterKey            Code = 125
	DuplicateVoter             Code = 126
	VoterNotFound              Code = 127
)

// Message is a request or response, reduced to the fields that this package uses. Package rpc converts it to and from
// Kafka's wire format.
type Message interface{ message() }

// LeaderInfo is the leader and epoch that the sender knows. Responses carry it, which spreads a new epoch through the
// quorum. Leader is ident.NoNode if it is unknown.
type LeaderInfo struct {
	Leader ident.NodeID
	Epoch  ident.Epoch
	// Endpoints are the leader's, or empty if they are unknown.
	Endpoints []Endpoint
}

// VoteRequest requests a vote or, with PreVote, asks whether the voter would grant one (KIP-996).
type VoteRequest struct {
	ClusterID string
	// Voter is the intended recipient, or NoReplica in version 0.
	Voter     ReplicaKey
	Candidate ReplicaKey
	// Epoch is the sender's current epoch. A Candidate has already increased it; a Prospective has not.
	Epoch ident.Epoch
	// LastEpoch and EndOffset describe the end of the candidate's log.
	LastEpoch ident.Epoch
	EndOffset ident.Offset
	PreVote   bool
}

// VoteResponse is the response to a vote or a pre-vote; only the requester knows which.
type VoteResponse struct {
	Code    Code
	Granted bool
	Current LeaderInfo
}

// BeginQuorumEpochRequest announces the leader of an epoch to a voter.
type BeginQuorumEpochRequest struct {
	ClusterID string
	Voter     ReplicaKey
	Leader    ident.NodeID
	Epoch     ident.Epoch
	Endpoints []Endpoint
}

// BeginQuorumEpochResponse is the response to a BeginQuorumEpochRequest.
type BeginQuorumEpochResponse struct {
	Code    Code
	Current LeaderInfo
}

// EndQuorumEpochRequest announces a leader's resignation, and lists its successors in order of preference.
type EndQuorumEpochRequest struct {
	ClusterID  string
	Leader     ident.NodeID
	Epoch      ident.Epoch
	Successors []ReplicaKey
}

// EndQuorumEpochResponse is the response to an EndQuorumEpochRequest.
type EndQuorumEpochResponse struct {
	Code    Code
	Current LeaderInfo
}

// HighWatermarkUnspecified is the HighWatermark of a FetchRequest before version 18, which lacks the field. The leader
// does not complete such a fetch early because its high watermark has advanced.
const HighWatermarkUnspecified ident.Offset = math.MaxInt64

// FetchRequest requests the records from Offset on. It also acknowledges that the sender has flushed all earlier ones.
type FetchRequest struct {
	ClusterID string
	// Replica is NoReplica for an observer without a log.
	Replica ReplicaKey
	// Epoch is the fetcher's current epoch.
	Epoch ident.Epoch
	// Offset is the fetcher's log end offset. LastEpoch is the epoch of its last record, or 0 if there is none.
	Offset    ident.Offset
	LastEpoch ident.Epoch
	// HighWatermark is the fetcher's high watermark (version 18, KIP-1166).
	HighWatermark ident.Offset
	MaxBytes      int32
	MaxWait       time.Duration
	// StrictMaxBytes applies MaxBytes to the first batch too, so the response may have no records although the log does.
	StrictMaxBytes bool
}

// EpochEnd is an epoch and the offset after its last record.
type EpochEnd struct {
	Epoch ident.Epoch
	End   ident.Offset
}

// FetchResponse is the response to a FetchRequest. At most one of Diverging, Snapshot and Records is set.
type FetchResponse struct {
	Code           Code
	Current        LeaderInfo
	HighWatermark  ident.Offset
	LogStartOffset ident.Offset
	// Diverging is set if the fetcher's log is not a prefix of the leader's. The logs match at most up to this point.
	Diverging *EpochEnd
	// Snapshot is set if the fetcher must install this snapshot before it can fetch records.
	Snapshot *SnapshotID
	// Records are whole batches. This package uses only their length.
	Records []byte
}

// SnapshotID identifies a snapshot by its content: the state after all records below End, the last of which has Epoch
// (KIP-630).
type SnapshotID struct {
	End   ident.Offset
	Epoch ident.Epoch
}

// String returns the stem of the snapshot's file name, without leading zeros.
func (s SnapshotID) String() string { return fmt.Sprintf("%d-%d", s.End, s.Epoch) }

// FetchSnapshotRequest requests a chunk of a snapshot that the leader has offered.
type FetchSnapshotRequest struct {
	ClusterID string
	// Replica is NoReplica for an observer without a log.
	Replica  ReplicaKey
	Epoch    ident.Epoch
	Snapshot SnapshotID
	// Position is the chunk's byte offset in the snapshot's file.
	Position int64
	MaxBytes int32
}

// FetchSnapshotResponse has one chunk, which may end at any byte.
type FetchSnapshotResponse struct {
	Code     Code
	Current  LeaderInfo
	Snapshot SnapshotID
	// Size is the size of the whole file in bytes.
	Size     int64
	Position int64
	Bytes    []byte
}

// AddVoterRequest promotes an observer to a voter. It is Kafka's AddRaftVoter (KIP-853).
type AddVoterRequest struct {
	ClusterID string
	Voter     Voter
	// AckAppended requests the response when the change is appended, instead of when it is committed.
	AckAppended bool
	Timeout     time.Duration
}

// RemoveVoterRequest removes a voter. It is Kafka's RemoveRaftVoter (KIP-853).
type RemoveVoterRequest struct {
	ClusterID string
	Voter     ReplicaKey
}

// UpdateVoterRequest reports a voter's new endpoints to the leader. It is Kafka's UpdateRaftVoter (KIP-853).
type UpdateVoterRequest struct {
	ClusterID string
	// Epoch is the voter's current epoch.
	Epoch ident.Epoch
	Voter Voter
}

// KRaftVersionsRequest queries the kraft.version levels that a new voter supports (KIP-853). On the wire, it is an
// ApiVersions request, which the node's listener serves.
type KRaftVersionsRequest struct{}

// KRaftVersionsResponse has the supported range of kraft.version. It is 0 to 0 for a node that lacks the feature.
type KRaftVersionsResponse struct {
	Code     Code
	Min, Max int16
}

// ChangeVotersResponse is the response to a request to add, remove or update a voter.
type ChangeVotersResponse struct {
	Code Code
	// Message explains an error code.
	Message string
	Current LeaderInfo
}

func (*VoteRequest) message()              {}
func (*VoteResponse) message()             {}
func (*BeginQuorumEpochRequest) message()  {}
func (*BeginQuorumEpochResponse) message() {}
func (*EndQuorumEpochRequest) message()    {}
func (*EndQuorumEpochResponse) message()   {}
func (*FetchRequest) message()             {}
func (*FetchResponse) message()            {}
func (*FetchSnapshotRequest) message()     {}
func (*FetchSnapshotResponse) message()    {}
func (*AddVoterRequest) message()          {}
func (*RemoveVoterRequest) message()       {}
func (*UpdateVoterRequest) message()       {}
func (*KRaftVersionsRequest) message()     {}
func (*KRaftVersionsResponse) message()    {}
func (*ChangeVotersResponse) message()     {}
