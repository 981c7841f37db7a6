package mirrors

import (
	"testing"

	"github.com/highwater-io/highwater/internal/node/mirrors/source"
	"github.com/highwater-io/highwater/pkg/ident"
)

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

func TestACrossCheckOnlyRaisesTheLeaderEpoch(t *testing.T) {
	at := func(topic byte, epoch int32) route { return route{source.Leader{Epoch: epoch}, ident.UUID{topic}} }
	newest := newestRoute{route: at(1, 5)}
	for _, ignored := range []route{at(1, 4), at(1, 5), at(2, 6)} {
		if newest.raise(ignored) || newest.route != at(1, 5) {
			t.Errorf("%+v was recorded", ignored)
		}
	}
	if !newest.raise(at(1, 6)) || newest.admit(at(1, 5), 1) {
		t.Error("epoch 6 did not make epoch 5 outdated")
	}
}
