package log

import (
	"bytes"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// A missing segment makes this replica corrupt, but does not fail the disk.
func TestTruncationIntoAMissingSegmentIsCorruption(t *testing.T) {
	m, segments := filled(t)
	leader, _ := mustOpen(t, m.CrashClone(nil, 100), small)
	l, _ := mustOpen(t, m, flushedSmall())
	if err := m.Remove("/data/t-0/" + logfile.Name(segments[1], logSuffix)); err != nil {
		t.Fatal(err)
	}
	to := segments[1] + 4
	mustTruncate(t, l, to)
	for _, what := range []string{"at once", "after a restart"} {
		if r, ok := l.Refilling(); !ok || r != (Refill{segments[1], to}) || l.EndOffset() != segments[1] || l.Err() != nil {
			t.Fatalf("%s: ends at %d, refilling %v %v, %v", what, l.EndOffset(), r, ok, l.Err())
		}
		mustFlush(t, l)
		l, _ = mustOpen(t, m, Config{Settings: small.Settings, RecoveryPoint: segments[1]})
	}
	refill(t, l, leader)
	if err := l.EndRefill(); err != nil {
		t.Fatal(err)
	}
	if got, want := readAll(t, l, 1<<20), readAll(t, leader, 1<<20); !bytes.Equal(got, want) {
		t.Fatal("refilled log differs")
	}
}

func TestScrubFindsMoreCorruptionInACorruptSegment(t *testing.T) {
	m, segments := filled(t)
	l, _ := mustOpen(t, m, flushedSmall())
	name := logfile.Name(segments[1], logSuffix)
	patch(t, m, name, flipAt(100))
	scrubAll(t, l)
	wantLost(t, "first", l, segments[1], segments[1]+2)
	patch(t, m, name, flipAt(-1))
	if !scrubAll(t, l) {
		t.Fatal("not found")
	}
	if d := l.Damage(); len(d) != 2 || d[0].From != segments[1] || d[0].To != segments[1]+2 || d[1].From != segments[2]-2 || d[1].To != segments[2] {
		t.Fatal(d)
	}
	patch(t, m, name, flipAt(100)) // back: a disk that once lied is not believed
	if scrubAll(t, l) || len(l.Damage()) != 2 {
		t.Fatal(l.Damage())
	}
}

func TestUnreadableDamageCheckpointRequiresReReplication(t *testing.T) {
	m, _ := filled(t)
	name := "/data/t-0/" + DamageCheckpointFile
	if err := vfs.WriteFileAtomic(m, name, []byte("0\n1\nrefillinh 3 90\n")); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the rewritten file is readable
		l, rec := mustOpen(t, m, flushedSmall())
		if r, ok := l.Refilling(); !ok || r.To < 90 || l.Damaged() {
			t.Fatalf("refilling %v, %v; damaged %v; %v", r, ok, l.Damage(), rec.Repairs)
		}
	}
}

// Kafka's cleaner leaves sealed segments without records, with empty indexes. A segment that a disk fault has emptied
// still has index entries.
func TestEmptiedSealedSegmentBelowTheCleanOffsetIsDetected(t *testing.T) {
	for _, clean := range []bool{false, true} {
		m, segments := filled(t)
		l, _ := mustOpen(t, m, flushedSmall())
		mustClose(t, l)
		cfg := flushedSmall()
		cfg.CleanShutdown, cfg.CleanOffset = clean, segments[3]
		patch(t, m, logfile.Name(segments[1], logSuffix), func(f vfs.File, _ int64) error { return f.Truncate(0) })
		l, _ = mustOpen(t, m, cfg)
		if d := l.Damage(); len(d) != 1 || d[0].From != segments[1] || d[0].To != segments[2] {
			t.Errorf("clean %v: %v", clean, d)
		}
	}
}
