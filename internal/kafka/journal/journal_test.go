package journal

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func keysOf(t *testing.T, batches ...[]byte) (keys string) {
	t.Helper()
	var r Reader
	for _, b := range batches {
		if err := r.Read(b, func(r batch.Record) { keys += string(r.Key) }); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

func TestChangesShareABatchButAreNeverSplit(t *testing.T) {
	var j Journal
	large := make([]byte, batchBytes)
	for _, change := range [][]Record{{{Key: []byte("a")}}, {{Key: []byte("b")}}, {{[]byte("c"), large}, {[]byte("d"), large}}, {{Key: []byte("e")}}} {
		for _, r := range change {
			j.Add(r)
		}
		j.Seal(0)
	}
	var got []string
	for write := j.NextWrite(0); write != nil; write = j.NextWrite(0) {
		got = append(got, keysOf(t, write))
		j.Committed()
	}
	if want := []string{"ab", "cd", "e"}; !slices.Equal(got, want) || j.Backlog() != 0 {
		t.Errorf("wrote %q with %d bytes left, want %q", got, j.Backlog(), want)
	}
}

func TestResponsesWaitForTheirOwnRecords(t *testing.T) {
	var j Journal
	outcomes := map[string]*kerr.Error{}
	add := func(key string, now ident.Instant) {
		j.After(now, j.Add(Record{Key: []byte(key)}), func(err *kerr.Error) { outcomes[key] = err })
		j.Seal(now)
	}
	expect := func(key string, want *kerr.Error) {
		t.Helper()
		clear(outcomes)
		for _, reply := range j.TakeReady() {
			reply()
		}
		if got, ok := outcomes[key]; !ok || got != want || len(outcomes) != 1 {
			t.Fatalf("got %v, want only %s: %v", outcomes, key, want)
		}
	}
	add("a", 0)
	first := j.NextWrite(1)
	add("b", 1)
	add("c", 2)
	if !bytes.Equal(j.NextWrite(2), first) {
		t.Fatal("a repeated write differs")
	}
	j.Committed()
	expect("a", nil)
	deadline := j.NextDeadline()
	if j.Stalled(deadline-1) || !j.Stalled(deadline) {
		t.Error("the journal must stall when its oldest change times out")
	}
	j.Tick(deadline)
	expect("b", kerr.CoordinatorNotAvailable)
	j.Close()
	expect("c", kerr.NotCoordinator)
}

func TestReaderAppliesOnlyCommittedTransactions(t *testing.T) {
	transactional := func(producer int64) *batch.Builder {
		return batch.NewBuilder(0, 0, 0).Producer(producer, 0, 0).Transactional()
	}
	got := keysOf(t,
		transactional(1).Append([]byte("a"), nil).Build(),
		transactional(2).Append([]byte("b"), nil).Build(),
		transactional(3).Append([]byte("c"), nil).Build(),
		batch.NewBuilder(0, 0, 0).Append([]byte("d"), nil).Build(),
		transactional(1).AppendControl(batch.Abort, nil).Build(),
		transactional(2).AppendControl(batch.Commit, nil).Build())
	if got != "db" {
		t.Errorf("applied %q, want db", got)
	}
}

func TestReaderRejectsACorruptBatch(t *testing.T) {
	b := batch.NewBuilder(0, 0, 0).Append([]byte("a"), []byte("value")).Build()
	b[len(b)-2]++
	if err := new(Reader).Read(b, func(batch.Record) { t.Error("applied a corrupt record") }); err == nil {
		t.Error("no error")
	}
}
