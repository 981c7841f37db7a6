package log

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// fetched is a batch of n records as a leader has stored it.
func fetched(o ident.Offset, e ident.Epoch, n int) []byte {
	raw := records(o, e, n, 20)
	batch.SetBaseOffset(raw, o)
	batch.SetLeaderEpoch(raw, e)
	return raw
}

func mustFollow(t tb, l *Log, batches ...[]byte) {
	t.Helper()
	if _, err := l.AppendAsFollower(slices.Concat(batches...)); err != nil {
		t.Fatal(err)
	}
}

// A follower with the acknowledged log start 5 continues with the log of a leader that was elected uncleanly.
func TestLogStartSurvivesEveryCrashWhileAnEmptyLogFollowsAnotherHistory(t *testing.T) {
	for name, c := range map[string]struct {
		empty func(*Log) error
		first []byte
	}{
		"truncated to the start":      {func(l *Log) error { return l.Truncate(5) }, fetched(5, 0, 3)},
		"start inside a batch":        {func(l *Log) error { return l.Truncate(5) }, fetched(3, 0, 5)},
		"reset, start inside a batch": {func(l *Log) error { return l.TruncateFully(5) }, fetched(3, 0, 5)},
	} {
		t.Run(name, func(t *testing.T) {
			mem, cfg, armed := vfs.NewMem(), Config{}, false
			cfg.LowerCheckpoints = func(_, start ident.Offset) error { cfg.StartOffset = min(cfg.StartOffset, start); return nil }
			rng := rand.New(rand.NewPCG(1, 2))
			crash := func(op, path string) error {
				for _, keep := range []int{0, 50, 50, 100} {
					if !armed {
						break
					}
					l, rec := mustOpen(t, mem.CrashClone(rng, keep), Config{StartOffset: cfg.StartOffset})
					if l.StartOffset() != 5 || l.Damaged() {
						t.Fatalf("crash before %s %s: start %d, %v", op, path, l.StartOffset(), rec.Repairs)
					}
					check(t, l)
				}
				return nil
			}
			l, _ := mustOpen(t, vfs.Inject(mem, crash), cfg)
			mustFollow(t, l, fetched(0, 2, 5), fetched(5, 2, 5))
			if err := l.SetStartOffset(5); err != nil {
				t.Fatal(err)
			}
			mustFlush(t, l)
			cfg.StartOffset, armed = l.DurableStartOffset(), true
			if err := c.empty(l); err != nil {
				t.Fatal(err)
			}
			mustFollow(t, l, c.first, fetched(8, 0, 2))
			mustAppend(t, l, 4, 1, 20)
			mustFlush(t, l)
			_ = crash("the end", "")
			// The deleted batches are gone, so the log is intact even if the checkpoint is lost.
			again, rec := mustOpen(t, mem.CrashClone(nil, 0), Config{})
			if again.Damaged() || again.EndOffset() != 11 {
				t.Fatalf("end %d, %v", again.EndOffset(), rec.Repairs)
			}
		})
	}
}

// A log that does not create a start mark must still move one that it finds, or a later Open would delete records.
func TestStartMarkFollowsATruncationOfTheMetadataLog(t *testing.T) {
	l, mem := newLog(t, Config{})
	if err := l.TruncateFully(1); err != nil {
		t.Fatal(err)
	}
	mustClose(t, l)
	l, _ = mustOpen(t, mem, Config{StartOffset: 1, StopOnCorruption: true})
	if err := l.TruncateFully(0); err != nil {
		t.Fatal(err)
	}
	mustAppend(t, l, 0, 1, 1)
	mustClose(t, l)
	for _, stop := range []bool{false, true} {
		l, _ = mustOpen(t, mem.CrashClone(nil, 100), Config{StopOnCorruption: stop})
		if l.StartOffset() != 0 || l.EndOffset() != 1 {
			t.Errorf("StopOnCorruption %v: the log has offsets %d to %d, want 0 to 1", stop, l.StartOffset(), l.EndOffset())
		}
	}
}
