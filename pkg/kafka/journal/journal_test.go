package journal

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// keysOf returns the keys in order: those of a transaction after the producer's id, and its marker as + or -.
func keysOf(t *testing.T, batches []byte) (keys string) {
	t.Helper()
	loader := Loader{
		Record: func(h batch.Header, r batch.Record) {
			if h.IsTransactional() {
				keys += fmt.Sprint(h.ProducerID)
			}
			keys += string(r.Key)
		},
		Marker: func(m batch.Marker) {
			keys += fmt.Sprint(m.ProducerID) + map[bool]string{true: "+", false: "-"}[m.Commit]
		},
	}
	if err := loader.Read(batches); err != nil {
		t.Fatal(err)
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

func TestTransactionalChangesShareAWriteInOrder(t *testing.T) {
	var j Journal
	add := func(key string) { j.Add(Record{Key: []byte(key)}) }
	add("a")
	j.Seal(0)
	add("b")
	add("c")
	j.SealTransactional(0, 1, 0)
	j.AddMarker(0, batch.Marker{ProducerID: 2})
	add("d")
	j.Seal(0)
	last := j.AddMarker(0, batch.Marker{ProducerID: 1, Commit: true})
	if got, want := keysOf(t, j.NextWrite(0)), "a1b1c2-d1+"; got != want {
		t.Errorf("wrote %s, want %s", got, want)
	}
	if j.Committed(); !j.IsCommitted(last) || j.Backlog() != 0 {
		t.Errorf("%d bytes are left after the write", j.Backlog())
	}
}

func TestLoaderRejectsACorruptBatch(t *testing.T) {
	b := batch.NewBuilder(0, 0, 0).Append([]byte("a"), []byte("value")).Build()
	b[len(b)-2]++
	if err := (Loader{Record: func(batch.Header, batch.Record) { t.Error("applied a corrupt record") }}).Read(b); err == nil {
		t.Error("no error")
	}
}

func TestBarrierNeedsAWriteThatBeginsAfterIt(t *testing.T) {
	var j Journal
	add := func(key string) {
		j.Add(Record{Key: []byte(key)})
		j.Seal(0)
	}
	add("a")
	queued := j.Barrier(0, []byte("x"))
	first := keysOf(t, j.NextWrite(0))
	inFlight, shared := j.Barrier(0, []byte("y")), j.Barrier(0, []byte("z"))
	if j.Committed(); !j.IsCommitted(queued) || j.IsCommitted(inFlight) || shared != inFlight {
		t.Errorf("got the barriers %d, %d and %d; want 1, 2 and 2", queued, inFlight, shared)
	}
	if second := keysOf(t, j.NextWrite(0)); first != "a" || second != "y" {
		t.Errorf("wrote the keys %q and %q, want a and y", first, second)
	}
}
