package log

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const testReserveBytes = 1 << 20

var noLimits = Limits{Ms: -1, Bytes: -1}

// fillVolume leaves only the reserve free.
func fillVolume(t *testing.T, m *vfs.Mem) {
	t.Helper()
	m.SetCapacity("/data", 1<<30)
	space, err := m.Space("/data")
	if err != nil {
		t.Fatal(err)
	}
	m.SetCapacity("/data", space.TotalBytes-space.FreeBytes+testReserveBytes)
}

// newGuardedLog returns a log that fails the test if it uses more than 5/8 of the reserve, indexes included.
func newGuardedLog(t *testing.T, cfg Config) (*Log, *vfs.Mem) {
	t.Helper()
	m := vfs.NewMem()
	l, _ := mustOpen(t, vfs.Inject(m, func(op, path string) error {
		if op != vfs.OpSync {
			return nil
		}
		if space, err := m.Space("/data"); err == nil && space.FreeBytes < testReserveBytes*3/8 {
			t.Errorf("%d bytes are free at the sync of %s", space.FreeBytes, path)
		}
		return nil
	}), cfg)
	return l, m
}

// splitAll splits as long as it is needed, and returns the number of pieces.
func splitAll(t *testing.T, l *Log, r Reclaim) (pieces int) {
	t.Helper()
	r.ReserveBytes = testReserveBytes
	if err := r.Seal(l); err != nil {
		t.Fatal(err)
	}
	mustFlush(t, l)
	for ; ; pieces++ {
		s, err := r.BeginSplit(l, CleanOptions{VolumeFull: true})
		done := false
		if s != nil {
			done, err = s.End(s.Run())
		}
		if err != nil {
			t.Fatal(err)
		}
		if !done {
			return pieces
		}
	}
}

func TestPartOfTheActiveSegmentIsFreedWithinTheReserve(t *testing.T) {
	const records, recordBytes = 400, 10_000
	for name, test := range map[string]struct {
		reclaim     Reclaim
		deleteBelow ident.Offset
	}{
		"retention.bytes": {reclaim: Reclaim{HighWatermark: records, Retention: Limits{Ms: -1, Bytes: 1_010_000}}},
		"retention.ms":    {reclaim: Reclaim{HighWatermark: records, NowMs: 1400, Retention: Limits{Ms: 100, Bytes: -1}}},
		"uncommitted end": {reclaim: Reclaim{HighWatermark: 300, NowMs: 9000, Retention: Limits{Ms: 100, Bytes: -1}}},
		"DeleteRecords":   {reclaim: Reclaim{HighWatermark: records, Retention: noLimits}, deleteBelow: 300},
		"upload":          {reclaim: Reclaim{HighWatermark: records, Retention: noLimits, Uploaded: 300}},
	} {
		t.Run(name, func(t *testing.T) {
			l, m := newGuardedLog(t, Config{})
			for range records {
				mustAppend(t, l, 1, 1, recordBytes)
			}
			fillVolume(t, m)
			r := test.reclaim
			if err := l.SetStartOffset(test.deleteBelow); err != nil {
				t.Fatal(err)
			}
			splitAll(t, l, r)
			if _, _, err := l.DeleteOldSegments(r.NowMs, r.Retention, r.HighWatermark); err != nil {
				t.Fatal(err)
			}
			if r.Uploaded > 0 {
				end, err := l.EvictionEnd(0, Limits{Ms: -1}, r.Uploaded)
				if err := errors.Join(err, l.SetStartOffset(end)); err != nil {
					t.Fatal(err)
				}
			}
			if first := l.Segments()[0]; first < 298 || first > 300 || len(check(t, l)) < 100 {
				t.Errorf("the segments begin at %d, want the last index entry up to 300", first)
			}
			if pieces := splitAll(t, l, r); pieces > 0 {
				t.Errorf("%d more pieces were split off", pieces)
			}
		})
	}
}

func TestLiveRecordsAreNotCopiedOnAFullVolume(t *testing.T) {
	l, m := newGuardedLog(t, Config{})
	for range 400 {
		mustAppend(t, l, 1, 1, 10_000)
	}
	fillVolume(t, m)
	r := Reclaim{HighWatermark: 400, NowMs: 1110, Retention: Limits{Ms: 100, Bytes: 1 << 30}} // 10 records have expired
	if splitAll(t, l, r); len(l.Segments()) != 1 {
		t.Errorf("segments %v", l.Segments())
	}
}

func TestActiveSegmentIsCompactedWithinTheReserve(t *testing.T) {
	for name, test := range map[string]struct {
		keys, wantRecords int
		highWatermark     ident.Offset
	}{
		"few live records":                   {keys: 5, highWatermark: 400, wantRecords: 5},
		"more live records than the reserve": {keys: 100, highWatermark: 400, wantRecords: 100},
		"uncommitted end":                    {keys: 5, highWatermark: 390, wantRecords: 5 + 10},
		"only live records":                  {keys: 400, highWatermark: 400, wantRecords: 400},
	} {
		t.Run(name, func(t *testing.T) {
			settings := cleanSettings(0)
			settings.SegmentBytes, settings.IndexIntervalBytes = 1<<30, 4096
			l, m := newGuardedLog(t, Config{Settings: settings})
			for i := range 400 {
				put(t, l, batch.NewBuilder(0, -1, 10_000).Append(fmt.Appendf(nil, "k%d", i%test.keys), make([]byte, 10_000)))
			}
			fillVolume(t, m)
			for done, runs := false, 0; !done; runs++ {
				splitAll(t, l, Reclaim{NowMs: 2000, HighWatermark: test.highWatermark, Retention: noLimits})
				c, err := l.BeginClean(2000, test.highWatermark, CleanOptions{Map: NewOffsetMap(0), VolumeFull: true})
				if c == nil || runs == 3 {
					t.Fatalf("run %d: %v; segments %v", runs, err, l.Segments())
				}
				for more := true; more && err == nil; {
					if more, err = c.Step(); more {
						err = l.CommitClean(c)
					}
				}
				if done, err = l.EndClean(c, err); err != nil {
					t.Fatal(err)
				}
			}
			got := slices.Sorted(maps.Keys(keysAt(t, l)))
			if len(got) != test.wantRecords || got[0] != ident.Offset(400-test.wantRecords) {
				t.Errorf("records %v remain, want the last %d", got, test.wantRecords)
			}
		})
	}
}

// transactionalLog appends overlapping transactions of 2 producers, of which every third is aborted.
func transactionalLog(t *testing.T, l *Log) {
	t.Helper()
	var sequences [2]int32
	for i := range 60 {
		p := i % 2
		put(t, l, inTransaction(int64(p), 0, sequences[p], "k", fmt.Sprint(i, strings.Repeat("x", 25_000))))
		sequences[p]++
		if i%7 < 2 || i >= 58 {
			mustMark(t, l, batch.Marker{ProducerID: int64(p), Commit: i%3 > 0})
		}
	}
}

func TestSplitSurvivesACrashAtEveryStep(t *testing.T) {
	skipSweepUnderRace(t)
	m, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 2))
	var verify func(op, path string)
	l, _ := mustOpen(t, vfs.Inject(m, func(op, path string) error {
		if verify != nil && op != vfs.OpRead && op != vfs.OpStat && op != vfs.OpClose {
			verify(op, path)
		}
		return nil
	}), Config{})
	transactionalLog(t, l)
	mustRoll(t, l)
	mustFlush(t, l)
	end, raw, committed := l.EndOffset(), readAll(t, l, 1<<20), len(consumeCommitted(t, l, 0, 3000))
	fillVolume(t, m)
	finished := 0
	verify = func(op, path string) {
		for _, keep := range []int{0, 50, 50, 100} {
			cfg, disk := Config{RecoveryPoint: end * ident.Offset(rng.IntN(2))}, m.CrashClone(rng, keep)
			if rng.IntN(2) == 0 {
				disk = crashInRecovery(disk, cfg, rng)
			}
			after, rec := mustOpen(t, disk, cfg)
			if after.Damaged() || !bytes.Equal(readAll(t, after, 1<<20), raw) || len(consumeCommitted(t, after, 0, 3000)) != committed {
				t.Fatalf("before %s %s, keeping %d%%: records differ after %v", op, path, keep, rec.Repairs)
			}
			if slices.Contains(rec.Repairs, "finished the split of segment 0") {
				finished++
			}
		}
	}
	pieces := splitAll(t, l, Reclaim{HighWatermark: end, Uploaded: 25, Retention: noLimits})
	verify("the", "end")
	if pieces < 3 || finished == 0 || len(consumeCommitted(t, l, 0, 3000)) != committed {
		t.Errorf("%d pieces, %d splits finished by recovery", pieces, finished)
	}
}

func TestTruncationIntoAPieceKeepsTheProducersOfTheDeletedHead(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, inTransaction(7, 0, 0, "k", "open"))
	for range 100 {
		mustAppend(t, l, l.LatestEpoch(), 1, 10_000)
	}
	fillVolume(t, m)
	if err := l.SetStartOffset(80); err != nil {
		t.Fatal(err)
	}
	splitAll(t, l, Reclaim{HighWatermark: 80, Retention: noLimits})
	mustTruncate(t, l, 82)
	if l.Segments()[0] == 0 || !l.Producers().HasOpenTransaction(7) {
		t.Errorf("segments %v, producers %v", l.Segments(), l.Producers().States())
	}
}

func TestTruncationCancelsASplit(t *testing.T) {
	l, m := newLog(t, Config{})
	for range 100 {
		mustAppend(t, l, 1, 1, 10_000)
	}
	mustRoll(t, l)
	mustFlush(t, l)
	fillVolume(t, m)
	s, err := Reclaim{HighWatermark: 50, Uploaded: 50, Retention: noLimits}.BeginSplit(l, CleanOptions{VolumeFull: true})
	if s == nil {
		t.Fatal(err)
	}
	err = s.Run()
	mustTruncate(t, l, 95)
	if done, err := s.End(err); done || err != nil || len(check(t, l)) != 95 {
		t.Errorf("done %v, segments %v: %v", done, l.Segments(), err)
	}
}

func TestSplitRebuildsALostAbortIndex(t *testing.T) {
	for _, lostBefore := range []string{"Run", "End"} {
		t.Run(lostBefore, func(t *testing.T) {
			l, m := newLog(t, Config{})
			transactionalLog(t, l)
			mustRoll(t, l)
			mustFlush(t, l)
			committed := len(consumeCommitted(t, l, 0, 3000))
			fillVolume(t, m)
			loseBefore := func(step string) {
				if step != lostBefore {
					return
				}
				if err := m.Remove(firstAbortIndex); err != nil {
					t.Fatal(err)
				}
			}
			r := Reclaim{HighWatermark: l.EndOffset(), Uploaded: 25, Retention: noLimits}
			s, err := r.BeginSplit(l, CleanOptions{VolumeFull: true})
			if s == nil {
				t.Fatal(err)
			}
			loseBefore("Run")
			err = s.Run()
			loseBefore("End")
			if _, err := s.End(err); err != nil {
				t.Fatal(err)
			}
			if pieces, got := splitAll(t, l, r), len(consumeCommitted(t, l, 0, 3000)); pieces == 0 || got != committed {
				t.Errorf("%d more pieces, and %d committed records instead of %d", pieces, got, committed)
			}
		})
	}
}
