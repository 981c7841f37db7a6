package rebalancing

import (
	"slices"
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/leaders"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
)

func TestRebalanceElectsLeadersInSteps(t *testing.T) {
	for name, c := range fixture.ElectionCases {
		snap := fixture.Healthy()
		e, past := fixture.NewElector(&snap, c.Partitions, c.Declines), &Memory{}
		past.unelected = 1 // from elections that a pause interrupts
		snap.RS.Spec.Rebalance, snap.RS.Spec.Paused = &hwv1alpha1.RebalanceSpec{AfterScaleUp: true}, true
		Advance(t.Context(), &findings.Log{}, past, &moves.Sizes{}, Input{Snapshot: snap})
		snap.RS.Spec.Paused, snap.RS.Spec.Reassignment = false, &hwv1alpha1.ReassignmentSpec{MaxConcurrent: new(int32(0))}
		for step := range c.Want {
			notes, view := &findings.Log{}, disruption.NewView(snap, voters.Step{})
			records := disruption.Refresh(t.Context(), notes, &disruption.Memory{}, snap, view)
			Advance(t.Context(), notes, past, &moves.Sizes{}, Input{Snapshot: snap, View: view, Disruptions: records})
			if more := step < len(c.Want)-1; (len(notes.Progress) > 0) != more || (notes.Again == leaders.StepPause) != more {
				t.Errorf("%s, step %d: progress %v, next in %s", name, step, notes.Progress, notes.Again)
			}
		}
		if !slices.Equal(e.Sizes, c.Want) {
			t.Errorf("%s: elections of %v partitions, want %v", name, e.Sizes, c.Want)
		}
	}
}
