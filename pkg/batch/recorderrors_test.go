package batch

import (
	"errors"
	"slices"
	"testing"
)

func TestEveryInvalidRecordIsListed(t *testing.T) {
	const now, future, old = 5000, 9000, 1000
	key := []byte("k")
	rules := Rules{RequireKeys: true, NowMs: now, TimestampAfterMaxMs: 100, LimitAge: true, TimestampBeforeMaxMs: 100}
	keyless := func(n int) *Builder {
		b := NewBuilder(0, -1, now)
		for range n {
			b.Append(nil, nil)
		}
		return b
	}
	var listed []int32
	for i := range int32(MaxRecordErrors) {
		listed = append(listed, i)
	}
	for name, c := range map[string]struct {
		batch    []byte
		rules    Rules
		indexes  []int32
		count    int
		decisive int32
		cause    error
	}{
		"keys": {keyless(1).Append(key, nil).Append(nil, nil).Build(), rules, []int32{0, 2}, 2, 0, ErrNoKey},
		"keys and timestamps": {
			keyless(1).AppendAt(now, key, nil).AppendAt(future, key, nil).AppendAt(old, key, nil).Build(), rules, []int32{0, 2, 3}, 3, 2, ErrTimestamp,
		},
		"timestamp beyond the limit of the list": {
			keyless(MaxRecordErrors+5).AppendAt(future, key, nil).Build(), rules, listed, MaxRecordErrors + 6, MaxRecordErrors + 5, ErrTimestamp,
		},
		"timestamp type": {
			withHeader(keyless(2).Build(), func(h *Header) { h.Attributes |= attrLogAppendTime }), Rules{LogAppendTime: true}, []int32{0, 1}, 2, 0, ErrTimestamp,
		},
	} {
		_, err := Validate(c.batch, c.rules, nil)
		invalid, ok := errors.AsType[*InvalidRecordsError](err)
		if !ok {
			t.Fatalf("%s: %v", name, err)
		}
		var indexes []int32
		for _, r := range invalid.Records {
			indexes = append(indexes, r.Index)
		}
		if !slices.Equal(indexes, c.indexes) || invalid.Count != c.count {
			t.Errorf("%s: %d invalid records %v, want %d: %v", name, invalid.Count, indexes, c.count, c.indexes)
		}
		if first, ok := errors.AsType[*RecordError](err); !ok || first.Index != c.decisive || !errors.Is(err, c.cause) {
			t.Errorf("%s: %v, want %v at index %d", name, err, c.cause, c.decisive)
		}
	}
}
