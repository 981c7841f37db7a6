package batch

import (
	"bytes"
	"testing"

	"github.com/highwater-io/highwater/pkg/compression"
)

// parsesAlike fails unless nextShort declines the record or agrees with the general parser. It reports which.
func parsesAlike(t *testing.T, record []byte) (short bool) {
	type outcome struct {
		at                          int
		index                       int32
		end, timestamp, offsetDelta int64
		hasKey, hasValue            bool
	}
	parse := func(next func(*scanner) bool) (outcome, bool) {
		s := &scanner{header: Header{NumRecords: 1, BaseTimestamp: 7}, options: compression.Options{Strict: true}, index: -1, chunk: record, consumed: 3}
		ok := next(s)
		return outcome{s.at, s.index, s.end, s.timestamp, s.offsetDelta, s.hasKey, s.view.HasValue}, ok
	}
	got, short := parse((*scanner).nextShort)
	want, valid := outcome{index: -1}, true
	if short {
		want, valid = parse((*scanner).nextGeneral)
	}
	if got != want || !valid {
		t.Fatalf("record %x: got %+v, want %+v; valid: %t", record, got, want, valid)
	}
	return short
}

func shortRecords() [][]byte {
	only := func(b *Builder) []byte { return b.Build()[HeaderSize:] }
	return [][]byte{
		only(NewBuilder(0, -1, 1).Append(nil, nil)),
		only(NewBuilder(0, -1, 500).AppendAt(1, []byte{}, bytes.Repeat([]byte{2}, 70))),
		only(NewBuilder(0, -1, 1).AppendAt(1, []byte("key"), []byte("value"), RecordHeader{Key: "a"}, RecordHeader{Key: "b", Value: []byte{0}})),
	}
}

func TestShortRecordsParseAsInTheGeneralParser(t *testing.T) {
	for _, record := range shortRecords() {
		if !parsesAlike(t, record) {
			t.Errorf("record %x was left to the general parser", record)
		}
		for i := range record {
			parsesAlike(t, record[:i])
			for b := range 256 {
				changed := append(bytes.Clone(record), 0, 0)
				changed[i] = byte(b)
				parsesAlike(t, changed)
			}
		}
	}
}

func FuzzShortRecord(f *testing.F) {
	for _, record := range shortRecords() {
		f.Add(record)
	}
	f.Fuzz(func(t *testing.T, record []byte) { parsesAlike(t, record) })
}
