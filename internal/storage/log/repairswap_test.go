package log

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// copyFrom returns the batches of a log's segment from an offset on.
func copyFrom(t *testing.T, source *Log, from ident.Offset) Copy {
	t.Helper()
	chunk, err := source.Read(from, 1<<20, source.EndOffset(), true)
	if err != nil {
		t.Fatal(err)
	}
	defer chunk.Release()
	batches, err := chunk.AppendTo(nil)
	if err != nil {
		t.Fatal(err)
	}
	return Copy{Batches: batches, Compaction: new(source.CompactionState())}
}

// accepting returns a repair that has accepted one copy, and is complete.
func accepting(t *testing.T, l *Log, from ident.Offset, c Copy) *Repair {
	t.Helper()
	mustFlush(t, l)
	r, err := l.BeginRepair(from, CleanOptions{})
	if err == nil {
		err = r.Accept(c)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.Stop()
	return r
}

// abortedAfterLoss returns a log that lacks the offsets 0 and 2, and has replayed the abort marker of offset 2 without it.
func abortedAfterLoss(t *testing.T, fault func(op, path string) error) (l, source *Log, m *vfs.Mem) {
	t.Helper()
	source, m = newLog(t, Config{})
	for _, b := range []*batch.Builder{outside("lost", "0"), outside("a", "1"), inTransaction(1, 0, 0, "aborted", "2"), outside("b", "3")} {
		put(t, source, b)
		mustRoll(t, source)
	}
	mustFlush(t, source)
	m = m.CrashClone(nil, 100)
	removeSegment(t, m, 0)
	removeSegment(t, m, 2)
	for _, base := range []ident.Offset{1, 3, 4} {
		if err := m.Remove("/data/t-0/" + logfile.Name(base, snapshotSuffix)); err != nil {
			t.Fatal(err)
		}
	}
	l, _ = mustOpen(t, vfs.Inject(m, fault), Config{RecoveryPoint: 4})
	mustMark(t, l, batch.Marker{ProducerID: 1})
	return l, source, m
}

func TestNoCrashOfARepairExposesAbortedRecordsAlthoughEarlierOnesAreLost(t *testing.T) {
	for crashAt, done := 0, false; !done; crashAt++ {
		opsLeft := -1
		l, source, m := abortedAfterLoss(t, func(op, _ string) error {
			switch {
			case op == vfs.OpRead || op == vfs.OpStat || op == vfs.OpReadDir || opsLeft < 0:
			case opsLeft == 0:
				return errPowerLost
			default:
				opsLeft--
			}
			return nil
		})
		mustRoll(t, l)
		put(t, l, outside("c", "5"))
		mustRoll(t, l)
		r := accepting(t, l, 2, copyFrom(t, source, 2))
		opsLeft = crashAt
		done, _ = r.End(r.Write())
		for _, keptPercent := range []int{0, 50, 100} {
			l, _ := mustOpen(t, m.CrashClone(rand.New(rand.NewPCG(uint64(crashAt), 1)), keptPercent), Config{RecoveryPoint: 6})
			if err := l.SetStartOffset(1); err != nil {
				t.Fatal(err)
			}
			if l.Damaged() {
				r := accepting(t, l, 2, copyFrom(t, source, 2))
				if done, err := r.End(r.Write()); !done {
					t.Fatal(err)
				}
			}
			expectCommitted(t, l, "a=1", "b=3", "c=5")
		}
	}
}

func TestRepairedRecordsOfAnAbortedTransactionStayHiddenAlthoughEarlierOnesAreLost(t *testing.T) {
	for _, deleteFirst := range []bool{false, true} {
		l, source, _ := abortedAfterLoss(t, func(string, string) error { return nil })
		deleteLost := func() {
			if err := l.SetStartOffset(1); err != nil {
				t.Fatal(err)
			}
		}
		if deleteFirst {
			deleteLost()
		}
		r := accepting(t, l, 2, copyFrom(t, source, 2))
		if done, err := r.End(r.Write()); !done {
			t.Fatal(err)
		}
		deleteLost()
		expectCommitted(t, l, "a=1", "b=3")
	}
}

func TestRepairDuringAVerificationLeavesNoBatchUnchecked(t *testing.T) {
	source, m := newLog(t, Config{})
	for _, key := range []string{"a", "b", "c"} {
		put(t, source, outside(key, "value"))
	}
	mustRoll(t, source)
	mustFlush(t, source)
	m = m.CrashClone(nil, 100)
	l, _ := mustOpen(t, m, Config{RecoveryPoint: 3})
	patch(t, m, logfile.Name(0, logSuffix), flipAt(-1))
	scrubAll(t, l)
	patch(t, m, logfile.Name(0, logSuffix), flipAt(batch.CRCStart))

	l.SuspectAll()
	mustRepair(t, l, copyFrom(t, source, 2))
	for l.Suspects() {
		scrub := l.BeginScrub(1 << 20)
		if _, err := l.EndScrub(scrub, scrub.Run()); err != nil {
			t.Fatal(err)
		}
	}
	if damage := l.Damage(); len(damage) != 1 || damage[0].From != 0 || damage[0].To != 1 {
		t.Errorf("the verification found %v, want offset 0", damage)
	}
}

func TestRepairDoesNotBeginToCopyASegmentThatCannotFit(t *testing.T) {
	source, m := newLog(t, Config{})
	for range 40 {
		put(t, source, outside("k", strings.Repeat("v", 100<<10)))
	}
	mustRoll(t, source)
	mustFlush(t, source)
	m = m.CrashClone(nil, 100)
	name := "/data/t-0/" + logfile.Name(0, logSuffix)
	data, err := vfs.ReadFile(m, name)
	if err == nil {
		data[100] ^= 1
		err = vfs.WriteFile(m, name, data, true)
	}
	if err != nil {
		t.Fatal(err)
	}
	l, _ := mustOpen(t, m, Config{RecoveryPoint: 40})
	scrubAll(t, l)
	m.SetCapacity("/data", 7<<20)
	r := accepting(t, l, 0, copyFrom(t, source, 0))
	if _, err := r.End(r.Write()); !errors.Is(err, ErrNoRoom) || r.run.Stats.BytesWritten > 1<<20 {
		t.Fatalf("the attempt has written %d bytes: %v", r.run.Stats.BytesWritten, err)
	}
}

func TestRepairKeepsATombstoneMarkThatANewLeaderHasLowered(t *testing.T) {
	m, segments := filled(t)
	source, _ := mustOpen(t, m.CrashClone(nil, 100), small)
	removeSegment(t, m, segments[1])
	cfg := flushedSmall()
	cfg.Compaction = cleanSettings(10).Compaction
	l, _ := mustOpen(t, m, cfg)
	// The log is copying that of a leader which has removed tombstones up to offset 100.
	l.compactor.tombstones = tombstoneMarks{removedBelow: 100, purgedBelow: 100}
	c := copyFrom(t, source, segments[1])
	c.Compaction.PurgedBelow = 100
	r := accepting(t, l, segments[1], c)
	if err := l.FollowCompaction(0, CompactionBasis{}); err != nil {
		t.Fatal(err)
	}
	if done, err := r.End(r.Write()); !done {
		t.Fatal(err)
	}
	if !l.compactor.missesTombstones(100) {
		t.Fatalf("the marks %+v hide that the new leader's values can outlast their tombstones", l.compactor.tombstones)
	}
}
