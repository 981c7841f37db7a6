package main

import (
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/internal/testkit/overlay"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// A bounded part of what `make crash-log` plays for minutes.
func TestNoCrashLosesWhatWasFlushedOrServesWhatWasNotWritten(t *testing.T) {
	histories := uint64(3 * stride)
	if testing.Short() {
		histories = stride
	}
	st := &stats{}
	for seed := range histories {
		if f := play(seed, nil, st, 0); f != nil {
			t.Fatal(f)
		}
	}
	t.Logf("%d cases\n%s", st.cases.Load(), st)
}

// The log rebuilds an expired producer from a batch that is not its last, because compaction has removed that one.
func TestExpiredProducerContinuesAfterARebuildFromACompactedLog(t *testing.T) {
	h := &history{end: 3, cleaned: 3}
	for offset, producer := range []int64{1, 1, 2} {
		raw := batch.NewBuilder(ident.Offset(offset), 0, 1000).Producer(producer, 0, int32(offset)).Append([]byte("k"), nil).Build()
		header, err := batch.ParseHeader(raw)
		if err != nil {
			t.Fatal(err)
		}
		h.entries = append(h.entries, entry{header, raw})
	}
	l, _, err := log.Open(vfs.NewMem(), "/t-0", log.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Abandon()
	kept := []entry{h.entries[0], h.entries[2]}
	if _, err := l.AppendAsFollower(slices.Concat(kept[0].raw, kept[1].raw)); err != nil {
		t.Fatal(err)
	}
	if err := producersAgree(l, h, kept, true); err != nil {
		t.Error(err)
	}
	if producersAgree(l, h, kept, false) == nil {
		t.Error("the checker accepts the loss of a live producer's last batch")
	}
}

func TestMutantsMatchTheSource(t *testing.T) {
	for _, m := range mutants {
		if m.file == "" {
			continue
		}
		if _, err := overlay.Write(t.TempDir(), overlay.Edit{File: m.file, From: m.from, To: m.to}); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}
