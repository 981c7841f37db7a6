package scaledown

import (
	"testing"

	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
)

func TestABrokerWithoutARouteDeletesItsDataBeforeItStops(t *testing.T) {
	snap := fixture.Healthy()
	snap.Book = cluster.NewFactBook()
	snap.Unrouted = map[int32]bool{2: true}
	o := operation{Input: Input{Snapshot: snap, View: disruption.NewView(snap, voters.Step{})}, memory: &Memory{}}
	const want = "waiting for it to delete its replica data"
	if activity, err := o.retire(t.Context(), 2); activity != want || err != nil {
		t.Errorf("got %q and %v, want %q", activity, err, want)
	}
}
