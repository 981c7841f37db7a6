package log

import (
	"bytes"
	"errors"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/abortindex"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// misattribute replaces the first index with a well-formed one that blames producer 2 for offset 0.
func misattribute(fsys vfs.FS) error {
	return vfs.WriteFile(fsys, firstAbortIndex, abortEntry(2, 0, 1, 2), true)
}

func TestOpenRebuildsAnAbortIndexThatCannotBeTrusted(t *testing.T) {
	for name, spoil := range map[string]func(vfs.FS) error{
		"cut short": func(fsys vfs.FS) error { return vfs.WriteFile(fsys, firstAbortIndex, make([]byte, 7), true) },
		"a marker of another segment": func(fsys vfs.FS) error {
			return vfs.WriteFile(fsys, firstAbortIndex, abortEntry(1, 0, 9, 10), true)
		},
		"another producer's id": misattribute,
		"emptied":               func(fsys vfs.FS) error { return vfs.WriteFile(fsys, firstAbortIndex, nil, true) },
		"deleted":               func(fsys vfs.FS) error { return fsys.Remove(firstAbortIndex) },
		"intact, with a wrong checksum": func(fsys vfs.FS) error {
			return vfs.WriteFile(fsys, "/data/t-0/"+AbortChecksumsFile, []byte("x\n0 1\n"), true)
		},
		"deleted with the offset index": func(fsys vfs.FS) error {
			return errors.Join(fsys.Remove(firstAbortIndex), fsys.Remove("/data/t-0/"+AbortChecksumsFile), fsys.Remove("/data/t-0/00000000000000000000.index"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, m := newLog(t, Config{})
			put(t, l, inTransaction(1, 0, 0, "a", "aborted"))
			mustMark(t, l, batch.Marker{ProducerID: 1})
			put(t, l, outside("b", "visible"))
			if err := errors.Join(l.Close(), spoil(m)); err != nil {
				t.Fatal(err)
			}
			for range 2 { // the second start finds what the first has written
				l, _ = mustOpen(t, m, Config{CleanShutdown: true, RecoveryPoint: 3})
				expectCommitted(t, l, "b=visible")
				m = m.CrashClone(nil, 100)
			}
		})
	}
}

func TestAbortIndexThatBreaksInAnOpenLogIsRebuilt(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, inTransaction(1, 0, 0, "a", "aborted"))
	mustMark(t, l, batch.Marker{ProducerID: 1})
	mustRoll(t, l)
	put(t, l, inTransaction(2, 0, 0, "a", "aborted"))
	mustMark(t, l, batch.Marker{ProducerID: 2})
	put(t, l, outside("b", "visible"))
	if err := errors.Join(m.Remove(firstAbortIndex), m.Remove(l.active().path(abortsSuffix))); err != nil {
		t.Fatal(err)
	}
	expectCommitted(t, l, "b=visible")
	if err := vfs.WriteFile(m, firstAbortIndex, nil, true); err != nil {
		t.Fatal(err)
	}
	expectCommitted(t, l, "b=visible")
	if err := misattribute(m); err != nil {
		t.Fatal(err)
	}
	expectCommitted(t, l, "b=visible")
}

func TestScrubRepairsAnAbortIndexWithoutReplayingLaterSegments(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, inTransaction(1, 0, 0, "a", "aborted"))
	mustMark(t, l, batch.Marker{ProducerID: 1})
	mustRoll(t, l)
	put(t, l, inTransaction(3, 0, 0, "b", "open"))
	mustRoll(t, l)
	// A replay of the second segment would find that it is missing.
	l.segments[1].drop()
	if err := errors.Join(misattribute(m), m.Remove(l.segments[1].path(logSuffix))); err != nil {
		t.Fatal(err)
	}
	scrub := l.BeginScrub(1 << 20)
	_, endErr := l.EndScrub(scrub, scrub.Run())
	got, err := vfs.ReadFile(m, firstAbortIndex)
	if err := errors.Join(endErr, err); err != nil || !bytes.Equal(got, abortEntry(1, 0, 1, 2)) || l.Damaged() || l.LastStableOffset(3) != 2 {
		t.Errorf("index %x, corruption %v, last stable offset %d, %v", got, l.Damage(), l.LastStableOffset(3), err)
	}
}

func TestLookupsAndTruncationsSpanTheBlocksOfAnAbortIndex(t *testing.T) {
	const aborts = 3*abortindex.BlockEntries + 7
	l, m := newLog(t, Config{})
	put(t, l, inTransaction(2, 0, 0, "long", "aborted last"))
	for i := range int32(aborts) {
		put(t, l, inTransaction(1, 0, i, "short", "aborted"))
		mustMark(t, l, batch.Marker{ProducerID: 1})
	}
	mustMark(t, l, batch.Marker{ProducerID: 2})

	// The blocks between those of the 2 results are not read, so this goes unnoticed.
	intact, err := vfs.ReadFile(m, firstAbortIndex)
	spoiled := bytes.Clone(intact)
	clear(spoiled[abortindex.BlockBytes : 3*abortindex.BlockBytes])
	if err := errors.Join(err, vfs.WriteFile(m, firstAbortIndex, spoiled, true)); err != nil {
		t.Fatal(err)
	}
	if found, _, err := l.abortFinder.search(0, 2, MaxAbortsPerRead); err != nil || len(found) != 2 || found[1].ProducerID != 2 {
		t.Errorf("found %v, %v", found, err)
	}
	if err := vfs.WriteFile(m, firstAbortIndex, intact, true); err != nil {
		t.Fatal(err)
	}

	for _, kept := range []int{2*abortindex.BlockEntries + 1, 2 * abortindex.BlockEntries, abortindex.BlockEntries - 1} {
		if err := l.Truncate(ident.Offset(1 + 2*kept)); err != nil {
			t.Fatal(err)
		}
		mustMark(t, l, batch.Marker{ProducerID: 2})
		if found, _, err := l.abortFinder.search(0, l.EndOffset(), aborts); err != nil || len(found) != kept+1 {
			t.Errorf("found %d aborts after keeping %d and adding 1: %v", len(found), kept, err)
		}
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, rec := mustOpen(t, m, Config{CleanShutdown: true, RecoveryPoint: l.EndOffset()}); len(rec.Repairs) > 0 {
		t.Errorf("a clean start noted %q", rec.Repairs)
	}
}

// corruptLastBatch makes the checksum of the latest batch wrong.
func corruptLastBatch(t *testing.T, l *Log) {
	t.Helper()
	if _, err := l.active().file().WriteAt([]byte{0xff}, l.active().size-2); err != nil {
		t.Fatal(err)
	}
}

func TestTransactionStaysAbortedIfItsMarkerBecomesCorrupt(t *testing.T) {
	for _, recoveryPoint := range []ident.Offset{0, 4} {
		l, m := newLog(t, Config{})
		put(t, l, inTransaction(1, 0, 0, "a", "aborted"))
		mustMark(t, l, batch.Marker{ProducerID: 1})
		corruptLastBatch(t, l)
		put(t, l, inTransaction(1, 0, 1, "b", "open"))
		put(t, l, outside("c", "visible"))
		mustFlush(t, l)
		l, _ = mustOpen(t, m.CrashClone(nil, 100), Config{RecoveryPoint: recoveryPoint})
		chunk, aborted, err := l.ReadCommitted(0, 1<<20, 1, true)
		if chunk.Release(); err != nil || len(aborted) != 1 || !l.Damaged() || l.LastStableOffset(4) != 2 {
			t.Errorf("recovery point %d: aborted %v, corrupt %v, last stable offset %d, %v", recoveryPoint, aborted, l.Damage(), l.LastStableOffset(4), err)
		}
	}
}

func TestCompactionStopsBeforeATransactionWhoseCommitMarkerMayBeCorrupt(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, outside("a", "settled"))
	put(t, l, inTransaction(1, 0, 0, "b", "committed"))
	mustRoll(t, l)
	mustMark(t, l, batch.Marker{ProducerID: 1, Commit: true})
	corruptLastBatch(t, l)
	put(t, l, inTransaction(1, 0, 1, "c", "aborted"))
	mustFlush(t, l)
	l, _ = mustOpen(t, m.CrashClone(nil, 100), Config{RecoveryPoint: 4})
	mustMark(t, l, batch.Marker{ProducerID: 1})
	mustFlush(t, l)
	if got := l.compactor.settledBelow(5); got != 1 {
		t.Errorf("compaction may pass offset %d, want 1", got)
	}
}

func abortEntry(producerID int64, first, marker, stableAfter ident.Offset) []byte {
	entry := abortindex.Transaction{ProducerID: producerID, First: first, Marker: marker, StableAfter: stableAfter}
	return entry.AppendTo(nil)
}
