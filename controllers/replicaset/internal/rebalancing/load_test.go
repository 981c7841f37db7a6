package rebalancing

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/internal/operator/gate"
)

func TestADeadBrokerIsNotOverloaded(t *testing.T) {
	snap := fixture.Healthy()
	snap.Maintenance = struct { // Any request panics.
		cluster.Maintenance
		trafficSource
	}{}
	snap.RS.Status.Rebalance = &hwv1alpha1.RebalanceStatus{Overload: &hwv1alpha1.OverloadStatus{Broker: 0}}
	view := disruption.NewView(snap, voters.Step{})
	view.Health[0] = gate.Down
	if got := Advance(t.Context(), &findings.Log{}, &Memory{}, &moves.Sizes{}, Input{Snapshot: snap, View: view}); got.Overload != nil {
		t.Errorf("got %+v", got.Overload)
	}
}
