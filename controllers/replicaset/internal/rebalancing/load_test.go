package rebalancing

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/placement/rebalance"
)

func TestADeadBrokerIsNotOverloaded(t *testing.T) {
	snap := fixture.Healthy() // It has no connection, so any request panics.
	snap.RS.Status.Rebalance = &hwv1alpha1.RebalanceStatus{Overload: &hwv1alpha1.OverloadStatus{Broker: 0}}
	view := disruption.NewView(snap, voters.Step{})
	view.Health[0] = gate.Down
	if got := Advance(t.Context(), &findings.Log{}, &Memory{}, &moves.Sizes{}, Input{Snapshot: snap, View: view}); got.Overload != nil {
		t.Errorf("got %+v", got.Overload)
	}
}

// Broker 0 has a full volume, and a load that free handovers could lower but that is below the trigger.
func TestAFullVolumeReportsTheSpentBudget(t *testing.T) {
	snap, topic := fixture.Healthy(), ident.UUID{6}
	snap.Book = cluster.NewFactBook()
	snap.RS.Spec.Storage.Size = resource.MustParse("100Gi")
	m := measurement{traffic: rebalance.TrafficTable{}, sizes: map[cluster.PartitionRef]moves.Size{}}
	fixture.Commit(&snap, &metadata.TopicRecord{Name: "even", TopicID: topic})
	for i := range int32(30) {
		replicas := [][]ident.NodeID{{0, 1}, {0, 2}, {1, 0}, {2, 0}, {1, 2}, {2, 1}}[i%6]
		fixture.Commit(&snap, &metadata.PartitionRecord{
			TopicID: topic, PartitionID: i, Leader: replicas[0], Replicas: replicas, ISR: replicas, Directories: make([]ident.UUID, 2),
		})
		if i%6 < 4 && i < 24 {
			m.sizes[cluster.PartitionRef{Topic: "even", Index: i}] = moves.Size{Bytes: 5 << 30, CopiedBytes: 5 << 30}
		}
		r := rebalance.Rates{Read: 10 << 20}
		if i < 2 {
			r.Read = 16 << 20
		}
		m.traffic[ident.TopicPartition{Topic: topic, Index: i}] = rebalance.NewTraffic([rebalance.Samples]rebalance.Rates{r, r, r, r, r})
	}
	o := operation{
		Input: Input{Snapshot: snap}, memory: &Memory{measurement: m}, status: &hwv1alpha1.RebalanceStatus{},
		spec: hwv1alpha1.RebalanceSpec{Automatic: &hwv1alpha1.AutomaticRebalance{}},
	}
	if got := o.findOverload(); got == nil || !got.Volume || got.Reason != hwv1alpha1.ReasonRebalanceBudgetSpent {
		t.Errorf("got %+v", got)
	}
}
