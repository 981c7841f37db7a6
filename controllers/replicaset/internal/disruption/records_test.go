package disruption

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
)

func TestAPodThatDisappearedUnobservedIsADisruption(t *testing.T) {
	snap := observed.Snapshot{RS: &resolved.ReplicaSet{}, Nodes: []specs.Node{{ID: 0}, {ID: 1}, {ID: 2}, {ID: 3}}}
	// Node 1 has lost a ready pod. Node 2 is waking from hibernation, and node 3 is new.
	snap.RS.Status.Nodes = []hwv1alpha1.NodeStatus{{ID: 0, PodReady: true}, {ID: 1, PodReady: true}, {ID: 2}}
	snap.Pods = map[int32]*corev1.Pod{0: {}}

	var notes findings.Log
	records := Refresh(t.Context(), &notes, &Memory{}, snap, View{snapshot: snap})

	want := hwv1alpha1.Disruption{NodeID: 1, Reason: hwv1alpha1.DisruptionPodDeleted, StartedAt: snap.Timestamp()}
	if got := records.All(); len(got) != 1 || got[0] != want {
		t.Errorf("got disruptions %+v, want only %+v", got, want)
	}
	if got := notes.Progress; len(got) != 1 || got[0].Reason != hwv1alpha1.ReasonNodesRejoining {
		t.Errorf("got progress %+v, want %s in the same status", got, hwv1alpha1.ReasonNodesRejoining)
	}
}

func TestRejoinedBrokerIsElectedInSteps(t *testing.T) {
	for name, c := range fixture.ElectionCases {
		snap := fixture.Healthy()
		e, past := fixture.NewElector(&snap, c.Partitions, c.Declines), &Memory{}
		past.unelected = map[ident.NodeID]int{1: 1} // from an election that a failure of the broker has interrupted
		Refresh(t.Context(), &findings.Log{}, past, snap, NewView(snap, voters.Step{}))
		for step := range c.Want {
			snap.RS.Status.Disruptions = []hwv1alpha1.Disruption{{NodeID: 1, PodUID: "deleted"}}
			notes, view := &findings.Log{}, NewView(snap, voters.Step{})
			records := Refresh(t.Context(), notes, past, snap, view)
			more := step < len(c.Want)-1
			if awaited := records.Awaited(view, 1); (len(records.All()) > 0) != more || (notes.Again > 0) != more || (awaited != "") != more {
				t.Errorf("%s, step %d: disruptions %v, next in %s, waiting for %q", name, step, records.All(), notes.Again, awaited)
			}
		}
		if !slices.Equal(e.Sizes, c.Want) || len(past.unelected) > 0 {
			t.Errorf("%s: elections of %v partitions, want %v; remembered %v", name, e.Sizes, c.Want, past.unelected)
		}
	}
}
