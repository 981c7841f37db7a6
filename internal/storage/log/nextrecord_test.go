package log

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func searchFrom(l *Log, from ident.Offset, committed bool) RecordSearch {
	q := RecordSearch{From: from, Below: l.EndOffset(), Committed: committed, AsOwner: func(f func()) { f() }}
	if committed {
		q.Below = l.LastStableOffset(l.EndOffset())
	}
	return q
}

// minuteOf is the timestamp of the record at an offset.
func minuteOf(offset ident.Offset) int64 { return int64(offset) * 60_000 }

func TestNextTimestampSkipsMarkersAndAbortedRecords(t *testing.T) {
	l, _ := newLog(t, Config{Settings: Settings{SegmentBytes: 2000, IndexIntervalBytes: 200}})
	random := rand.New(rand.NewPCG(1, 2))
	isRecord, aborted, open := map[ident.Offset]bool{}, map[ident.Offset]bool{}, map[int64][]ident.Offset{}
	for range 600 {
		producer, action := random.Int64N(3), random.IntN(40)
		if action >= 20 {
			if _, err := l.AppendMarker(batch.Marker{ProducerID: producer, Commit: action < 23}, 0, 0); err != nil {
				t.Fatal(err)
			}
			for _, offset := range open[producer] {
				aborted[offset] = action >= 23
			}
			delete(open, producer)
			continue
		}
		b := batch.NewBuilder(0, 0, minuteOf(l.EndOffset()))
		if action > 0 {
			b.Producer(producer, 0, -1).Transactional()
		}
		for i := range ident.Offset(1 + random.IntN(4)) {
			offset := l.EndOffset() + i
			b.AppendAt(minuteOf(offset), nil, []byte("value"))
			if isRecord[offset] = true; action > 0 {
				open[producer] = append(open[producer], offset)
			}
		}
		appendBuilt(t, l, b, 0)
	}
	for _, committed := range []bool{true, false} {
		for from := range l.EndOffset() + 1 {
			q, want := searchFrom(l, from, committed), from
			for want < q.Below && (!isRecord[want] || committed && aborted[want]) {
				want++
			}
			if got, found, err := l.NextTimestamp(q); err != nil || found != (want < q.Below) || found && got != minuteOf(want) {
				t.Fatalf("%+v: got %d, %v, %v; want the record at %d", q, got, found, err, want)
			}
		}
	}
}

func TestNextTimestampFailsAtItsLimitAndWhenTheLogIsClosed(t *testing.T) {
	l, _ := newLog(t, Config{})
	for range MaxTailBatches {
		appendBuilt(t, l, batch.NewBuilder(0, 0, 0).Producer(7, 0, -1).Transactional(), 1)
	}
	if _, err := l.AppendMarker(batch.Marker{ProducerID: 7}, 0, 0); err != nil {
		t.Fatal(err)
	}
	appendBuilt(t, l, batch.NewBuilder(0, 0, 42), 1)
	if _, _, err := l.NextTimestamp(searchFrom(l, 1, true)); !errors.Is(err, ErrSearchLimit) {
		t.Errorf("beyond the limit: %v", err)
	}
	q, calls := searchFrom(l, 2, true), 0
	q.AsOwner = func(f func()) { calls++; f() }
	if got, _, err := l.NextTimestamp(q); got != 42 || err != nil || calls > 12 {
		t.Errorf("within the limit: got %d, %v after %d calls as the owner", got, err, calls)
	}
	q.AsOwner = func(func()) {}
	if _, _, err := l.NextTimestamp(q); !errors.Is(err, ErrClosed) {
		t.Errorf("without the abort indexes: %v", err)
	}
}
