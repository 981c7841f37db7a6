package log

import (
	"bytes"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/pkg/vfs"
)

// After any wrong digit, the leader epochs are right again, or the batch in dispute is recorded as corrupt, which takes the
// replica out of the ISR. A clean shutdown leaves no doubt about more than one batch.
func TestWrongDigitInTheLeaderEpochsIsNeverTrusted(t *testing.T) {
	const file = "/data/t-0/" + EpochCheckpointFile
	crashed, _ := filled(t)
	closed := crashed.CrashClone(nil, 100)
	l, _ := mustOpen(t, closed, flushedSmall())
	want := l.Epochs()
	mustClose(t, l)
	right := encodeEpochs(want)
	for at := range right {
		for digit := byte('0'); digit <= '9'; digit++ {
			wrong := bytes.Clone(right)
			wrong[at] = digit
			for _, whole := range []*vfs.Mem{crashed, closed} {
				m, cfg := whole.CrashClone(nil, 100), flushedSmall()
				cfg.CleanShutdown = whole == closed
				if err := vfs.WriteFileAtomic(m, file, wrong); err != nil {
					t.Fatal(err)
				}
				l, _ := mustOpen(t, m, cfg)
				d := l.Damage()
				if len(d) == 0 && !slices.Equal(l.Epochs(), want) || len(d) > 0 && cfg.CleanShutdown && d[len(d)-1].To-d[0].From > 2 {
					t.Errorf("%q, clean %v: epochs %v, corrupt %v", wrong, cfg.CleanShutdown, l.Epochs(), d)
				}
			}
		}
	}
}

func TestWrongEpochStartInAGapIsFound(t *testing.T) {
	for name, segments := range map[string]map[string]string{
		"within a segment": {fileName(0, logSuffix): string(slices.Concat(fetched(0, 1, 2), fetched(2, 2, 2), fetched(4, 2, 2), fetched(9, 2, 2)))},
		"at its start": {
			fileName(0, logSuffix): string(slices.Concat(fetched(0, 1, 2), fetched(2, 2, 2), fetched(4, 2, 2))),
			fileName(6, logSuffix): string(slices.Concat(fetched(9, 2, 1), fetched(10, 2, 1))),
		},
	} {
		cfg := Config{Settings: cleanSettings(0)}
		m := logDirWith(t, segments)
		l, _ := mustOpen(t, m, cfg)
		want := l.Epochs()
		mustClose(t, l)
		if err := vfs.WriteFileAtomic(m, "/data/t-0/"+EpochCheckpointFile, []byte("0\n2\n1 0\n2 8\n")); err != nil {
			t.Fatal(err)
		}
		cfg.RecoveryPoint, cfg.CleanShutdown = 11, true
		if l, _ := mustOpen(t, m, cfg); !slices.Equal(l.Epochs(), want) || l.Damaged() {
			t.Errorf("%s: epochs %v, want %v; corrupt %v", name, l.Epochs(), want, l.Damage())
		}
	}
}

func TestFlippedEpochOfABatchDoesNotChangeTheLeaderEpochs(t *testing.T) {
	m, _ := filled(t)
	l, _ := mustOpen(t, m, flushedSmall())
	want := l.Epochs()
	chunk, err := l.Read(10, 1, 40, true)
	if err != nil {
		t.Fatal(err)
	}
	const lowestEpochByte = 15
	patch(t, m, fileName(l.holding(10).base, logSuffix), flipBitAt(chunk.Ranges[0].Pos+lowestEpochByte, 0))
	chunk.Release()
	l, _ = mustOpen(t, m.CrashClone(nil, 100), flushedSmall())
	if d := l.Damage(); !slices.Equal(l.Epochs(), want) || len(d) != 1 || d[0].From != 10 || d[0].To != 12 {
		t.Errorf("epochs %v, want %v; corrupt %v, want the first batch of epoch 1", l.Epochs(), want, d)
	}
}
