package log

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func batchAt(o ident.Offset) []byte {
	return batch.NewBuilder(o, 1, 1000).Append(nil, value(1, o, 50)).Build()
}

// A follower copies the gaps of a compacted log. The topic may have been switched to delete since, so only the log
// itself can show that they are valid, and no later batch confirms the offset of the last one.
func TestGapBeforeTheLastBatchOfAFollowerIsNotCorruptionAfterACrash(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 7))
	for _, restarts := range []int{0, 1} {
		for _, flushed := range []bool{false, true} {
			for _, keep := range []int{0, 30, 60, 100} {
				cfg := small
				l, m := newLog(t, cfg)
				mustAppend(t, l, 1, 3, 50)
				mustFlush(t, l)
				end := ident.Offset(3)
				for range restarts { // what was met in an earlier life is still known
					if _, err := l.AppendAsFollower(batchAt(end + 5)); err != nil {
						t.Fatal(err)
					}
					end += 6
					mustFlush(t, l)
					cfg.RecoveryPoint = end
					l, _ = mustOpen(t, m, cfg)
				}
				if _, err := l.AppendAsFollower(batchAt(end + 300)); err != nil {
					t.Fatal(err)
				}
				if flushed {
					mustFlush(t, l)
					end = l.EndOffset()
					cfg.RecoveryPoint = end
				}
				m = m.CrashClone(rng, keep)
				l, rec := mustOpen(t, m, cfg)
				if l.Damaged() || l.EndOffset() < end || keep == 100 && rec.Repaired() {
					t.Fatalf("restarts %d, flushed %v, %d %% kept: ends at %d, want %d; %v; %v", restarts, flushed, keep, l.EndOffset(), end, l.Damage(), rec.Repairs)
				}
			}
		}
	}
}

// Compaction leaves the gaps itself. Where it reached is written down later, by the owner, and not for ever.
func TestGapsOfACompactedLogAreKnownAfterItsPolicyChanged(t *testing.T) {
	l, m := newLog(t, Config{Settings: cleanSettings(0)})
	for range 3 {
		put(t, l, batch.NewBuilder(l.EndOffset(), 0, 1000).AppendAt(1000, []byte("k"), []byte("v")))
	}
	mustRoll(t, l)
	mustFlush(t, l)
	compact(t, l, 1000)
	if _, err := m.Stat("/data/t-0/" + GapsFile); err != nil {
		t.Fatal(err)
	}
	again, _ := mustOpen(t, m, small)
	if !again.gaps.possible() {
		t.Error("gaps are forgotten")
	}
}

func TestGapIsNotWrittenBeforeItIsNoted(t *testing.T) {
	var order []string
	m := vfs.NewMem()
	l, _ := mustOpen(t, vfs.Inject(m, func(op, path string) error {
		switch op {
		case vfs.OpWrite, vfs.OpSync, vfs.OpSyncDir:
			order = append(order, op)
		}
		return nil
	}), small)
	mustAppend(t, l, 1, 1, 50)
	order = nil
	for range 2 {
		if _, err := l.AppendAsFollower(batchAt(l.EndOffset() + 1)); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{vfs.OpSync, vfs.OpSyncDir, vfs.OpWrite, vfs.OpWrite}; !slices.Equal(order, want) {
		t.Errorf("%v, want %v", order, want)
	}
}
