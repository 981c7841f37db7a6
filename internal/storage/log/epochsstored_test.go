package log

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestRecoveryRewritesLeaderEpochsOnlyIfTheyDiffer(t *testing.T) {
	mem, rewritten := vfs.NewMem(), false
	disk := vfs.Inject(mem, func(op, path string) error {
		rewritten = rewritten || op == vfs.OpCreate && strings.Contains(path, EpochCheckpointFile)
		return nil
	})
	l, _, err := Open(disk, "/p", Config{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range ident.Epoch(4) {
		if _, err := l.AppendAsCoordinator(batch.NewBuilder(0, 0, 1).Append(nil, []byte("v")).Build(), i/2); err != nil {
			t.Fatal(err)
		}
		want, newEpoch := slices.Clone(l.Epochs()), i%2 == 0
		rewritten = false
		if l, _, err = Open(disk, "/p", Config{}); err != nil { // after a process crash
			t.Fatal(err)
		}
		durable, err := ReadEpochCheckpoint(mem.CrashClone(rand.New(rand.NewPCG(1, 2)), 0), "/p")
		if err != nil || durable == nil || !slices.Equal(durable.Entries(), want) || rewritten != newEpoch {
			t.Fatalf("append %d: durable epochs %v, rewritten %t, error %v; want %v and %t", i, durable, rewritten, err, want, newEpoch)
		}
	}
}
