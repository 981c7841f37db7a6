package log

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// discardCorrupt discards a log from its first corrupt record on, if it has one.
func discardCorrupt(l *Log) error {
	if !l.Damaged() {
		return nil
	}
	return l.Discard(l.Damage()[0].From)
}

// Release 0.5.0 renamed the segments that it was replicating again.
func TestQuarantinedSegmentsAreKeptUntilTheLogIsIntact(t *testing.T) {
	m, segments := filled(t)
	leader, _ := mustOpen(t, m.CrashClone(nil, 100), small)
	for _, base := range segments[2:] {
		name := "/data/t-0/" + logfile.Name(base, logSuffix)
		if err := m.Rename(name, name+quarantineSuffix); err != nil {
			t.Fatal(err)
		}
	}
	if err := vfs.WriteFileAtomic(m, "/data/t-0/"+DamageCheckpointFile, fmt.Appendf(nil, "0\n1\nrefilling %d 40\n", segments[2])); err != nil {
		t.Fatal(err)
	}
	l, _ := mustOpen(t, m, Config{Settings: small.Settings, RecoveryPoint: segments[2]})
	if kept, err := l.QuarantinedBytes(); err != nil || kept == 0 {
		t.Fatalf("%d bytes are kept: %v", kept, err)
	}
	if r, ok := l.Refilling(); !ok || r != (Refill{segments[2], 40}) {
		t.Fatalf("refilling %v, %v", r, ok)
	}
	refill(t, l, leader)
	if err := l.EndRefill(); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(readAll(t, l, 1<<20), readAll(t, leader, 1<<20)) {
		t.Fatal("the refilled log differs")
	}
	entries, err := m.ReadDir("/data/t-0")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), quarantineSuffix) || e.Name() == DamageCheckpointFile {
			t.Errorf("%s is left", e.Name())
		}
	}
}

func refill(t tb, l, leader *Log) {
	t.Helper()
	for l.EndOffset() < leader.EndOffset() {
		c, err := leader.Read(l.EndOffset(), 500, leader.EndOffset(), true)
		if err != nil {
			t.Fatal(err)
		}
		raw, err := c.AppendTo(nil)
		c.Release()
		if err == nil {
			_, err = l.AppendAsFollower(raw)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestCrashAtEachStepOfADiscardLeavesItKnownAndRepairable(t *testing.T) {
	whole, segments := filled(t)
	leader, _ := mustOpen(t, whole, small)
	want := readAll(t, leader, 1<<20)
	for _, keep := range []int{0, 50, 100} {
		for step := 0; ; step++ {
			m := whole.CrashClone(nil, 100)
			patch(t, m, logfile.Name(segments[2], logSuffix), flipAt(100))
			left := -1
			power := errors.New("power lost")
			w, cfg := lowered{40, 0}, flushedSmall()
			cfg.LowerCheckpoints = w.lower
			l, _, err := Open(vfs.Inject(m, func(op, _ string) error {
				if left < 0 || op == vfs.OpRead || op == vfs.OpOpen || op == vfs.OpStat {
					return nil
				}
				if left--; left < 0 {
					left = 0
					return power
				}
				return nil
			}), "/data/t-0", cfg)
			if err != nil {
				t.Fatal(err)
			}
			scrubAll(t, l)
			left = step
			err = discardCorrupt(l)
			done := err == nil
			if !done && !errors.Is(err, power) {
				t.Fatal(err)
			}
			m = m.CrashClone(rand.New(rand.NewPCG(uint64(step), 1)), keep)
			cfg.RecoveryPoint = w.point
			for range 2 { // the second time after a crash right after the start
				l, _ = mustOpen(t, m, cfg)
				if r, ok := l.Refilling(); !l.Damaged() && (!ok || r.To != 40 || l.EndOffset() > segments[2]) {
					t.Fatalf("keep %d, step %d: refilling %v to %d, damaged %v, ends at %d", keep, step, ok, r.To, l.Damage(), l.EndOffset())
				}
				m = m.CrashClone(rand.New(rand.NewPCG(uint64(step), 2)), keep)
				cfg.RecoveryPoint = w.point
			}
			l, _ = mustOpen(t, m, cfg)
			if err := discardCorrupt(l); err != nil {
				t.Fatal(err)
			}
			refill(t, l, leader)
			if err := l.EndRefill(); err != nil {
				t.Fatal(err)
			}
			if got := readAll(t, l, 1<<20); !bytes.Equal(got, want) {
				t.Fatalf("keep %d, step %d: the refilled log differs", keep, step)
			}
			if done {
				break
			}
		}
	}
}

func TestDiscardNeverEndsTheLogBelowItsStart(t *testing.T) {
	m, segments := filled(t)
	patch(t, m, logfile.Name(segments[2], logSuffix), flipAt(100))
	l, _ := mustOpen(t, m, flushedSmall())
	start := segments[2] + 1 // within the corrupt segment
	if err := l.SetStartOffset(start); err != nil {
		t.Fatal(err)
	}
	scrubAll(t, l)
	if err := discardCorrupt(l); err != nil {
		t.Fatal(err)
	}
	if l.EndOffset() < l.StartOffset() || l.StartOffset() != start {
		t.Fatalf("%d to %d", l.StartOffset(), l.EndOffset())
	}
}

// The log is re-replicated without a restart, which would reset its in-memory state.
func TestEveryKindOfCorruptionIsGoneAfterReReplication(t *testing.T) {
	whole, segments := filled(t)
	name := logfile.Name(segments[2], logSuffix)
	for kind, corrupt := range map[string]func(*vfs.Mem){
		"flipped bit": func(m *vfs.Mem) { patch(t, m, name, flipAt(100)) },
		"empty file":  func(m *vfs.Mem) { patch(t, m, name, func(f vfs.File, _ int64) error { return f.Truncate(0) }) },
		"short file": func(m *vfs.Mem) {
			patch(t, m, name, func(f vfs.File, size int64) error { return f.Truncate(size / 2) })
		},
		"missing file": func(m *vfs.Mem) {
			if err := m.Remove("/data/t-0/" + name); err != nil {
				t.Fatal(err)
			}
		},
	} {
		for start := segments[1]; start < segments[3]; start += 2 {
			t.Run(fmt.Sprintf("%s, log start %d", kind, start), func(t *testing.T) {
				m := whole.CrashClone(nil, 100)
				corrupt(m)
				l, _ := mustOpen(t, m, flushedSmall())
				leader, _ := mustOpen(t, whole.CrashClone(nil, 100), flushedSmall())
				scrubAll(t, l)
				if err := errors.Join(l.SetStartOffset(start), leader.SetStartOffset(start)); err != nil {
					t.Fatal(err)
				}
				if err := discardCorrupt(l); err != nil || l.StartOffset() != start || l.EndOffset() < start {
					t.Fatalf("holds %d to %d after the discard: %v", l.StartOffset(), l.EndOffset(), err)
				}
				refill(t, l, leader)
				if scrubAll(t, l); l.Damaged() || !bytes.Equal(readAll(t, l, 1<<20), readAll(t, leader, 1<<20)) {
					t.Fatalf("the refilled log differs from the leader's: %v", l.Damage())
				}
			})
		}
	}
}
