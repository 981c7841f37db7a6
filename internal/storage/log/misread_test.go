package log

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log/internal/logfile"
	"github.com/highwater-io/highwater/internal/storage/log/internal/producerstate"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The files are those that release 0.2.0 leaves when batches of epoch 0 follow deleted batches of epoch 2.
func TestDeletedBatchesOfAHigherEpochAreNotCorruption(t *testing.T) {
	skipSweepUnderRace(t)
	const epochs, corrupt = EpochCheckpointFile, DamageCheckpointFile
	segment := slices.Concat(fetched(0, 2, 2), fetched(2, 2, 3), fetched(5, 0, 1), fetched(6, 0, 4), fetched(10, 0, 10), fetched(20, 4, 1))
	for name, c := range map[string]struct {
		start, flushed, end ident.Offset
		files               map[string]string
	}{
		"as truncated":    {5, 21, 21, map[string]string{epochs: "0\n2\n0 5\n4 20\n"}},
		"start has moved": {12, 21, 21, map[string]string{epochs: "0\n2\n0 12\n4 20\n"}},
		"without epochs":  {5, 21, 21, map[string]string{epochs: "0\n0\n"}},
		"misread":         {5, 21, 21, map[string]string{epochs: "0\n2\n2 5\n4 20\n", corrupt: "0\n1\ndamaged 5 20\n"}},
		"misread to its end": {5, 6, 21, map[string]string{
			epochs: "0\n2\n2 5\n7 6\n", corrupt: "0\n1\ndamaged 5 6\n", logfile.Name(6, logSuffix): "",
			logfile.Name(6, snapshotSuffix): string(producerstate.New(nil, "", nil, nil).Encode()),
		}},
		"misread to its end, and written again": {5, 13, 13, map[string]string{
			epochs: "0\n2\n2 5\n7 10\n", corrupt: "0\n1\ndamaged 5 10\n", logfile.Name(10, logSuffix): string(fetched(10, 7, 3)),
		}},
		"written again after one batch": {5, 9, 9, map[string]string{
			epochs: "0\n2\n2 5\n7 6\n", corrupt: "0\n1\ndamaged 5 6\n", logfile.Name(6, logSuffix): string(fetched(6, 7, 3)),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c.files[logfile.Name(0, logSuffix)] = string(segment)
			for _, cfg := range []Config{{}, {RecoveryPoint: c.flushed}, {RecoveryPoint: c.flushed, CleanShutdown: true}} {
				cfg.StartOffset = c.start
				opensIntact := func(fsys vfs.FS, cfg Config) {
					l, rec := mustOpen(t, fsys, cfg)
					mustRoll(t, l)
					scrubAll(t, l)
					if l.Damaged() || l.StartOffset() != c.start || l.EndOffset() != c.end {
						t.Fatalf("%+v: offsets %d to %d, corrupt %v, %v", cfg, l.StartOffset(), l.EndOffset(), l.Damage(), rec.Repairs)
					}
					check(t, l)
					if aside, err := vfs.ReadFile(fsys, "/data/t-0/"+logfile.Name(c.end-3, supersededSuffix)); err == nil && !bytes.HasSuffix(segment, aside) {
						t.Fatalf("%+v: the batches that were moved aside have changed", cfg)
					}
				}
				mem, rng := logDirWith(t, c.files), rand.New(rand.NewPCG(1, 2))
				opensIntact(vfs.Inject(mem, func(string, string) error {
					for range 8 {
						opensIntact(mem.CrashClone(rng, 50), Config{StartOffset: c.start, RecoveryPoint: cfg.RecoveryPoint})
					}
					return nil
				}), cfg)
			}
		})
	}
}

func TestRecordsWhoseOffsetsWereReusedStayOnDisk(t *testing.T) {
	kept, hidden := slices.Concat(fetched(0, 2, 5), fetched(5, 0, 2), fetched(7, 0, 3)), fetched(10, 0, 10)
	open := func(guessedEnd ident.Offset) (*Log, Recovery, *vfs.Mem) {
		mem := logDirWith(t, map[string]string{
			logfile.Name(0, logSuffix): string(kept) + string(hidden), logfile.Name(guessedEnd, logSuffix): string(fetched(guessedEnd, 7, 3)),
			EpochCheckpointFile:                fmt.Sprintf("0\n2\n2 5\n7 %d\n", guessedEnd),
			DamageCheckpointFile:               fmt.Sprintf("0\n1\ndamaged 5 %d\n", guessedEnd),
			logfile.Name(20, supersededSuffix): string(fetched(20, 0, 1)), // from a repair before a rollback
		})
		l, rec := mustOpen(t, mem, Config{StartOffset: 5, RecoveryPoint: guessedEnd + 3})
		return l, rec, mem
	}
	_, _, mem := open(10)
	if aside, err := vfs.ReadFile(mem, "/data/t-0/"+logfile.Name(10, supersededSuffix)); !slices.Equal(aside, hidden) {
		t.Errorf("%d of %d bytes were moved aside: %v", len(aside), len(hidden), err)
	}
	if l, rec, _ := open(6); !l.Damaged() || l.Size() < int64(len(kept)+len(hidden)) || strings.Contains(fmt.Sprint(rec.Repairs), "earlier") {
		t.Errorf("new records begin inside a batch: %d bytes, corrupt %v, %v", l.Size(), l.Damage(), rec.Repairs)
	}
}

func TestBytesAfterASegmentsLastOffsetAreNotServed(t *testing.T) {
	l, _ := mustOpen(t, logDirWith(t, map[string]string{
		logfile.Name(0, logSuffix): string(slices.Concat(fetched(0, 0, 2), fetched(2, 0, 3))),
		logfile.Name(2, logSuffix): string(fetched(2, 1, 1)),
	}), Config{RecoveryPoint: 3})
	if got := check(t, l); len(got) != 3 {
		t.Fatalf("served %v", got)
	}
}

func logDirWith(t *testing.T, files map[string]string) *vfs.Mem {
	t.Helper()
	const dir = "/data/t-0"
	mem := vfs.NewMem()
	if err := makeDir(mem, dir); err != nil {
		t.Fatal(err)
	}
	for name, content := range files {
		if err := vfs.WriteFileAtomic(mem, dir+"/"+name, []byte(content)); err != nil {
			t.Fatal(err)
		}
	}
	return mem
}
