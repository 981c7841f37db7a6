package log

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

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
				want[at] = l.ProducerSnapshot(at, 1<<20)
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
