package raft

import (
	"errors"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Effects is the output of Node.Step. The caller owns it, and may reuse it after Reset.
//
// The caller must apply the fields in order, and finish every write before it sends any reply or request. Nil and false
// mean that there is nothing to do. A disk error must stop the node.
type Effects struct {
	// SaveVote requires an fsync of the log, and then a durable replacement of the quorum-state file (VoteDurable).
	//
	// The log comes first because a candidate resumes its election after a restart, and a voter repeats its vote without
	// comparing the logs again. The candidate's log must not have become shorter in the crash (LeaderCompleteness).
	SaveVote *VoteState
	// Truncate is the new log end offset. Report TruncateDone.
	Truncate *ident.Offset
	// LeaderStart is appended by the leader. Report AppendDone.
	LeaderStart *LeaderStart
	// AppendVoters is appended by the leader. Report AppendDone, with the set in its Voters.
	AppendVoters *VotersChange
	// Append is verified and appended by a follower. Report AppendDone or AppendRejected.
	Append *FetchedRecords
	// DropSnapshot deletes the partial snapshot file, if there is one.
	DropSnapshot bool
	// Chunk is written to the partial file. Report ChunkStored or SnapshotRejected.
	Chunk *SnapshotChunk
	// Install verifies the complete partial file, and makes it the node's state in a crash-safe way. Report
	// SnapshotInstalled or SnapshotRejected before any other event, because the log changes without the node's knowledge.
	Install *SnapshotID
	// FlushWanted requests a flush of the log. Report FlushDone. The flush may run later, concurrently with further steps,
	// and may include later appends.
	FlushWanted bool
	// Reads are responses to complete from the log, and SnapshotReads from a snapshot.
	Reads         []Read
	SnapshotReads []SnapshotRead
	Replies       []Reply
	Sends         []Send

	// Leadership is set when the leader, its endpoints or the epoch has changed.
	Leadership *Leadership
	// Leading is set once for each epoch that this node leads, when the epoch's first record is committed. The controller
	// may become active after it has applied the records below the current high watermark (KAFKA-17333).
	Leading *EpochStart
	// HighWatermark is set when the high watermark has advanced.
	HighWatermark *ident.Offset
	// Fatal is set when an invariant is broken. The caller must stop the node without applying any other field.
	Fatal error
}

// Clone returns a copy that a Reset of e does not affect.
func (e *Effects) Clone() *Effects {
	c := *e
	c.Reads = slices.Clone(e.Reads)
	c.SnapshotReads = slices.Clone(e.SnapshotReads)
	c.Replies = slices.Clone(e.Replies)
	c.Sends = slices.Clone(e.Sends)
	return &c
}

// Reset empties e and keeps the capacity of its slices.
func (e *Effects) Reset() {
	*e = Effects{Reads: e.Reads[:0], SnapshotReads: e.SnapshotReads[:0], Replies: e.Replies[:0], Sends: e.Sends[:0]}
}

// LeaderStart is the control batch with which a leader starts its epoch.
type LeaderStart struct {
	Epoch    ident.Epoch
	Leader   ident.NodeID
	Voters   []ReplicaKey
	Granting []ReplicaKey
	// Bootstrap is the voter set of the bootstrap checkpoint, if the log has no voter set yet. The batch then also
	// contains kraft.version 1 and this set (KIP-853).
	Bootstrap VoterSet
}

// VotersChange is a voter set that the leader of Epoch appends as a control record (KIP-853).
type VotersChange struct {
	Epoch  ident.Epoch
	Voters VoterSet
}

// FetchedRecords are batches from the leader.
type FetchedRecords struct {
	// Offset is where they must begin. After overlapping fetches, it can be below the log end offset. The caller then
	// skips the batches that the log already has, and reports AppendDone even if none remains.
	Offset ident.Offset
	// Epoch is the follower's epoch. The append must stop before the first batch of a higher one.
	Epoch   ident.Epoch
	Records []byte
}

// SnapshotChunk is a part of the leader's snapshot. Position 0 starts a new partial file; any other continues it.
type SnapshotChunk struct {
	Snapshot SnapshotID
	Position int64
	Bytes    []byte
}

// Read is the response to a Fetch, to which the caller adds the records from Offset on.
type Read struct {
	Token    uint64
	Replica  ReplicaKey
	Offset   ident.Offset
	MaxBytes int32
	// StrictMaxBytes omits a first batch that exceeds MaxBytes.
	StrictMaxBytes bool
	Response       *FetchResponse
}

// SnapshotRead is the response to a FetchSnapshot, which the caller completes from the snapshot's file.
type SnapshotRead struct {
	Token    uint64
	Replica  ReplicaKey
	MaxBytes int32
	// Response has the requested Snapshot and Position. The caller sets Size and Bytes, or else the code SnapshotNotFound
	// or PositionOutOfRange.
	Response *FetchSnapshotResponse
}

// Reply is the response to the Request with the same token.
type Reply struct {
	Token uint64
	Msg   Message
}

// Send is a request to another node. The caller reports its outcome as a Response with the same correlation id.
type Send struct {
	To          ident.NodeID
	Correlation uint64
	Msg         Message
	// Endpoints is where to send it. If it is empty, Node.Endpoints applies.
	Endpoints []Endpoint
}

// Leadership is a node's view of the quorum's leader. Leader is ident.NoNode if the node neither leads nor follows.
type Leadership struct {
	Leader    ident.NodeID
	Epoch     ident.Epoch
	Endpoints []Endpoint
}

// EpochStart is the offset of an epoch's first record.
type EpochStart struct {
	Epoch ident.Epoch
	Start ident.Offset
}

var (
	// ErrUnsupportedVersion is the Response.Err for a peer that does not support the request or its version.
	ErrUnsupportedVersion = errors.New("the peer does not support this version")
	// ErrNotLeader rejects a proposal for an epoch that the node does not lead.
	ErrNotLeader = errors.New("not the leader of this epoch")
	// ErrTooLarge rejects a proposal that exceeds Config.ProposeMaxBytes.
	ErrTooLarge = errors.New("too large for a single append")
)

// InvariantError describes a broken invariant, with the node's state and the values involved.
type InvariantError struct{ Text string }

func (e *InvariantError) Error() string { return "raft: invariant broken: " + e.Text }
