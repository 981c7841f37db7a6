package log

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/vfs"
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

// Version 4c32d38 left deleted batches of epoch 2 before batches of epoch 0. If it then crashed, it also recorded those as
// corrupt, and as belonging to epoch 2.
func TestDeletedBatchesOfAHigherEpochAreNotCorruption(t *testing.T) {
	const dir = "/data/t-0/"
	segment := slices.Concat(fetched(0, 2, 2), fetched(2, 2, 3), fetched(5, 0, 5), fetched(10, 0, 10), fetched(20, 4, 1))
	for name, c := range map[string]struct {
		start ident.Offset
		files map[string]string
	}{
		"as truncated":    {5, map[string]string{EpochCheckpointFile: "0\n2\n0 5\n4 20\n"}},
		"start has moved": {12, map[string]string{EpochCheckpointFile: "0\n2\n0 12\n4 20\n"}},
		"without epochs":  {5, map[string]string{EpochCheckpointFile: "0\n0\n"}},
		"after a crash":   {5, map[string]string{EpochCheckpointFile: "0\n2\n2 5\n4 20\n", DamageCheckpointFile: "0\n1\ndamaged 5 20\n"}},
	} {
		for _, cfg := range []Config{{}, {RecoveryPoint: 21}, {RecoveryPoint: 21, CleanShutdown: true}} {
			mem := vfs.NewMem()
			if err := mem.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
			files := maps.Clone(c.files)
			files[fileName(0, logSuffix)] = string(segment)
			for file, content := range files {
				if err := vfs.WriteFile(mem, dir+file, []byte(content), true); err != nil {
					t.Fatal(err)
				}
			}
			cfg.StartOffset = c.start
			l, rec := mustOpen(t, mem, cfg)
			mustRoll(t, l)
			for s := l.BeginScrub(1 << 20); s != nil; s = l.BeginScrub(1 << 20) {
				if _, err := l.EndScrub(s, s.Run()); err != nil {
					t.Fatal(err)
				}
			}
			if l.Damaged() || l.StartOffset() != c.start || l.EndOffset() != 21 {
				t.Fatalf("%s, %+v: offsets %d to %d, corrupt %v, %v", name, cfg, l.StartOffset(), l.EndOffset(), l.Damage(), rec.Repairs)
			}
			check(t, l)
		}
	}
}
