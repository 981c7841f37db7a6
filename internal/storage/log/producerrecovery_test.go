package log

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestRecoveryLeavesADurableSnapshotAtEverySegment(t *testing.T) {
	const kept, lost, torn = 0, 1, 2
	for _, fates := range [][]int{{kept, kept, kept}, {lost, lost, lost}, {torn, kept, lost}, {kept, lost, kept}, {kept, torn, torn}} {
		t.Run(fmt.Sprint(fates), func(t *testing.T) {
			l, m := newLog(t, Config{})
			want := map[ident.Offset][]byte{}
			for i, fate := range fates {
				produce(t, l, 9, 0, int32(i), 1)
				mustRoll(t, l)
				at := l.EndOffset()
				want[at] = mustSnapshot(t, l, at, 1<<20)
				var err error
				switch fate {
				case lost:
					err = m.Remove(l.producers.SnapshotPath(at))
				case torn:
					err = vfs.WriteFile(m, l.producers.SnapshotPath(at), want[at][:20], false)
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			produce(t, l, 9, 0, 3, 1)
			l.Abandon()

			l, _ = mustOpen(t, m, Config{})
			if info := produce(t, l, 9, 0, 3, 1); !info.Duplicate {
				t.Errorf("a retry of the last batch got %+v", info)
			}
			afterPowerLoss := m.CrashClone(rand.New(rand.NewPCG(1, 1)), 0)
			for at, snapshot := range want {
				if got, err := vfs.ReadFile(afterPowerLoss, l.producers.SnapshotPath(at)); err != nil || !bytes.Equal(got, snapshot) {
					t.Errorf("the snapshot at %d is %x, %v, want %x", at, got, err, snapshot)
				}
			}
		})
	}
}

// firstKeyedBatch is the batch at offset 0 that expectRetryKnown resends.
func firstKeyedBatch() *batch.Builder {
	return batch.NewBuilder(0, -1, 1000).Producer(9, 0, 0).Append([]byte("k"), []byte("v"))
}

func expectRetryKnown(t *testing.T, m *vfs.Mem, cfg Config) {
	t.Helper()
	l, _ := mustOpen(t, m, cfg)
	if info, err := l.AppendAsLeader(firstKeyedBatch().Build(), 1); err != nil || !info.Duplicate || info.First != 0 {
		t.Fatalf("a retry got %+v, %v", info, err)
	}
}

func expectRetryKnownAfterPowerLoss(t *testing.T, m *vfs.Mem, cfg Config) {
	t.Helper()
	for seed := range uint64(200) {
		expectRetryKnown(t, m.CrashClone(rand.New(rand.NewPCG(seed, 1)), 50), cfg)
	}
}

func commitKey(t *testing.T, l *Log, producer int64, key string) {
	t.Helper()
	put(t, l, inTransaction(producer, 0, 0, key, "b"))
	mustMark(t, l, batch.Marker{ProducerID: producer, Commit: true})
}

func expireAll(t *testing.T, l *Log) {
	t.Helper()
	if _, _, err := l.DeleteOldSegments(1<<50, Limits{Ms: 1, Bytes: -1}, l.EndOffset()); err != nil || l.Size() > 0 {
		t.Fatalf("retention left %d bytes: %v", l.Size(), err)
	}
}

func TestProducersSurviveAPowerLossAfterRetention(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, firstKeyedBatch())
	mustFlush(t, l)
	expireAll(t, l)
	expectRetryKnownAfterPowerLoss(t, m, Config{RecoveryPoint: 1})
}

func TestProducersSurviveAPowerLossAfterRetentionOfUnflushedSegments(t *testing.T) {
	l, m := newLog(t, Config{})
	put(t, l, firstKeyedBatch())
	expireAll(t, l)
	mustFlush(t, l)
	for producer := range int64(2) {
		put(t, l, batch.NewBuilder(0, -1, 1000).Producer(producer, 0, 0).Append(nil, nil))
		mustRoll(t, l)
	}
	expireAll(t, l)
	expectRetryKnownAfterPowerLoss(t, m, Config{RecoveryPoint: 1, StartOffset: 1})
}

func TestCompactedLogRecoversALostSnapshot(t *testing.T) {
	cfg := Config{Settings: cleanSettings(1000)}
	l, m := newLog(t, cfg)
	put(t, l, firstKeyedBatch())
	mustRoll(t, l)
	l.Abandon()
	if err := m.Remove(l.producers.SnapshotPath(1)); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, m, cfg)
	expireAll(t, l)
	l.Abandon()
	expectRetryKnown(t, m, cfg)
}

func TestProducersSurviveACrashAfterTheCleanerRemovesTheFirstSnapshot(t *testing.T) {
	cfg := Config{Settings: cleanSettings(1000)}
	l, m := newLog(t, cfg)
	put(t, l, firstKeyedBatch())
	expireAll(t, l)
	commitKey(t, l, 7, "a")
	mustRoll(t, l)
	mustFlush(t, l)
	compact(t, l, 5000)
	commitKey(t, l, 8, "a") // Recovery rebuilds the abort indexes on both sides of the remaining snapshot.
	cfg.StartOffset, cfg.CleanOffset = l.StartOffset(), l.compactor.clean
	l.Abandon()
	expectRetryKnown(t, m, cfg)
}

func TestProducersSurviveAPowerLossAfterCompactionUpToAnUnsyncedSnapshot(t *testing.T) {
	cfg := Config{Settings: cleanSettings(1000)}
	l, m := newLog(t, cfg)
	put(t, l, firstKeyedBatch())
	expireAll(t, l)
	commitKey(t, l, 1, "a")
	commitKey(t, l, 2, "a")
	mustFlush(t, l)
	mustRoll(t, l)
	c, err := l.BeginClean(5000, l.EndOffset(), CleanOptions{Map: NewOffsetMap(0)})
	if c == nil {
		t.Fatalf("compaction did not begin: %v", err)
	}
	if done, err := l.EndClean(c, c.Run()); !done {
		t.Fatalf("compaction did not finish: %v", err)
	}
	cfg.StartOffset, cfg.RecoveryPoint = l.StartOffset(), l.FlushedOffset()
	expectRetryKnownAfterPowerLoss(t, m, cfg)
}

func TestProducersSurviveTwoCrashesWithAStaleCleanOffset(t *testing.T) {
	cfg := Config{Settings: cleanSettings(1000)}
	cfg.SegmentBytes = 200
	l, m := newLog(t, cfg)
	put(t, l, firstKeyedBatch())
	expireAll(t, l)
	for producer, key := range []string{"a", "a", "c", "d"} {
		commitKey(t, l, int64(producer), key)
		mustRoll(t, l)
	}
	compact(t, l, 5000)
	commitKey(t, l, 8, "z")
	cfg.StartOffset = l.StartOffset()
	l.Abandon()
	l, _ = mustOpen(t, m, cfg)
	l.Abandon()
	expectRetryKnown(t, m, cfg)
}

func TestUnreadableSnapshotIsNotTakenForAnEmptyOne(t *testing.T) {
	var failure error
	l, _ := mustOpen(t, vfs.Inject(vfs.NewMem(), func(_, _ string) error { return failure }), Config{})
	put(t, l, firstKeyedBatch())
	mustRoll(t, l)
	mustFlush(t, l)
	failure = syscall.EIO
	if data, err := l.ProducerSnapshot(1, 1<<20); !errors.Is(err, failure) {
		t.Errorf("got %x, %v, want the read error", data, err)
	}
}

func TestSecuringASnapshotDoesNotMakeTheNewStartDurable(t *testing.T) {
	l, _ := newLog(t, Config{})
	put(t, l, firstKeyedBatch())
	if expireAll(t, l); l.DurableStartOffset() != 0 {
		t.Errorf("the start %d counts as durable, but a crash can still bring back the segment before it", l.DurableStartOffset())
	}
}
