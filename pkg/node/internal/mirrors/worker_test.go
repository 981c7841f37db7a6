package mirrors

import (
	"testing"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/node/internal/mirrors/source"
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

func TestAnEarlierLeaderEpochCountsOnlyIfEveryBrokerReportsIt(t *testing.T) {
	var newest newestRoute
	for i, step := range []struct {
		topic byte
		epoch int32
		want  bool
	}{
		{1, 5, true},
		{1, 4, false},
		{1, 5, true}, // The count starts again.
		{1, 4, false},
		{1, 4, false},
		{1, 4, true},
		{2, 1, true},  // The topic was created again.
		{2, -1, true}, // The source reports no epochs.
	} {
		if got := newest.admit(route{source.Leader{Epoch: step.epoch}, ident.UUID{step.topic}}, 2); got != step.want {
			t.Errorf("step %d: got %t, want %t", i, got, step.want)
		}
	}
}
