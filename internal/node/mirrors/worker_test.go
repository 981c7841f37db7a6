package mirrors

import (
	"testing"
	"time"
)

func TestPacerKeepsToItsRateAndMakesUpForOneIdleSecond(t *testing.T) {
	p, start := pacer{bytesPerSecond: 1000}, time.Unix(1000, 0)
	for _, step := range []struct {
		at    time.Duration
		bytes int
		want  time.Duration
	}{
		{0, 1000, 0},
		{0, 500, 500 * time.Millisecond},
		{0, 500, time.Second}, // Another fetcher shares the rate.
		{time.Second, 0, 0},
		{time.Hour, 3000, 2 * time.Second},
	} {
		if got := p.delay(start.Add(step.at), step.bytes); got != step.want {
			t.Errorf("%d bytes at %v: got a delay of %v, want %v", step.bytes, step.at, got, step.want)
		}
	}
}
