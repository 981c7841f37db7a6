package share

import (
	"testing"

	"github.com/highwater-io/highwater/pkg/batch"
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
