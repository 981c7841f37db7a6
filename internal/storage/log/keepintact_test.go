package log

import (
	"bytes"
	"errors"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func keepingIntact() Config {
	cfg := small
	cfg.KeepIntactRecords = true
	return cfg
}

func dropLastByte(f vfs.File, size int64) error { return f.Truncate(size - 1) }

func zeroFirstSector(f vfs.File, _ int64) error {
	_, err := f.WriteAt(make([]byte, sectorBytes), 0)
	return err
}

func TestFaultBeforeIntactRecordsIsRepairableCorruptionUnlessTheHostCrashed(t *testing.T) {
	for name, c := range map[string]struct {
		segment int
		change  func(vfs.File, int64) error // nil removes the segment
	}{
		"first segment missing":   {0, nil},
		"second segment missing":  {1, nil},
		"third segment missing":   {2, nil},
		"short segment":           {1, dropLastByte},
		"zeros in a sealed one":   {1, zeroFirstSector},
		"zeros in the active one": {3, zeroFirstSector},
	} {
		t.Run(name, func(t *testing.T) {
			// The killed process has not stored the leader epochs after the first.
			source, m := newLog(t, small)
			mustAppend(t, source, 0, 2, 50)
			mustFlush(t, source)
			for i := 1; len(source.Segments()) < 4 || source.active().size < 800; i++ {
				mustAppend(t, source, ident.Epoch(i/4), 2, 50)
			}
			end, base := source.EndOffset(), source.Segments()[c.segment]
			m = m.CrashClone(nil, 100)
			if c.change == nil {
				removeSegment(t, m, base)
			} else {
				patch(t, m, logfile.Name(base, logSuffix), c.change)
			}
			l, rec := mustOpen(t, m, keepingIntact())
			d := l.Damage()
			if rec.CutBytes != 0 || l.EndOffset() != end || l.FlushedOffset() != end || len(d) != 1 {
				t.Fatalf("end %d, flushed %d, want %d; corrupt: %v; %v", l.EndOffset(), l.FlushedOffset(), end, d, rec.Repairs)
			}
			chunk, err := source.Read(d[0].From, 1<<20, end, true)
			if err != nil {
				t.Fatal(err)
			}
			defer chunk.Release()
			batches, err := chunk.AppendTo(nil)
			if err != nil {
				t.Fatal(err)
			}
			mustRepair(t, l, Copy{Batches: batches, HighWatermark: end})
			if l.Damaged() || !bytes.Equal(readAll(t, l, 1<<20), readAll(t, source, 1<<20)) {
				t.Fatalf("the repaired log differs from its source; corrupt: %v", l.Damage())
			}
			check(t, l)
		})
	}
}

func TestMissingEndIsRepairedAlthoughALeaderEpochBeganInIt(t *testing.T) {
	source, m := newLog(t, small)
	mustAppend(t, source, 0, 2, 50)
	mustFlush(t, source)
	m = m.CrashClone(nil, 100)
	mustAppend(t, source, 1, 2, 50)
	cfg := keepingIntact()
	cfg.RecoveryPoint = source.EndOffset()
	l, _ := mustOpen(t, m, cfg)
	chunk, err := source.Read(2, 1<<20, cfg.RecoveryPoint, true)
	if err != nil {
		t.Fatal(err)
	}
	defer chunk.Release()
	batches, err := chunk.AppendTo(nil)
	if err != nil {
		t.Fatal(err)
	}
	mustFlush(t, l)
	mustRepair(t, l, Copy{Batches: batches, HighWatermark: cfg.RecoveryPoint})
	if l.Damaged() || !bytes.Equal(readAll(t, l, 1<<20), readAll(t, source, 1<<20)) {
		t.Fatalf("the repaired log differs from its source; corrupt: %v", l.Damage())
	}
}

func TestTornEndIsTruncatedWhileIntactRecordsAreKept(t *testing.T) {
	m, segments := filled(t)
	removeSegment(t, m, segments[1])
	patch(t, m, logfile.Name(segments[len(segments)-1], logSuffix), dropLastByte)
	l, rec := mustOpen(t, m, keepingIntact())
	if d := l.Damage(); rec.CutAt != 38 || l.EndOffset() != 38 || len(d) != 1 || d[0].From != segments[1] || d[0].To != segments[2] {
		t.Fatalf("end %d, want 38; corrupt: %v; %v", l.EndOffset(), d, rec.Repairs)
	}
}

func TestMetadataLogWithAGapAfterACleanShutdownDoesNotOpen(t *testing.T) {
	m, segments := filled(t)
	patch(t, m, logfile.Name(segments[1], logSuffix), func(f vfs.File, _ int64) error { return f.Truncate(0) })
	cfg := small
	cfg.StopOnCorruption, cfg.CleanShutdown = true, true
	if _, _, err := Open(m, "/data/t-0", cfg); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("got %v, want ErrCorrupt", err)
	}
}

func TestKillDuringARollOrTruncationLeavesNoCorruption(t *testing.T) {
	mem, cfg := vfs.NewMem(), keepingIntact()
	l, _ := mustOpen(t, vfs.Inject(mem, func(op, path string) error {
		again, rec := mustOpen(t, mem.CrashClone(nil, 100), keepingIntact())
		if again.Damaged() {
			t.Fatalf("killed before %s %s: %v", op, path, rec.Repairs)
		}
		check(t, again)
		return nil
	}), cfg)
	for i := range 20 {
		mustAppend(t, l, ident.Epoch(i/5), 2, 50)
	}
	mustTruncate(t, l, 15)
	for range 10 {
		mustAppend(t, l, 5, 2, 50)
	}
	if err := errors.Join(l.SetStartOffset(20), l.TruncateFully(100)); err != nil {
		t.Fatal(err)
	}
}
