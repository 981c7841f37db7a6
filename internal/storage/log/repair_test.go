package log

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// removeSegment removes all files of a segment.
func removeSegment(t *testing.T, m *vfs.Mem, base ident.Offset) {
	t.Helper()
	for _, suffix := range []string{logSuffix, indexSuffix, timeIndexSuffix, abortsSuffix, snapshotSuffix} {
		if err := logfile.RemoveIfThere(m, "/data/t-0/"+logfile.Name(base, suffix)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMissingOldestSegmentIsCorruptionWhicheverRecordOfTheStartRemains(t *testing.T) {
	records := []string{"mark", "checkpoint", "epochs"}
	for _, remaining := range records {
		for _, clean := range []bool{false, true} {
			m, segments := filled(t)
			l, _ := mustOpen(t, m, flushedSmall())
			start := segments[1] + 1
			if err := l.SetStartOffset(start); err != nil {
				t.Fatal(err)
			}
			mustClose(t, l)
			cfg := flushedSmall()
			cfg.CleanShutdown = clean
			var err error
			if remaining == "checkpoint" {
				cfg.StartOffset = start
			}
			if remaining != "mark" {
				err = m.Remove("/data/t-0/" + logfile.Name(start, markSuffixes[startMark]))
			}
			if remaining != "epochs" {
				err = errors.Join(err, m.Remove("/data/t-0/"+EpochCheckpointFile))
			}
			if err != nil {
				t.Fatal(err)
			}
			removeSegment(t, m, segments[1])
			for range 2 {
				l, _ = mustOpen(t, m, cfg)
				if d := l.Damage(); l.StartOffset() != start || len(d) != 1 || d[0].From != start || d[0].To != segments[2] {
					t.Fatalf("with the %s, clean %v: the log starts at %d, want %d; corrupt: %v", remaining, clean, l.StartOffset(), start, d)
				}
				cfg.CleanShutdown = false
			}
		}
	}
}

// Apache Kafka does not checkpoint a log start that equals the first segment's.
func TestLogThatKafkaHasEmptiedIsNoCorruption(t *testing.T) {
	l, m := newLog(t, Config{})
	mustClose(t, l)
	removeSegment(t, m, 0)
	for name, content := range map[string]string{logfile.Name(500, ".log"): "", EpochCheckpointFile: "0\n0\n"} {
		if err := vfs.WriteFile(m, "/data/t-0/"+name, []byte(content), true); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		if l, _ = mustOpen(t, m, Config{RecoveryPoint: 500}); l.StartOffset() != 500 || l.Damaged() {
			t.Fatalf("the log starts at %d, want 500; corrupt: %v", l.StartOffset(), l.Damage())
		}
		mustClose(t, l)
	}
}

func TestDeletionThatWasNotCheckpointedIsNoCorruption(t *testing.T) {
	m, segments := filled(t)
	l, _ := mustOpen(t, m, flushedSmall())
	if err := l.SetStartOffset(segments[2] + 1); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, m, flushedSmall())
	if l.StartOffset() != segments[2]+1 || l.Damaged() {
		t.Fatalf("the log starts at %d, want %d; corrupt: %v", l.StartOffset(), segments[2]+1, l.Damage())
	}
}

// compactedTwice returns a closed log whose first segment had a=old, and whose tombstone for it is gone. older is that
// segment before compaction.
func compactedTwice(t *testing.T) (m *vfs.Mem, cfg Config, segments []ident.Offset, older []byte) {
	l, m, cfg, older := openCompactedTwice(t)
	segments = l.Segments()
	mustClose(t, l)
	cfg.CleanShutdown = true
	return m, cfg, segments, older
}

func openCompactedTwice(t *testing.T) (l *Log, m *vfs.Mem, cfg Config, older []byte) {
	cfg = Config{Settings: cleanSettings(10)}
	cfg.SegmentBytes = 200
	l, m = newLog(t, cfg)
	pad := string(make([]byte, 110))
	for _, record := range [][2]string{{"a", "old"}, {"b", pad}, {"a", ""}, {"c", pad}, {"d", pad}, {"e", pad}} {
		b := batch.NewBuilder(0, -1, 1000)
		if record[1] == "" {
			b.Append([]byte(record[0]), nil)
		} else {
			b.Append([]byte(record[0]), []byte(record[1]))
		}
		if _, err := l.AppendAsLeader(b.Append([]byte("x"+record[0]+record[1]), []byte("1")).Build(), 1); err != nil {
			t.Fatal(err)
		}
		mustRoll(t, l)
	}
	older, err := vfs.ReadFile(m, "/data/t-0/"+logfile.Name(0, logSuffix))
	if err != nil {
		t.Fatal(err)
	}
	compact(t, l, 1000)
	put(t, l, outside("f", pad))
	mustRoll(t, l)
	compact(t, l, 2000)
	if l.TombstonesRemovedBelow() == 0 {
		t.Fatalf("no tombstone was removed: %v", keysAt(t, l))
	}
	cfg.RecoveryPoint, cfg.CleanOffset = l.EndOffset(), l.CleanOffset()
	return l, m, cfg, older
}

func TestMissingSegmentOfACompactedLogIsNoCompactionGap(t *testing.T) {
	whole, cfg, segments, _ := compactedTwice(t)
	for i, base := range segments[:len(segments)-1] {
		for _, cfg.CleanShutdown = range []bool{false, true} {
			m := whole.CrashClone(nil, 100)
			removeSegment(t, m, base)
			l, _ := mustOpen(t, m, cfg)
			if d := l.Damage(); len(d) != 1 || d[0].From != base || d[0].To != segments[i+1] {
				t.Errorf("without segment %d of %v, clean %v: %v", base, segments, cfg.CleanShutdown, d)
			}
		}
	}
}

func TestMissingSegmentOfACompactedLogIsDetectedAtTheFirstStartAfterAnUpgrade(t *testing.T) {
	whole, cfg, segments, _ := compactedTwice(t)
	for i, base := range segments[:len(segments)-1] {
		for _, evidence := range []string{SegmentCheckpointFile, timeIndexSuffix} {
			m := whole.CrashClone(nil, 100)
			err := m.Remove("/data/t-0/" + logfile.Name(0, markSuffixes[contiguousMark]))
			if evidence == SegmentCheckpointFile {
				removeSegment(t, m, base)
			} else {
				err = errors.Join(err, m.Remove("/data/t-0/"+SegmentCheckpointFile), m.Remove("/data/t-0/"+logfile.Name(base, logSuffix)))
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, cfg.CleanShutdown = range []bool{evidence == SegmentCheckpointFile, false} {
				l, _ := mustOpen(t, m, cfg)
				if d := l.Damage(); len(d) != 1 || d[0].From != base || d[0].To != segments[i+1] {
					t.Errorf("without segment %d of %v, with its %s: %v", base, segments, evidence, d)
				}
			}
		}
	}
}

func TestSegmentFromBeforeACompactionBringsNoKeyBack(t *testing.T) {
	for _, clean := range []bool{false, true} {
		l, m, cfg, older := openCompactedTwice(t)
		segments := l.Segments()
		if cfg.CleanShutdown = clean; clean {
			mustClose(t, l)
		}
		m = m.CrashClone(nil, 100)
		source, _ := mustOpen(t, m.CrashClone(nil, 100), cfg)
		if err := vfs.WriteFile(m, "/data/t-0/"+logfile.Name(0, logSuffix), older, true); err != nil {
			t.Fatal(err)
		}
		l, _ = mustOpen(t, m, cfg)
		if d := l.Damage(); len(d) != 1 || d[0].From != 0 || d[0].To != segments[1] {
			t.Fatalf("clean %v: corrupt: %v, want the first of the segments %v", clean, d, segments)
		}
		mustRepair(t, l, Copy{Batches: readAll(t, source, 1<<20), Compaction: new(source.CompactionState())})
		if kept, err := l.QuarantinedBytes(); err != nil || kept > 0 || !maps.Equal(keysAt(t, l), keysAt(t, source)) {
			t.Fatalf("clean %v: the log has %v, and keeps %d bytes aside: %v", clean, keysAt(t, l), kept, err)
		}
	}
}

func TestAbortIndexOfAFlushedSegmentIsVerifiedAfterACrash(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, inTransaction(1, 0, 0, "aborted", "0"))
	mustMark(t, l, batch.Marker{ProducerID: 1})
	mustRoll(t, l)
	put(t, l, outside("a", "1"))
	mustFlush(t, l)
	if err := m.Remove(firstAbortIndex); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, m, Config{RecoveryPoint: 3})
	expectCommitted(t, l, "a=1")
}

func TestAbortIndexOfTheActiveSegmentIsVerifiedIfCloseDidTheFirstFlush(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, outside("a", "1"))
	mustRoll(t, l)
	put(t, l, inTransaction(1, 0, 0, "aborted", "0"))
	mustMark(t, l, batch.Marker{ProducerID: 1})
	mustClose(t, l)
	if err := m.Remove("/data/t-0/" + logfile.Name(1, abortsSuffix)); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, m, Config{RecoveryPoint: 3, CleanShutdown: true})
	expectCommitted(t, l, "a=1")
}

// mustRepair replaces the first corrupt range with a copy that begins there.
func mustRepair(t *testing.T, l *Log, c Copy) {
	t.Helper()
	mustFlush(t, l)
	r, err := l.BeginRepair(l.Damage()[0].From, CleanOptions{})
	if err == nil {
		err = r.Accept(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.Stop()
	if done, err := r.End(r.Write()); !done {
		t.Fatal(err)
	}
}

func TestRepairRejectsACopyThatItCannotVerify(t *testing.T) {
	m, segments := filled(t)
	source, _ := mustOpen(t, m.CrashClone(nil, 100), small)
	removeSegment(t, m, segments[1])
	l, _ := mustOpen(t, m, flushedSmall())
	chunk, err := source.Read(segments[1], 1, 40, true)
	if err != nil {
		t.Fatal(err)
	}
	defer chunk.Release()
	right, err := chunk.AppendTo(nil)
	if err != nil {
		t.Fatal(err)
	}
	changed := func(change func([]byte)) []byte {
		raw := slices.Clone(right)
		change(raw)
		return raw
	}
	listed, _ := l.EpochAt(segments[1])
	for name, c := range map[string]struct {
		batches []byte
		want    error
	}{
		"flipped bit":   {changed(func(raw []byte) { raw[70] ^= 1 }), batch.ErrCorrupt},
		"truncated":     {right[:len(right)-1], batch.ErrTruncated},
		"lower epoch":   {changed(func(raw []byte) { batch.SetLeaderEpoch(raw, listed-1) }), ErrOtherHistory},
		"higher epoch":  {changed(func(raw []byte) { batch.SetLeaderEpoch(raw, listed+1) }), ErrOtherHistory},
		"other offsets": {readAll(t, source, 1<<20), ErrOtherHistory},
	} {
		r, err := l.BeginRepair(segments[1], CleanOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.Accept(Copy{Batches: c.batches, HighWatermark: 40}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
		r.Abandon()
	}
	mustRepair(t, l, Copy{Batches: right})
	if d := l.Damage(); len(d) != 1 || d[0].From != chunk.Next || d[0].To != segments[2] {
		t.Errorf("corrupt after a partial repair: %v", d)
	}
}
