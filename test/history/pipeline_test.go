package history

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"testing"
)

type pipelineOps = []PipelineOp

// begun is a transaction of the same inputs in partitions 0 and 1.
func begun(txn uint64, from, to int64) pipelineOps {
	return pipelineOps{{Kind: TxnBegin, Txn: txn, Inputs: []InputRange{{0, from, to}, {1, from, to}}}}
}

func ended(txn uint64, outcome Outcome) pipelineOps {
	return pipelineOps{{Kind: TxnEnd, Txn: txn, Outcome: outcome}}
}

// tried is a transaction whose commit was requested.
func tried(txn uint64, from, to int64, outcome Outcome) pipelineOps {
	return slices.Concat(begun(txn, from, to), pipelineOps{{Kind: TxnCommit, Txn: txn}}, ended(txn, outcome))
}

func outputs(txn uint64, from, to int64) (all []Output) {
	for input := from; input < to; input++ {
		all = append(all, Output{txn, input})
	}
	return all
}

func inLog(partition int32, txn uint64, from, to int64) pipelineOps {
	return pipelineOps{{Kind: LogRead, Partition: partition, Outputs: outputs(txn, from, to)}}
}

func inBothLogs(txn uint64, from, to int64) pipelineOps {
	return slices.Concat(inLog(0, txn, from, to), inLog(1, txn, from, to))
}

func inTable(parts ...[]Output) pipelineOps {
	return pipelineOps{{Kind: TableRead, Outputs: slices.Concat(parts...)}}
}

func groupAt(txn uint64, offset int64) pipelineOps {
	return pipelineOps{{Kind: OffsetsRequested}, {Kind: OffsetRead, Txn: txn, Offset: offset}}
}

func TestPipelineFindsExactlyTheViolations(t *testing.T) {
	drain := pipelineOps{{Kind: Drained}}
	const many = lastingInputs + hotInputKeys + 10 // the 10 inputs after the lasting ones are replaced
	for name, test := range map[string]struct {
		history []pipelineOps
		want    []Violation
	}{
		"an abort and its retry": {history: []pipelineOps{
			groupAt(0, NoOffset), begun(1, 0, 2), ended(1, Failed), tried(2, 0, 3, OK), inBothLogs(2, 0, 3), drain, inTable(outputs(2, 0, 3)), groupAt(2, 3),
		}},
		"an unknown outcome that committed": {history: []pipelineOps{tried(1, 0, 2, Unknown), tried(2, 2, 3, OK), inBothLogs(1, 0, 2), inBothLogs(2, 2, 3), drain}},
		"an unknown outcome that aborted":   {history: []pipelineOps{tried(1, 0, 2, Unknown), tried(2, 0, 1, OK), inBothLogs(2, 0, 1), drain, groupAt(2, 1)}},
		"a commit during an offset fetch": {history: []pipelineOps{
			tried(1, 0, 2, OK), {{Kind: OffsetsRequested}}, tried(2, 2, 3, OK), {{Kind: OffsetRead, Txn: 1, Offset: 2}},
		}},
		"a table that lags":          {history: []pipelineOps{tried(1, 0, 3, OK), inBothLogs(1, 0, 3), inTable(outputs(1, 0, 1))}},
		"compacted replaced records": {history: []pipelineOps{tried(1, 0, many, OK), inTable(outputs(1, 0, lastingInputs), outputs(1, lastingInputs+10, many))}},

		"a read of an open transaction":    {[]pipelineOps{begun(1, 0, 2), inLog(0, 1, 0, 2)}, []Violation{Aborted}},
		"a read of a rejected commit":      {[]pipelineOps{tried(1, 0, 2, Failed), inLog(0, 1, 0, 2)}, []Violation{Aborted}},
		"an aborted record in the table":   {[]pipelineOps{begun(1, 0, 2), ended(1, Failed), inTable(outputs(1, 0, 2))}, []Violation{Aborted}},
		"poison in the table":              {[]pipelineOps{inTable([]Output{{1, Poison}})}, []Violation{Aborted}},
		"an aborted offset":                {[]pipelineOps{begun(1, 0, 2), ended(1, Failed), groupAt(1, 2)}, []Violation{Aborted}},
		"a fenced producer's commit":       {[]pipelineOps{begun(1, 0, 2), ended(1, OK)}, []Violation{Unfenced}},
		"a commit that was redone":         {[]pipelineOps{tried(1, 0, 2, OK), tried(2, 0, 2, OK), inBothLogs(2, 0, 2)}, []Violation{Lost}},
		"a lost last commit":               {[]pipelineOps{tried(1, 0, 2, OK), drain}, []Violation{Lost}},
		"skipped inputs":                   {[]pipelineOps{tried(1, 1, 2, OK), inLog(0, 1, 1, 2)}, []Violation{Lost}},
		"inputs processed twice":           {[]pipelineOps{tried(1, 0, 2, Unknown), inBothLogs(1, 0, 2), tried(2, 0, 2, OK), inBothLogs(2, 0, 2)}, []Violation{Duplicated}},
		"a duplicate in the table":         {[]pipelineOps{tried(1, 0, 2, OK), inTable(outputs(1, 0, 2), outputs(1, 1, 2))}, []Violation{Duplicated}},
		"a commit in one partition":        {[]pipelineOps{tried(1, 0, 2, Unknown), inLog(0, 1, 0, 2), drain}, []Violation{Torn}},
		"a commit of the first record":     {[]pipelineOps{tried(1, 0, 2, Unknown), inBothLogs(1, 0, 1), drain}, []Violation{Torn}},
		"a commit only in the table":       {[]pipelineOps{tried(1, 0, 2, Unknown), tried(2, 0, 2, OK), inBothLogs(2, 0, 2), inTable(outputs(1, 0, 2))}, []Violation{Torn}},
		"a commit only of the offsets":     {[]pipelineOps{tried(1, 0, 2, Unknown), groupAt(1, 2), drain}, []Violation{Torn}},
		"a final offset beyond the log":    {[]pipelineOps{tried(1, 0, 2, Unknown), drain, groupAt(1, 2)}, []Violation{Torn}},
		"a commit without its offsets":     {[]pipelineOps{tried(1, 0, 2, Unknown), inBothLogs(1, 0, 2), groupAt(0, NoOffset)}, []Violation{LostCommit}},
		"an offset that went back":         {[]pipelineOps{tried(1, 0, 2, OK), tried(2, 2, 3, OK), groupAt(1, 2)}, []Violation{LostCommit}},
		"an offset inside a transaction":   {[]pipelineOps{tried(1, 0, 2, Unknown), groupAt(1, 1)}, []Violation{PhantomCommit}},
		"a record of no transaction":       {[]pipelineOps{inLog(0, 1, 0, 1)}, []Violation{Unwritten}},
		"a record of another input":        {[]pipelineOps{tried(1, 1, 2, OK), inLog(0, 1, 0, 1)}, []Violation{Unwritten}},
		"a compacted lasting key":          {[]pipelineOps{tried(1, 0, many, OK), inTable(outputs(1, 1, many))}, []Violation{Lost}},
		"a compacted last value":           {[]pipelineOps{tried(1, 0, many, OK), inTable(outputs(1, 0, lastingInputs), outputs(1, lastingInputs+11, many))}, []Violation{Lost}},
		"a final table that ends too soon": {[]pipelineOps{tried(1, 0, 3, OK), inBothLogs(1, 0, 3), drain, inTable(outputs(1, 0, 2))}, []Violation{Lost}},
	} {
		t.Run(name, func(t *testing.T) {
			p := NewPipeline()
			for _, op := range slices.Concat(test.history...) {
				p.Add(op)
			}
			if got := slices.Sorted(maps.Keys(p.Findings.Violations)); !slices.Equal(got, test.want) {
				t.Errorf("found %v, want %v: %q", got, test.want, p.Findings.Examples)
			}
		})
	}
}

func TestPipelineMemoryIsBounded(t *testing.T) {
	p := NewPipeline()
	for input := range int64(2 * rememberedTxns) {
		txn := p.NextTxn()
		for _, op := range slices.Concat(tried(txn, input, input+1, Failed), tried(txn+1, input, input+1, OK), inBothLogs(txn+1, input, input+1)) {
			p.Add(op)
		}
	}
	p.Add(inTable(outputs(2, 0, 1))[0]) // of a forgotten transaction
	if p.Findings.Bad() > 0 || len(p.txns) != rememberedTxns || len(p.partition(0).waiting) > 0 {
		t.Errorf("%d transactions are remembered and %d waiting, with the violations %q", len(p.txns), len(p.partition(0).waiting), p.Findings.Examples)
	}
}

func TestTableKeysMatchWhatCompactionMayRemove(t *testing.T) {
	last := map[int64]int64{}
	for input := range int64(3 * hotInputKeys) {
		if before, used := last[TableKey(input)]; used && (before < lastingInputs || before != input-hotInputKeys) {
			t.Fatalf("input %d replaces input %d", input, before)
		}
		last[TableKey(input)] = input
	}
	if last[TableKey(Poison)] != 0 {
		t.Errorf("poison has the key of input %d, want 0", last[TableKey(Poison)])
	}
}

func TestPipelineHistorySurvivesSaving(t *testing.T) {
	ops := slices.Concat(tried(1, 0, 2, OK), inBothLogs(1, 0, 2), groupAt(1, 2))
	var file bytes.Buffer
	if err := SavePipelines(&file, ops); err != nil {
		t.Fatal(err)
	}
	if got, err := LoadPipelines(&file); err != nil || !reflect.DeepEqual(got, ops) {
		t.Errorf("loaded %v, %v, want %v", got, err, ops)
	}
}
