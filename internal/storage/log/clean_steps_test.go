package log

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// dirtyLog has 40 records of 3 keys in 10 sealed segments.
func dirtyLog(t *testing.T) (*Log, *vfs.Mem, *Clean) {
	t.Helper()
	l, mem := newLog(t, Config{Settings: cleanSettings(0)})
	for i := range 40 {
		put(t, l, batch.NewBuilder(0, -1, 1000).Append(fmt.Appendf(nil, "k%d", i%3), []byte(strings.Repeat("x", 280))))
	}
	mustRoll(t, l)
	mustFlush(t, l)
	c, err := l.BeginClean(2000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)})
	if err != nil || len(l.Segments()) != 11 {
		t.Fatalf("segments %v, %v", l.Segments(), err)
	}
	return l, mem, c
}

// stepThrough drives a run as a node does, and calls between before each commit.
func stepThrough(t *testing.T, l *Log, c *Clean, between func(step int)) bool {
	t.Helper()
	more, err := c.Step()
	for step := 0; more && err == nil; step++ {
		between(step)
		if err = l.CommitClean(c); err == nil {
			more, err = c.Step()
		}
	}
	done, err := l.EndClean(c, err)
	if err != nil {
		t.Fatal(err)
	}
	return done
}

func TestCompactionOutlivesRetention(t *testing.T) {
	l, _, c := dirtyLog(t)
	done := stepThrough(t, l, c, func(step int) {
		if step < 4 { // deletes the segment that was just rewritten
			if err := l.SetStartOffset(l.Segments()[1]); err != nil {
				t.Fatal(err)
			}
		}
	})
	if left := keysAt(t, l); !done || len(left) != 3 || l.CleanOffset() != 40 {
		t.Fatalf("done %v up to %d, %d records left", done, l.CleanOffset(), len(left))
	}
}

func TestCompactionNeedsRoomForOneSegment(t *testing.T) {
	l, mem, c := dirtyLog(t)
	most := 0
	stepThrough(t, l, c, func(int) {
		entries, err := mem.ReadDir(l.Dir())
		if err != nil {
			t.Fatal(err)
		}
		copies := 0
		for _, e := range entries {
			if strings.Contains(e.Name(), logSuffix+".") {
				copies++
			}
		}
		most = max(most, copies)
	})
	if most != 1 {
		t.Fatalf("%d temporary or replaced segments at once", most)
	}
}

func TestOnlyATruncationIntoItsSegmentsEndsACompaction(t *testing.T) {
	for to, want := range map[ident.Offset]bool{41: true, 30: false} {
		l, _, c := dirtyLog(t)
		for range 2 {
			put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("k0"), []byte("v")))
		}
		done := stepThrough(t, l, c, func(step int) {
			if step == 4 {
				mustTruncate(t, l, to)
			}
		})
		if done != want || l.CleanOffset() < 12 {
			t.Errorf("truncated to %d: done %v, compacted up to %d", to, done, l.CleanOffset())
		}
	}
}

func TestMaxLagSealsASegmentWhoseEndIsNotCommitted(t *testing.T) {
	settings := cleanSettings(0)
	settings.Compaction.MaxLagMs = 500
	l, _ := newLog(t, Config{Settings: settings})
	for range 2 {
		put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("k"), []byte("v")))
	}
	if err := l.RollForCompaction(2000, 1); err != nil || len(l.Segments()) != 2 {
		t.Fatalf("segments %v, %v", l.Segments(), err)
	}
	if state, err := l.CleanState(2000, 1); err != nil || !state.Late || state.Overdue || state.DueBelow != 2 {
		t.Fatalf("%+v, %v", state, err)
	}
}

func TestTombstoneIsHeldAndItsRemovalIsRemembered(t *testing.T) {
	cfg := Config{Settings: cleanSettings(0)}
	l, mem := newLog(t, cfg)
	put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("k"), []byte("v")).Append([]byte("k"), nil))
	run := func(holdFrom ident.Offset) CleanStats {
		put(t, l, batch.NewBuilder(0, -1, 1000).Append([]byte("other"), []byte("v")))
		mustRoll(t, l)
		mustFlush(t, l)
		c, err := l.BeginClean(2000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)})
		if err != nil {
			t.Fatal(err)
		}
		c.HoldTombstones(holdFrom)
		stepThrough(t, l, c, func(int) {})
		return c.Stats
	}
	run(0)
	if stats := run(1); stats.HeldTombstones != 1 || stats.FirstHeld != 1 || keysAt(t, l)[1] != "k=" || l.TombstonesRemovedBelow() != 0 {
		t.Fatalf("%+v, records %v", stats, keysAt(t, l))
	}
	run(2)
	l, _ = mustOpen(t, mem.CrashClone(nil, 0), cfg)
	if _, kept := keysAt(t, l)[1]; kept || l.TombstonesRemovedBelow() != 2 {
		t.Fatalf("records %v, tombstones removed below %d", keysAt(t, l), l.TombstonesRemovedBelow())
	}
}

func TestFollowerKnowsWhetherItMissesTombstones(t *testing.T) {
	l, mem := newLog(t, Config{})
	follow := func(leaderRemoved ident.Offset) {
		if err := l.FollowCompaction(leaderRemoved, CompactionBasis{1, leaderRemoved}); err != nil {
			t.Fatal(err)
		}
		mustFollow(t, l, fetched(l.EndOffset(), 1, 10))
	}
	want := func(safeUpTo ident.Offset, why string) {
		t.Helper()
		if l.MissesTombstones(safeUpTo) || !l.MissesTombstones(safeUpTo+1) {
			t.Fatalf("%s: want it to miss tombstones only above %d; marks %+v", why, safeUpTo, l.compactor.tombstones)
		}
	}
	if l.MissesTombstones(100) {
		t.Fatal("an empty log misses tombstones")
	}
	follow(100)
	want(100, "copying a compacted log")
	mustFlush(t, l)
	l, _ = mustOpen(t, mem.CrashClone(nil, 0), Config{})
	want(100, "after a restart")
	follow(60)
	want(60, "copying from a leader that may still have values deleted above 60")
	mustTruncate(t, l, 10)
	want(10, "after a truncation")
	if got := l.CompactionBasis(); got != (CompactionBasis{1, 100}) {
		t.Fatalf("relies on %+v, want the first leader's 100 offsets", got)
	}
	if err := l.AssignEpoch(2); err != nil || l.TombstonesRemovedBelow() != 10 {
		t.Fatalf("leads with tombstones removed below %d, beyond its end: %v", l.TombstonesRemovedBelow(), err)
	}
}

func TestFlippedBitInTombstoneMarksIsDetected(t *testing.T) {
	data := tombstoneMarks{120, 64, CompactionBasis{3, 150}}.encode()
	for bit := range 8 * len(data) {
		data[bit/8] ^= 1 << (bit % 8)
		if m, err := decodeTombstoneMarks(data); err == nil {
			t.Errorf("%q decodes as %+v", data, m)
		}
		data[bit/8] ^= 1 << (bit % 8)
	}
}

// volume reports a fixed amount of free space.
type volume struct {
	vfs.FS
	free int64
}

func (v volume) Space(string) (vfs.Space, error) {
	return vfs.Space{FreeBytes: v.free, TotalBytes: 1 << 30}, nil
}

func TestCompactionLeavesRoomForWhatAnotherRunIsWriting(t *testing.T) {
	for other, want := range map[int64]error{0: nil, 2990: ErrNoRoom} {
		l, mem, c := dirtyLog(t)
		var writing atomic.Int64
		writing.Store(other)
		c.fsys, c.options.Writing = volume{mem, 3000}, &writing // room for 2 of the 10 segments
		if _, err := l.EndClean(c, c.Run()); !errors.Is(err, want) || writing.Load() != other {
			t.Errorf("with %d bytes of another run: %v, %d bytes still reserved", other, err, writing.Load())
		}
	}
}
