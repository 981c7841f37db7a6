package log

import (
	"runtime"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
)

// rollCycle appends, rolls and flushes. With trim, it also deletes the oldest segment, as size retention does.
func rollCycle(t *testing.T, l *Log, trim bool) {
	t.Helper()
	size := l.Size()
	mustAppend(t, l, 1, 1, 20)
	if err := l.Roll(); err != nil {
		t.Fatal(err)
	}
	mustFlush(t, l)
	if !trim {
		return
	}
	if n, _, err := l.DeleteOldSegments(0, Limits{Ms: -1, Bytes: size}, l.EndOffset()); n != 1 || err != nil {
		t.Fatalf("retention deleted %d segments: %v", n, err)
	}
}

// unsyncedDirs skips directory syncs, for which vfs.Mem copies all entries.
type unsyncedDirs struct{ vfs.FS }

func (unsyncedDirs) SyncDir(string) error { return nil }

func TestRollAllocatesNoMoreInALongLog(t *testing.T) {
	for _, trim := range []bool{false, true} {
		l, _ := mustOpen(t, unsyncedDirs{vfs.NewMem()}, Config{})
		bytesPerRollAt := func(segments int) uint64 {
			for len(l.segments) < segments {
				rollCycle(t, l, false)
			}
			const rolls = 1000
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for range rolls {
				rollCycle(t, l, trim)
			}
			runtime.ReadMemStats(&after)
			return (after.TotalAlloc - before.TotalAlloc) / rolls
		}
		if short, long := bytesPerRollAt(10), bytesPerRollAt(5000); long > 2*short {
			t.Errorf("with retention %t, a roll allocates %d bytes at 10 segments and %d at 5,000", trim, short, long)
		}
	}
}

// Any access to one of the hidden segments would panic.
func TestRollFlushAndRetentionVisitOnlyTheEndsOfTheLog(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMem(), Config{})
	for range 100 {
		rollCycle(t, l, false)
	}
	hidden := append([]*segment(nil), l.segments[10:90]...)
	clear(l.segments[10:90])
	for range 5 {
		rollCycle(t, l, true)
	}
	copy(l.segments[5:], hidden)
	if got := check(t, l); len(got) != 100 || l.StartOffset() != 5 {
		t.Errorf("%d records from offset %d, want 100 from 5", len(got), l.StartOffset())
	}
	if stored := int64(len(readAll(t, l, 1<<20))); l.Size() != stored {
		t.Errorf("the size is %d, and the log has %d bytes", l.Size(), stored)
	}
}
