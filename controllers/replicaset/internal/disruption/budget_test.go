package disruption

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
)

func TestASetInAnyTroubleCanNotSpareAPod(t *testing.T) {
	allowed := func(in BudgetInput) bool {
		in.View = NewView(in.Snapshot, in.Voters)
		return evictionAllowed(in)
	}
	if !allowed(BudgetInput{Snapshot: fixture.Healthy()}) {
		t.Error("a healthy ReplicaSet allows no eviction")
	}
	restart, _ := Records{}.With(fixture.Healthy(), 1, hwv1alpha1.DisruptionUpdate)
	inputs := map[string]BudgetInput{
		"a restart is recorded":               {Snapshot: fixture.Healthy(), Disruptions: restart},
		"a replacement pod would be rejected": {Snapshot: fixture.Healthy(), Irreplaceable: true},
		"the voters change":                   {Snapshot: fixture.Healthy(), Voters: voters.Step{Reason: hwv1alpha1.ReasonVoterCatchingUp}},
		"it hibernates":                       {Snapshot: fixture.Healthy(), Hibernating: true},
	}
	for name, apply := range fixture.Troubles {
		snap := fixture.Healthy()
		apply(&snap)
		inputs[name] = BudgetInput{Snapshot: snap}
	}
	for name, in := range inputs {
		if allowed(in) {
			t.Errorf("%s, and a pod may be evicted", name)
		}
	}
}
