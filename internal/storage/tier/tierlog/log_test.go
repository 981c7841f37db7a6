package tierlog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/log"
	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

const dir = "/p"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, fsys vfs.FS) (*Log, string) {
	t.Helper()
	local, _, err := log.Open(fsys, dir, log.Config{Settings: log.Settings{SegmentBytes: 1 << 20, IndexBytes: log.MinIndexBytes}})
	check(t, err)
	l, repair, err := Open(fsys, local)
	check(t, err)
	return l, repair
}

// fill writes 4 flushed segments of 10 offsets, in the epochs 1 to 4. A transaction is open from offset 0.
func fill(t *testing.T, l *Log) {
	for offset := range 40 {
		if offset%10 == 0 {
			check(t, l.local.Roll())
		}
		b := batch.NewBuilder(0, 0, 1)
		if offset == 0 {
			b.Producer(7, 0, 0)
			b.Transactional()
		}
		b.AppendAt(1, nil, []byte("v"))
		_, err := l.local.AppendAsCoordinator(b.Build(), ident.Epoch(1+offset/10))
		check(t, err)
	}
	_, err := l.local.Flush()
	check(t, err)
}

// state is what must not be a mixture after a crash. The local start may be anywhere in between.
type state struct {
	start, end   ident.Offset
	epochs       string
	transactions int
}

func stateOf(l *Log) state {
	return state{l.StartOffset(), l.EndOffset(), fmt.Sprint(Between(l.Epochs(), l.StartOffset(), l.EndOffset())), l.local.Producers().OpenTransactions()}
}

func TestACrashAtAnyFileOperationLeavesTheOldOrTheNewLog(t *testing.T) {
	restart := func(l *Log, start, offset ident.Offset) error {
		own, err := l.Seed(30)
		if err != nil {
			return err
		}
		return l.Restart(Seed{Start: start, Offset: offset, Epochs: []epoch.Entry{{Epoch: 9, Start: start}}, Producers: own.Producers})
	}
	for name, change := range map[string]func(l *Log) error{
		"Evict":                    func(l *Log) error { return l.Evict(30) },
		"Evict all":                func(l *Log) error { return l.Evict(40) },
		"SetStart low":             func(l *Log) error { return l.SetStart(5) },
		"SetStart into a segment":  func(l *Log) error { return l.SetStart(25) },
		"SetStart to the end":      func(l *Log) error { return l.SetStart(40) },
		"Restart beyond the end":   func(l *Log) error { return restart(l, 3, 100) },
		"Restart within the log":   func(l *Log) error { return restart(l, 3, 30) },
		"Restart below the start":  func(l *Log) error { return restart(l, 0, 5) },
		"Restart without a bucket": func(l *Log) error { return l.Restart(Seed{Start: 50, Offset: 50}) },
		"SetStart and Detach": func(l *Log) error {
			err := l.SetStart(30)
			_, flushErr := l.local.Flush()
			return errors.Join(err, flushErr, l.Detach())
		},
	} {
		for _, evicted := range []ident.Offset{0, 20} {
			t.Run(fmt.Sprint(name, " with a local start of ", evicted), func(t *testing.T) { crashEverywhere(t, evicted, change) })
		}
	}
}

func crashEverywhere(t *testing.T, evicted ident.Offset, change func(*Log) error) {
	mem, rng := vfs.NewMem(), rand.New(rand.NewPCG(1, 2))
	var crashes []*vfs.Mem
	var hook func()
	crash := func() {
		for _, keepPercent := range []int{0, 50, 50, 100} {
			crashes = append(crashes, mem.CrashClone(rng, keepPercent))
		}
	}
	l, _ := open(t, vfs.Inject(mem, func(_, _ string) error {
		if hook != nil {
			hook()
		}
		return nil
	}))
	if fill(t, l); evicted > 0 {
		check(t, l.Evict(evicted))
	}
	before := stateOf(l)
	hook = crash
	check(t, change(l))
	hook = nil
	after, localStart, during := stateOf(l), l.LocalStartOffset(), len(crashes)
	if crash(); during == 0 {
		t.Fatal("the change used no file")
	}
	for i, disk := range crashes {
		reopened, repair := open(t, disk)
		got := stateOf(reopened)
		if repair != "" || got != after && (got != before || i >= during) {
			t.Fatalf("crash %d of %d left %+v (%s); want %+v or %+v", i, during, got, repair, before, after)
		}
		if reopened.LocalStartOffset() > max(localStart, evicted) {
			t.Fatalf("crash %d has dropped the records below %d", i, reopened.LocalStartOffset())
		}
	}
}

func TestALostCheckpointDoesNotRaiseTheStart(t *testing.T) {
	for name, lose := range map[string]func(vfs.FS, string) error{
		"missing": vfs.FS.Remove,
		"corrupt": func(fsys vfs.FS, path string) error { return vfs.WriteFile(fsys, path, []byte("other content"), true) },
	} {
		t.Run(name, func(t *testing.T) {
			mem := vfs.NewMem()
			l, _ := open(t, mem)
			fill(t, l)
			check(t, errors.Join(l.Evict(20), l.local.Close(), lose(mem, l.path(CheckpointFile))))
			if l, repair := open(t, mem); repair == "" || l.StartOffset() != 0 || l.LocalStartOffset() != 20 {
				t.Errorf("the log starts at %d, locally at %d, after the repair %q", l.StartOffset(), l.LocalStartOffset(), repair)
			}
		})
	}
}

func TestEpochsCoverEvictedRecords(t *testing.T) {
	l, _ := open(t, vfs.NewMem())
	fill(t, l)
	want := l.Epochs()
	check(t, l.Evict(40))
	if got := l.Epochs(); !slices.Equal(got, want) || l.LatestEpoch() != 4 {
		t.Errorf("got %v with the latest %d, want %v", got, l.LatestEpoch(), want)
	}
	if e, end, ok := l.EpochEndOffset(2); !ok || e != 2 || end != 20 {
		t.Errorf("epoch 2 ends as epoch %d at %d (%t)", e, end, ok)
	}
}
