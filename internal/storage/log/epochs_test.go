package log

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/epoch"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The checkpoint file lists epoch 4 at offset 2 when that epoch is dropped. Records of another epoch follow, the first
// segment is deleted, and the process is killed before the next flush.
func TestDroppedEmptyEpochDoesNotReturnAfterACrash(t *testing.T) {
	for _, next := range []ident.Epoch{3, 5} {
		mem := vfs.NewMem()
		l, _ := mustOpen(t, mem, Config{})
		mustAppend(t, l, 3, 2, 20)
		if err := l.AssignEpoch(4); err != nil {
			t.Fatal(err)
		}
		mustFlush(t, l)
		mustTruncate(t, l, 2)
		reopen := func(want ...epoch.Entry) {
			t.Helper()
			after, _ := mustOpen(t, mem.CrashClone(rand.New(rand.NewPCG(1, 1)), 100), Config{RecoveryPoint: l.FlushedOffset()})
			if got := after.Epochs(); !slices.Equal(got, want) || len(after.Damage()) > 0 || after.EndOffset() != l.EndOffset() {
				t.Errorf("then epoch %d: epochs %v, want %v; corruption %v; end %d, want %d", next, got, want, after.Damage(), after.EndOffset(), l.EndOffset())
			}
		}
		reopen(epoch.Entry{Epoch: 3})

		mustAppend(t, l, next, 3, 20)
		if err := l.Roll(); err != nil {
			t.Fatal(err)
		}
		mustAppend(t, l, next, 2, 20)
		if err := l.SetStartOffset(5); err != nil {
			t.Fatal(err)
		}
		reopen(epoch.Entry{Epoch: next, Start: 5})
	}
}
