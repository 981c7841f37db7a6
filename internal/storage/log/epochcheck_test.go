package log

import (
	"bytes"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// After any wrong digit, the leader epochs are right again, or the one batch in dispute is recorded as corrupt, which takes
// the replica out of the ISR. A clean shutdown leaves no doubt.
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
				if len(d) == 0 && !slices.Equal(l.Epochs(), want) || len(d) > 0 && (cfg.CleanShutdown || d[len(d)-1].To-d[0].From > 2) {
					t.Errorf("%q, clean %v: epochs %v, corrupt %v", wrong, cfg.CleanShutdown, l.Epochs(), d)
				}
			}
		}
	}
}

// The logs are as Apache Kafka's cleaner and DeleteRecords leave them.
func TestWrongLeaderEpochsAreFoundAcrossGaps(t *testing.T) {
	type files map[ident.Offset][][]byte
	for name, c := range map[string]struct {
		segments     files
		start        ident.Offset
		wrong, right string
	}{
		"start in a gap": {files{0: {fetched(0, 1, 2), fetched(2, 2, 2), fetched(4, 2, 2), fetched(9, 2, 2)}}, 0, "1 0\n2 8", "1 0\n2 2"},
		"start between segments": {
			files{0: {fetched(0, 1, 2), fetched(2, 2, 2), fetched(4, 2, 2)}, 7: {}, 8: {fetched(10, 2, 1)}}, 0, "1 0\n2 9", "1 0\n2 2",
		},
		"start after a segment's last batch": {
			files{0: {fetched(0, 1, 2)}, 5: {}, 6: {fetched(6, 1, 1), fetched(7, 1, 1), fetched(8, 2, 3)}}, 0, "1 0\n2 3", "1 0\n2 8",
		},
		"start among deleted batches":                 {files{0: {fetched(0, 1, 5), fetched(5, 2, 4), fetched(9, 3, 2)}}, 5, "2 1\n3 9", "2 5\n3 9"},
		"log start inside the only batch of an epoch": {files{0: {fetched(0, 3, 9), fetched(9, 6, 2)}}, 5, "5 5\n6 9", ""},
	} {
		dir := map[string]string{EpochCheckpointFile: "0\n2\n" + c.wrong + "\n"}
		for base, batches := range c.segments {
			dir[logfile.Name(base, logSuffix)] = string(slices.Concat(batches...))
		}
		l, _ := mustOpen(t, logDirWith(t, dir), Config{StartOffset: c.start, RecoveryPoint: 11, CleanOffset: 11, CleanShutdown: true})
		if got := string(encodeEpochs(l.Epochs())); l.Damaged() != (c.right == "") || !l.Damaged() && got != "0\n2\n"+c.right+"\n" {
			t.Errorf("%s: epochs %q, want %q; corrupt %v", name, got, c.right, l.Damage())
		}
	}
}

func TestWrongLeaderEpochIsFoundWhereverSegmentsAndFlushesEnd(t *testing.T) {
	for _, later := range []ident.Epoch{5, 6} {
		batches := [][]byte{fetched(0, 3, 2), fetched(2, 5, 2), fetched(4, later, 2), fetched(6, later, 2), fetched(8, later, 2)}
		for rolls := range 1 << (len(batches) - 1) {
			dir, base := map[string]string{EpochCheckpointFile: "0\n2\n3 0\n9 2\n"}, ident.Offset(0)
			for i, b := range batches {
				if dir[logfile.Name(base, logSuffix)] += string(b); rolls&(1<<i) != 0 {
					base = ident.Offset(2*i + 2)
				}
			}
			for flushed := ident.Offset(0); flushed <= 10; flushed++ {
				l, _ := mustOpen(t, logDirWith(t, dir), Config{RecoveryPoint: flushed})
				if e, _ := l.EpochAt(2); e != 5 || l.LatestEpoch() != later || l.Damaged() {
					t.Errorf("segments %v, flushed to %d: epochs %v, corrupt %v", l.Segments(), flushed, l.Epochs(), l.Damage())
				}
			}
		}
	}
}

func TestOnlyTheBatchInDisputeIsCorrupt(t *testing.T) {
	type files = map[string]string
	for name, c := range map[string]struct {
		dir              files
		cfg              Config
		corrupt, to, end ident.Offset
	}{
		"before the last batch, which is not flushed": {files{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 3, 2), fetched(2, 5, 2), fetched(4, 7, 2))), EpochCheckpointFile: "0\n2\n3 0\n4 2\n",
		}, Config{RecoveryPoint: 4}, 2, 4, 6},
		"after a gap between segments": {files{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 2, 2), fetched(2, 6, 2))), EpochCheckpointFile: "0\n1\n2 0\n", GapsFile: "",
			logfile.Name(4, logSuffix): string(slices.Concat(fetched(8, 3, 2), fetched(10, 7, 2))),
		}, Config{RecoveryPoint: 2}, 4, 10, 12},
		"before a gap between segments": {files{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 2, 2), fetched(2, 66, 2))), EpochCheckpointFile: "0\n1\n2 0\n", GapsFile: "",
			logfile.Name(4, logSuffix): string(slices.Concat(fetched(8, 2, 2), fetched(10, 2, 2), fetched(12, 3, 2))),
		}, Config{RecoveryPoint: 2}, 2, 4, 14},
		"around the log start": {files{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 0, 2), fetched(2, 2, 2))), EpochCheckpointFile: "0\n1\n2 1\n",
		}, Config{StartOffset: 1, RecoveryPoint: 4}, 1, 2, 4},
		"before superseded batches": {files{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 4, 5), fetched(5, 2, 1))), EpochCheckpointFile: "0\n2\n3 5\n7 6\n",
			logfile.Name(6, logSuffix): string(fetched(6, 7, 3)), logfile.Name(6, supersededSuffix): string(fetched(6, 3, 4)),
		}, Config{StartOffset: 5, RecoveryPoint: 9}, 5, 6, 9},
	} {
		l, _ := mustOpen(t, logDirWith(t, c.dir), c.cfg)
		if d := l.Damage(); len(d) != 1 || d[0].From != c.corrupt || d[0].To != c.to || l.EndOffset() != c.end {
			t.Errorf("%s: log end %d, corrupt %v", name, l.EndOffset(), d)
		}
	}
}

// A compacted segment was synced before it replaced the originals, so its corruption is never a torn write.
func TestRebuildingLeaderEpochsTruncatesNoCompactedSegment(t *testing.T) {
	swap := slices.Concat(fetched(0, 3, 2), fetched(2, 3, 2), fetched(4, 3, 2), make([]byte, 2*sectorBytes), fetched(8, 3, 2))
	l, _ := mustOpen(t, logDirWith(t, map[string]string{
		logfile.Name(0, logSuffix+swapSuffix): string(swap), logfile.Name(10, logSuffix): string(fetched(10, 3, 2)), EpochCheckpointFile: "0\n1\n9 0\n",
	}), Config{RecoveryPoint: 4})
	if d := l.Damage(); l.EndOffset() != 12 || l.LatestEpoch() != 3 || len(d) != 1 || d[0].From != 6 || d[0].To != 8 {
		t.Errorf("log end %d, epochs %v, corrupt %v", l.EndOffset(), l.Epochs(), d)
	}
}

func TestFlippedBitInABatchDoesNotChangeTheLeaderEpochs(t *testing.T) {
	skipSweepUnderRace(t)
	whole, _ := filled(t)
	intact, _ := mustOpen(t, whole, flushedSmall())
	for _, o := range []ident.Offset{8, 10} { // the last batch of epoch 0, and the first of epoch 1
		s := intact.holding(o)
		pos, _, err := s.locate(s.size, o)
		if err != nil {
			t.Fatal(err)
		}
		for bit := range batch.HeaderSize * 8 {
			m := whole.CrashClone(nil, 100)
			patch(t, m, logfile.Name(s.base, logSuffix), flipBitAt(pos+int64(bit/8), bit%8))
			l, _ := mustOpen(t, m, flushedSmall())
			if scrubAll(t, l); !slices.Equal(l.Epochs(), intact.Epochs()) || !l.Damaged() {
				t.Errorf("offset %d, bit %d: epochs %v, want %v; corrupt %v", o, bit, l.Epochs(), intact.Epochs(), l.Damage())
			}
		}
	}
}

func TestEpochThatOnlyACorruptBatchHasDoesNotBlockTheNextLeaderEpoch(t *testing.T) {
	for _, clean := range []bool{false, true} {
		m := logDirWith(t, map[string]string{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 3, 2), fetched(2, 5, 2))), EpochCheckpointFile: "0\n2\n3 0\n9 2\n",
		})
		l, _ := mustOpen(t, m, Config{RecoveryPoint: 4, CleanShutdown: clean})
		if err := l.AssignEpoch(2); err == nil {
			t.Errorf("clean %v: accepted an epoch below that of an intact batch", clean)
		}
		mustAppend(t, l, 6, 1, 10)
		mustFlush(t, l)
		l, _ = mustOpen(t, m, Config{RecoveryPoint: 5})
		if d := l.Damage(); l.LatestEpoch() != 6 || len(d) > 1 || len(d) == 1 && (d[0].From != 2 || d[0].To != 4) {
			t.Errorf("clean %v: epochs %v, corrupt %v", clean, l.Epochs(), d)
		}
	}
}

func TestRebuiltLeaderEpochsIgnoreAFlippedBatch(t *testing.T) {
	m := logDirWith(t, map[string]string{
		logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 2, 1), fetched(1, 5, 1), fetched(2, 1, 1), fetched(3, 5, 1), fetched(4, 6, 1))),
		logfile.Name(5, logSuffix): string(fetched(5, 6, 1)),
	})
	l, _ := mustOpen(t, m, Config{RecoveryPoint: 6})
	if got, d := string(encodeEpochs(l.Epochs())), l.Damage(); got != "0\n3\n2 0\n5 1\n6 4\n" || len(d) != 1 || d[0].To-d[0].From != 1 {
		t.Errorf("epochs %q, corrupt %v", got, d)
	}
}

// Release 0.2.0 leaves the file in place when no sealed segment remains.
func TestOutdatedSegmentCheckpointRebuildsNothing(t *testing.T) {
	for _, old := range []string{"0\n1\n0 1234\n", "0\n1\nepochs 1\n"} {
		m := logDirWith(t, map[string]string{
			logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 1, 2), fetched(6, 2, 2))), EpochCheckpointFile: "0\n2\n1 0\n2 4\n",
			SegmentCheckpointFile: old,
		})
		l, _ := mustOpen(t, m, Config{RecoveryPoint: 8, CleanOffset: 8, CleanShutdown: true})
		if e, _ := l.EpochAt(4); e != 2 {
			t.Errorf("%q: epochs %v, want those of the file", old, l.Epochs())
		}
	}
}

func TestReadErrorDisprovesNoLeaderEpochs(t *testing.T) {
	for _, epochs := range []string{"0\n0\n", "0\n1\n1 2\n"} {
		for failing, reads := 1, 0; reads >= failing-1; failing++ { // until no read fails
			mem := logDirWith(t, map[string]string{
				logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 0, 2), fetched(2, 1, 3))), EpochCheckpointFile: epochs,
			})
			reads = 0
			_, rec, _ := Open(vfs.Inject(mem, func(op, path string) error {
				if op == vfs.OpRead && path == "/data/t-0/"+logfile.Name(0, logSuffix) {
					if reads++; reads == failing {
						return syscall.EIO
					}
				}
				return nil
			}), "/data/t-0", Config{StartOffset: 2, RecoveryPoint: 5, CleanShutdown: true})
			if slices.ContainsFunc(rec.Repairs, func(r string) bool { return strings.Contains(r, errEpochsWrong.Error()) }) {
				t.Errorf("%q, read %d fails: %q", epochs, failing, rec.Repairs)
			}
		}
	}
}

// Release 0.2.0 could leave deleted batches of a higher epoch than the first entry's.
func TestFirstLeaderEpochThatStartsTooEarlyRestoresNoDeletedRecords(t *testing.T) {
	deleted, kept := string(slices.Concat(fetched(0, 2, 2), fetched(2, 2, 3))), string(slices.Concat(fetched(5, 0, 1), fetched(6, 0, 1)))
	first, second := logfile.Name(0, logSuffix), logfile.Name(5, logSuffix)
	for name, c := range map[string]struct {
		start ident.Offset
		clean bool
		files map[string]string
	}{
		"one segment":         {5, true, map[string]string{first: deleted + kept, EpochCheckpointFile: "0\n1\n0 1\n"}},
		"all are deleted":     {7, true, map[string]string{first: deleted + kept, EpochCheckpointFile: "0\n1\n0 3\n"}},
		"the rest is scanned": {5, false, map[string]string{first: deleted, second: kept, EpochCheckpointFile: "0\n1\n0 1\n"}},
	} {
		l, rec := mustOpen(t, logDirWith(t, c.files), Config{StartOffset: c.start, RecoveryPoint: 7, CleanShutdown: c.clean})
		mustRoll(t, l)
		scrubAll(t, l)
		if l.Damaged() || l.StartOffset() != c.start || l.EndOffset() != 7 {
			t.Errorf("%s: offsets %d to %d, corrupt %v, %q", name, l.StartOffset(), l.EndOffset(), l.Damage(), rec.Repairs)
		}
	}
}
