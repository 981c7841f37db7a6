package history

import (
	"fmt"
	"maps"
	"slices"
)

// The violations that only transactions have.
const (
	Torn     Violation = "torn"     // part of a transaction is committed, and part is not
	Unfenced Violation = "unfenced" // a producer committed after its successor had been initialized
)

const (
	// The first lastingInputs of a partition have keys of their own, and the others take turns on hotInputKeys.
	lastingInputs, hotInputKeys = 8, 256
	// rememberedTxns bounds a Pipeline's memory. Outputs of older transactions are checked only for their order.
	rememberedTxns = 4096
)

// TableKey returns the key of an input's record in the table. Poison has the key of input 0, which nothing may replace.
func TableKey(input int64) int64 {
	if input < lastingInputs {
		return max(input, 0)
	}
	return lastingInputs + input%hotInputKeys
}

// Pipeline checks that a consume-transform-produce application processes each input exactly once.
//
// The offsets of an input partition are 0, 1, 2, ... For each, a transaction writes one record to the same partition of 2
// topics: the log, and the compacted table. It also commits the group's offsets. A transaction with an unknown outcome may
// commit or abort, but in all of these places alike.
type Pipeline struct {
	PipelineReport
	txns       map[uint64]*transaction
	last       uint64
	partitions map[int32]*pipelinePartition
	drained    bool
}

// PipelineReport has the counts and the violations of a pipeline.
type PipelineReport struct {
	// Transactions are counted by the outcome that their producer saw.
	Committed, Aborted, Unknown       int
	Outputs, TableReads, OffsetsReads int
	// Compacted counts the table reads that lacked a replaced record.
	Compacted int
	Findings  Report
}

type transaction struct {
	id        uint64
	inputs    []InputRange
	mayCommit bool
	outcome   Outcome
	// visible and missing describe the first evidence that it committed, and that it did not.
	visible, missing string
	reported         bool
}

type pipelinePartition struct {
	next      int64          // the input whose output the log must have next
	waiting   []*transaction // those with inputs from next on
	attempted int64          // the highest offset that a transaction has tried to commit
	committed int64          // the highest offset that is known to be committed
	floor     int64          // committed, when the offsets were last requested
}

// NewPipeline returns the checker of a pipeline that has not begun.
func NewPipeline() *Pipeline {
	p := &Pipeline{txns: map[uint64]*transaction{}, partitions: map[int32]*pipelinePartition{}}
	p.Findings.Violations = map[Violation]int{}
	return p
}

// Next returns the number of a partition's inputs whose outputs have been read from the log.
func (p *Pipeline) Next(partition int32) int64 { return p.partition(partition).next }

// NextTxn returns the Txn of the next TxnBegin.
func (p *Pipeline) NextTxn() uint64 { return p.last + 1 }

func (p *Pipeline) partition(index int32) *pipelinePartition {
	if p.partitions[index] == nil {
		p.partitions[index] = &pipelinePartition{}
	}
	return p.partitions[index]
}

// Add checks the next operation.
func (p *Pipeline) Add(op PipelineOp) {
	switch op.Kind {
	case TxnBegin:
		p.begin(op)
	case TxnCommit:
		if t := p.txns[op.Txn]; t != nil {
			t.mayCommit = true
			for _, r := range t.inputs {
				p.partition(r.Partition).attempted = max(p.partition(r.Partition).attempted, r.To)
			}
		}
	case TxnEnd:
		p.end(op)
	case LogRead:
		p.readLog(op)
	case TableRead:
		p.readTable(op)
	case OffsetsRequested:
		for _, part := range p.partitions {
			part.floor = part.committed
		}
	case OffsetRead:
		p.readOffset(op)
	case Drained:
		p.drained = true
		for _, index := range slices.Sorted(maps.Keys(p.partitions)) {
			for _, t := range p.partitions[index].waiting {
				p.miss(t, "partition %d of the log ends before input %d", index, p.Next(index))
			}
		}
	}
}

func (p *Pipeline) begin(op PipelineOp) {
	t := &transaction{id: op.Txn, inputs: op.Inputs}
	p.txns[t.id], p.last = t, t.id
	delete(p.txns, t.id-rememberedTxns)
	for _, r := range t.inputs {
		if part := p.partition(r.Partition); r.To > part.next {
			part.waiting = append(part.waiting, t)
		}
	}
}

func (p *Pipeline) end(op PipelineOp) {
	switch op.Outcome {
	case OK:
		p.Committed++
	case Failed:
		p.Aborted++
	case Unknown:
		p.Unknown++
	}
	if t := p.txns[op.Txn]; t != nil {
		t.outcome = op.Outcome
		p.judge(t)
	}
}

func (t *transaction) rangeOf(partition int32) InputRange {
	if i := slices.IndexFunc(t.inputs, func(r InputRange) bool { return r.Partition == partition }); i >= 0 {
		return t.inputs[i]
	}
	return InputRange{}
}

func (r InputRange) contains(input int64) bool { return r.From <= input && input < r.To }

// judge compares the evidence about a transaction, and reports at most one violation for it.
func (p *Pipeline) judge(t *transaction) {
	switch {
	case t.reported:
		return
	case t.outcome == OK && !t.mayCommit:
		p.Findings.add(Unfenced, "the commit of transaction %d was acknowledged to a fenced producer", t.id)
	case t.visible != "" && (!t.mayCommit || t.outcome == Failed):
		p.Findings.add(Aborted, "transaction %d is open or aborted, but %s", t.id, t.visible)
	case t.visible != "" && t.missing != "":
		p.Findings.add(Torn, "transaction %d of %v: %s, but %s", t.id, t.inputs, t.visible, t.missing)
	case t.outcome == OK && t.missing != "":
		p.Findings.add(Lost, "the commit of transaction %d of %v was acknowledged, but %s", t.id, t.inputs, t.missing)
	default:
		if t.outcome == OK || t.visible != "" {
			for _, r := range t.inputs {
				p.partition(r.Partition).committed = max(p.partition(r.Partition).committed, r.To)
			}
		}
		return
	}
	t.reported = true
}

func (p *Pipeline) miss(t *transaction, format string, args ...any) {
	if t.missing == "" {
		t.missing = fmt.Sprintf(format, args...)
		p.judge(t)
	}
}

// see notes that a place has an output. It returns false if the output stands for no input.
func (p *Pipeline) see(place string, partition int32, o Output) bool {
	t := p.txns[o.Txn]
	switch {
	case o.Input == Poison:
		p.Findings.add(Aborted, "%s has a record of transaction %d, which was never to commit", place, o.Txn)
		return false
	case o.Txn == 0 || o.Txn > p.last || t != nil && !t.rangeOf(partition).contains(o.Input):
		p.Findings.add(Unwritten, "%s has input %d of transaction %d, which did not process it", place, o.Input, o.Txn)
		return false
	case t != nil && t.visible == "":
		t.visible = fmt.Sprintf("%s has its input %d", place, o.Input)
		p.judge(t)
	}
	return true
}

func (p *Pipeline) readLog(op PipelineOp) {
	part, place := p.partition(op.Partition), fmt.Sprintf("partition %d of the log", op.Partition)
	for _, o := range op.Outputs {
		if p.Outputs++; !p.see(place, op.Partition, o) {
			continue
		}
		if o.Input < part.next {
			p.Findings.add(Duplicated, "%s has input %d of transaction %d after input %d", place, o.Input, o.Txn, part.next-1)
			continue
		}
		if o.Input > part.next {
			p.Findings.add(Lost, "%s lacks the inputs %d to %d, before transaction %d", place, part.next, o.Input-1, o.Txn)
		}
		part.next = o.Input + 1
		part.waiting = slices.DeleteFunc(part.waiting, func(t *transaction) bool {
			r := t.rangeOf(op.Partition)
			if t.id != o.Txn && r.From <= o.Input {
				p.miss(t, "%s has input %d of transaction %d in its place", place, o.Input, o.Txn)
			}
			return r.To <= part.next
		})
	}
}

func (p *Pipeline) readTable(op PipelineOp) {
	p.TableReads++
	part, place := p.partition(op.Partition), fmt.Sprintf("partition %d of the table on %s", op.Partition, op.Replica)
	next, compacted := int64(0), false
	skipTo := func(input int64) {
		required := next
		if next >= lastingInputs {
			required = max(next, part.attempted-hotInputKeys)
		}
		if required < input {
			p.Findings.add(Lost, "%s lacks input %d, whose key has no later record", place, required)
		}
		compacted = compacted || next < input
	}
	for _, o := range op.Outputs {
		switch {
		case !p.see(place, op.Partition, o):
		case o.Input < next:
			p.Findings.add(Duplicated, "%s has input %d of transaction %d after input %d", place, o.Input, o.Txn, next-1)
		default:
			skipTo(o.Input)
			next = o.Input + 1
		}
	}
	if p.drained {
		skipTo(part.next)
	}
	if compacted {
		p.Compacted++
	}
}

func (p *Pipeline) readOffset(op PipelineOp) {
	p.OffsetsReads++
	part, t := p.partition(op.Partition), p.txns[op.Txn]
	offset := max(op.Offset, 0)
	switch {
	case offset < part.floor:
		p.Findings.add(LostCommit, "the group has offset %d in partition %d after %d was committed", op.Offset, op.Partition, part.floor)
	case p.drained && offset != part.next:
		p.Findings.add(Torn, "the group has offset %d in partition %d, but the log has %d outputs", op.Offset, op.Partition, part.next)
	case op.Offset == NoOffset:
	case t != nil && t.rangeOf(op.Partition).To != offset:
		p.Findings.add(PhantomCommit, "the group has offset %d in partition %d from transaction %d of %v", offset, op.Partition, t.id, t.inputs)
	default:
		p.see(fmt.Sprintf("the group's offset in partition %d", op.Partition), op.Partition, Output{op.Txn, offset - 1})
	}
}
