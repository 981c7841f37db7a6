package history

import "io"

// PipelineKind is the kind of a PipelineOp.
type PipelineKind string

// The kinds, with the fields that each uses.
const (
	// TxnBegin precedes the first write of the transaction Txn, which transforms Inputs.
	TxnBegin PipelineKind = "begin"
	// TxnCommit precedes the request to commit Txn. A transaction without it must abort, so a fenced producer omits it.
	TxnCommit PipelineKind = "commit"
	// TxnEnd has the Outcome of Txn: OK if it committed, Failed if it aborted.
	TxnEnd PipelineKind = "end"
	// LogRead has the next Outputs that the only read_committed consumer of the log's Partition received.
	LogRead PipelineKind = "log-read"
	// TableRead has the Outputs of a read_committed read of the table's Partition on Replica, from its start.
	TableRead PipelineKind = "table-read"
	// OffsetsRequested precedes an OffsetFetch with RequireStable. Only one is in flight.
	OffsetsRequested PipelineKind = "offsets-requested"
	// OffsetRead has the group's Offset in the input's Partition, and the Txn that committed it.
	OffsetRead PipelineKind = "offset-read"
	// Drained means that no transaction is open or will begin, and that the log has been read to its end. Later reads of
	// the table and the offsets must match the log exactly.
	Drained PipelineKind = "drained"
)

// InputRange is the offsets [From, To) of an input partition.
type InputRange struct {
	Partition int32 `json:"partition"`
	From      int64 `json:"from"`
	To        int64 `json:"to"`
}

// Output is a record that the transaction Txn wrote for the offset Input.
type Output struct {
	Txn   uint64 `json:"t"`
	Input int64  `json:"i"`
}

// Poison is the Input of a record that is written only by transactions that must abort.
const Poison = -1

// PipelineOp is one event of a pipeline. A history lists them in the order in which they happened.
type PipelineOp struct {
	Kind      PipelineKind `json:"kind"`
	Pipeline  string       `json:"pipeline"`
	Txn       uint64       `json:"txn,omitempty"` // 1, 2, 3, ... in the order of TxnBegin
	Inputs    []InputRange `json:"inputs,omitempty"`
	Outcome   Outcome      `json:"outcome,omitempty"`
	Partition int32        `json:"partition,omitempty"`
	Replica   string       `json:"replica,omitempty"`
	Outputs   []Output     `json:"outputs,omitempty"`
	Offset    int64        `json:"offset,omitempty"`
}

// SavePipelines writes operations of pipelines, one line of JSON each.
func SavePipelines(w io.Writer, ops []PipelineOp) error { return save(w, ops) }

// LoadPipelines reads what SavePipelines wrote.
func LoadPipelines(r io.Reader) ([]PipelineOp, error) { return load[PipelineOp](r) }
