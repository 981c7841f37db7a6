package raft

import "github.com/highwater-io/highwater/pkg/ident"

// Event is an input to Node.Step.
type Event interface{ event() }

// Events from the caller and the network.
type (
	// Start is the first event of a Node.
	Start struct{}
	// Tick only advances the time, which every other event does too.
	Tick struct{}
	// Request is a request from another node. Its token appears exactly once in Effects.Replies, Effects.Reads or
	// Effects.SnapshotReads, in this step or a later one.
	Request struct {
		Token uint64
		Msg   Message
	}
	// Response is the response to a Send, or its transport error. The node ignores it if it has abandoned the request.
	Response struct {
		From        ident.NodeID
		Correlation uint64
		Msg         Message
		Err         error
	}
	// FetchReceiving reports that more of the response to a fetch has arrived. A leader never splits a batch, so on a
	// slow link even the response to the smallest fetch can outlast the timeout.
	FetchReceiving struct{ Correlation uint64 }
	// Unreachable is a hint that a node has reset its connection and refuses a new one. If it is the leader, a voter
	// starts an election without waiting for the fetch timeout.
	Unreachable struct{ Node ident.NodeID }
	// Resign makes the node resign if it leads Epoch.
	Resign struct{ Epoch ident.Epoch }
)

// Events that report the result of a write. A disk error has no event, because it stops the node.
type (
	// AppendDone follows each append, whether of an effect or of a proposal. Voters has the voter sets among the
	// appended control records.
	AppendDone struct {
		End    ident.Offset
		Voters []VotersAt
	}
	// AppendRejected reports that fetched records were invalid or did not continue the log. None was appended.
	AppendRejected struct{ Err error }
	// TruncateDone reports that the records at and above To are removed.
	TruncateDone struct{ To ident.Offset }
	// FlushDone reports that the records below End are on disk.
	FlushDone struct{ End ident.Offset }
	// ChunkStored reports that a SnapshotChunk is in the partial file.
	ChunkStored struct {
		Snapshot SnapshotID
		// Position is the end of the chunk.
		Position int64
	}
	// SnapshotRejected reports that a chunk or the whole snapshot was invalid. The partial file is deleted.
	SnapshotRejected struct {
		Snapshot SnapshotID
		Err      error
	}
	// SnapshotInstalled reports that the snapshot is durable and that the log starts at its end. The log is empty, unless
	// it already had the snapshot's last record. Voters is the snapshot's voter set.
	SnapshotInstalled struct {
		Snapshot SnapshotID
		Voters   VoterSet
	}
)

func (Start) event()             {}
func (Tick) event()              {}
func (Request) event()           {}
func (Response) event()          {}
func (FetchReceiving) event()    {}
func (Unreachable) event()       {}
func (Resign) event()            {}
func (AppendDone) event()        {}
func (AppendRejected) event()    {}
func (TruncateDone) event()      {}
func (FlushDone) event()         {}
func (ChunkStored) event()       {}
func (SnapshotRejected) event()  {}
func (SnapshotInstalled) event() {}
