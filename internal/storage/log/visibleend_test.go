package log

import (
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func appendBuilt(t *testing.T, l *Log, b *batch.Builder, count int) {
	t.Helper()
	for range count {
		b = b.Append(nil, []byte("value"))
	}
	if _, err := l.AppendAsCoordinator(b.Build(), 0); err != nil {
		t.Fatal(err)
	}
}

func visibleEnd(t *testing.T, l *Log, floor ident.Offset) ident.Offset {
	t.Helper()
	end, err := l.VisibleEnd(floor, l.LastStableOffset(l.EndOffset()), func(f func()) { f() })
	if err != nil {
		t.Fatal(err)
	}
	return end
}

func TestVisibleEndFollowsTheLastRecordThatIsNotAborted(t *testing.T) {
	l, _ := newLog(t, Config{Settings: Settings{SegmentBytes: 2000, IndexIntervalBytes: 200}})
	random := rand.New(rand.NewPCG(1, 2))
	var visible []ident.Offset // the ends of plain and committed batches
	open := map[int64][]ident.Offset{}
	for step := range 1500 {
		switch producer, action := random.Int64N(3), random.IntN(40); {
		case action == 0:
			appendBuilt(t, l, batch.NewBuilder(0, 0, 0), 2)
			visible = append(visible, l.EndOffset())
		case action < 20:
			appendBuilt(t, l, batch.NewBuilder(0, 0, 0).Producer(producer, 0, -1).Transactional(), 1+random.IntN(5))
			open[producer] = append(open[producer], l.EndOffset())
		default:
			marker := batch.Marker{ProducerID: producer, Commit: action < 23}
			if _, err := l.AppendMarker(marker, 0, 0); err != nil {
				t.Fatal(err)
			}
			if marker.Commit {
				visible = append(visible, open[producer]...)
			}
			delete(open, producer)
		}
		stable := l.LastStableOffset(l.EndOffset())
		floor := max(stable-ident.Offset(random.IntN(100)), 0)
		want := floor
		for _, end := range visible {
			if end <= stable {
				want = max(want, end)
			}
		}
		if got := visibleEnd(t, l, floor); got != want {
			t.Fatalf("step %d: visible end %d between %d and %d, want %d", step, got, floor, stable, want)
		}
	}
}

func TestVisibleEndStopsAtItsLimit(t *testing.T) {
	l, _ := newLog(t, Config{})
	mustAppend(t, l, 0, 1, 10)
	abortUpTo := func(end ident.Offset) {
		for l.EndOffset() < end-1 {
			appendBuilt(t, l, batch.NewBuilder(0, 0, 0).Producer(7, 0, -1).Transactional(), 1)
		}
		if _, err := l.AppendMarker(batch.Marker{ProducerID: 7}, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	abortUpTo(MaxTailBatches)
	if got := visibleEnd(t, l, 0); got != 1 {
		t.Errorf("within the limit: %d, want 1", got)
	}
	abortUpTo(2 * MaxTailBatches)
	if got := visibleEnd(t, l, 0); got < MaxTailBatches || got > MaxTailBatches*3/2 {
		t.Errorf("beyond the limit: %d, want an offset between half of the limit and the limit before the end", got)
	}
}
