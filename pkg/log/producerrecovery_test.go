package log

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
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
					err = m.Remove(l.producers.path(at))
				case torn:
					err = vfs.WriteFile(m, l.producers.path(at), want[at][:20], false)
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
				if got, err := vfs.ReadFile(afterPowerLoss, l.producers.path(at)); err != nil || !bytes.Equal(got, snapshot) {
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
	for seed := range uint64(50) {
		expectRetryKnown(t, m.CrashClone(rand.New(rand.NewPCG(seed, 1)), 50), Config{RecoveryPoint: 1})
	}
}

func TestCompactedLogRecoversALostSnapshot(t *testing.T) {
	cfg := Config{Settings: cleanSettings(1000)}
	l, m := newLog(t, cfg)
	put(t, l, firstKeyedBatch())
	mustRoll(t, l)
	l.Abandon()
	if err := m.Remove(l.producers.path(1)); err != nil {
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
	commit := func(producer int64) {
		put(t, l, inTransaction(producer, 0, 0, "a", "b"))
		mustMark(t, l, batch.Marker{ProducerID: producer, Commit: true})
	}
	commit(7)
	mustRoll(t, l)
	mustFlush(t, l)
	compact(t, l, 5000)
	commit(8) // Recovery rebuilds the abort indexes on both sides of the remaining snapshot.
	cfg.StartOffset, cfg.CleanOffset = l.StartOffset(), l.compactor.clean
	l.Abandon()
	expectRetryKnown(t, m, cfg)
}
