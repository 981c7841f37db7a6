package share

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestClockSkewBetweenBrokersRejectsNoDeadLetter(t *testing.T) {
	const now = 1_000_000
	strict := batch.Rules{NowMs: now, LimitAge: true}
	for _, timestamp := range []int64{now - 1, now + 1} {
		letter := batch.NewBuilder(0, -1, timestamp).Append(nil, nil).Build()
		if _, err := batch.Validate(letter, strict, nil); err == nil {
			t.Errorf("the topic accepts the timestamp %d from a client", timestamp)
		}
		if _, err := batch.Validate(letter, LetterRules(strict), nil); err != nil {
			t.Errorf("timestamp %d: %v", timestamp, err)
		}
	}
}

func TestRecordsOwnHeadersDoNotChangeItsDeadLetter(t *testing.T) {
	origin, letter := Origin{"workers", "jobs", 3, ident.UUID{7}}, Letter{17, 5, true}
	copied := append(Origin{"other", "secret", 0, ident.UUID{8}}.Headers(Letter{Offset: 1}), batch.RecordHeader{Key: "trace"})
	headers := append(append(copied, origin.Headers(letter)...), batch.RecordHeader{Key: CopyOmittedHeader})
	if o, l, own, ok := ParseHeaders(headers); o != origin || l != letter || own != len(copied) || !ok {
		t.Errorf("got %+v, %+v, %d own headers and %t", o, l, own, ok)
	}
	for _, other := range [][]batch.RecordHeader{nil, origin.Headers(letter)[1:], origin.Headers(Letter{Offset: -1})} {
		if _, _, _, ok := ParseHeaders(other); ok {
			t.Errorf("%q passes for a dead letter", other)
		}
	}
}
