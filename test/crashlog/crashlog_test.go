package main

import (
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/testkit/overlay"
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

// The log rebuilds an expired producer from a batch that is not its last, because the snapshot is corrupt.
func TestExpiredProducerContinuesAfterARebuildFromACompactedLog(t *testing.T) {
	f := play(361, nil, &stats{}, 834)
	if f == nil || f.what != caseHolds {
		t.Fatalf("the case must exist and hold: %v", f)
	}
	if trace := strings.Join(f.trace, "\n"); !strings.Contains(trace, "expire-producers") || !strings.HasSuffix(trace, ".snapshot") {
		t.Fatalf("the histories have changed; choose a case that corrupts a snapshot after producers expired:\n%s", trace)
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
