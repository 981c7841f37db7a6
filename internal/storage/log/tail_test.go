package log

import (
	"bytes"
	"errors"
	"testing"

	"github.com/highwater-io/highwater/internal/storage/vfs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestLatestBatchesAreLocatedWithoutReadingTheFile(t *testing.T) {
	reads := 0
	l, _ := mustOpen(t, vfs.Inject(vfs.NewMem(), func(op, _ string) error {
		if op == vfs.OpRead {
			reads++
		}
		return nil
	}), Config{})
	defer mustClose(t, l)
	for range 5 * tailBatches {
		mustAppend(t, l, 0, 3, 10)
		end := l.EndOffset()
		for from := max(0, end-3*tailBatches); from < end; from += 3 {
			for below := from + 3; below <= end; below += 3 {
				reads = 0
				c, err := l.Read(from, 1<<20, below, true)
				if err != nil || reads > 0 || c.First != from || c.Next != below {
					t.Fatalf("%d to %d of %d: got %d to %d after %d reads, %v", from, below, end, c.First, c.Next, reads, err)
				}
				c.Release()
			}
		}
	}
}

func TestCorruptHeaderAtTheEndOfAnIdleLogIsDetected(t *testing.T) {
	for _, elapsedMs := range []int64{tailLifeMs + 1, -1} {
		nowMs := int64(1_000_000)
		l, _ := newLog(t, Config{WallMillis: func() int64 { return nowMs }})
		mustAppend(t, l, 0, 3, 10)
		if len(l.recentTail(l.view.Load())) != 1 {
			t.Error("the tail is not used immediately after an append")
		}
		if _, err := l.active().file().WriteAt(make([]byte, 32), 0); err != nil {
			t.Fatal(err)
		}
		nowMs += elapsedMs
		c, err := l.Read(0, 1<<20, l.EndOffset(), true)
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("after %d ms: got %d bytes and %v, want ErrCorrupt", elapsedMs, c.Bytes, err)
		}
		c.Release()
		mustClose(t, l)
	}
}

// The tail must give the results of the index, also where a truncation has replaced the batches.
func TestTailAgreesWithTheIndex(t *testing.T) {
	l, _ := newLog(t, Config{})
	defer mustClose(t, l)
	for i := range 6 {
		mustAppend(t, l, 0, 1+i%3, 10)
	}
	mustTruncate(t, l, 6)
	for i := range 6 {
		mustAppend(t, l, 1, 1+i%2, 25)
	}
	withTail := l.view.Load()
	indexed := *withTail
	indexed.tail = nil
	read := func(v *view, from, below ident.Offset, maxBytes int64, minOne bool) (raw []byte, first, next ident.Offset) {
		c, err := l.read(v, from, maxBytes, below, minOne)
		if err == nil {
			raw, err = c.AppendTo(nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		c.Release()
		return raw, c.First, c.Next
	}
	for from := range withTail.end {
		for below := from; below <= withTail.end; below++ {
			for maxBytes := int64(0); maxBytes < 1000; maxBytes += 37 {
				for _, minOne := range []bool{false, true} {
					got, first, next := read(withTail, from, below, maxBytes, minOne)
					want, wantFirst, wantNext := read(&indexed, from, below, maxBytes, minOne)
					if !bytes.Equal(got, want) || first != wantFirst || next != wantNext {
						t.Fatalf("%d to %d, at most %d bytes: %d bytes of %d to %d, want %d bytes of %d to %d",
							from, below, maxBytes, len(got), first, next, len(want), wantFirst, wantNext)
					}
				}
			}
		}
	}
}
