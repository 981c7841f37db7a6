//go:build ignore

package replicaset

import (
	"context"
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestAPodThatDisappearedUnobservedIsADisruption(t *testing.T) {
	f := &facts{rs: &hwv1alpha1.ReplicaSet{}, nodes: []specs.Node{{ID: 0}, {ID: 1}, {ID: 2}, {ID: 3}}}
	// Node 1 has lost a ready pod. Node 2 is waking from hibernation, and node 3 is new.
	f.rs.Status.Nodes = []hwv1alpha1.NodeStatus{{ID: 0, PodReady: true}, {ID: 1, PodReady: true}, {ID: 2}}
	f.found.pods = map[int32]*corev1.Pod{0: {}}

	(&operator{f: f, past: &history{}}).finishDisruptions(context.Background())

	want := hwv1alpha1.Disruption{NodeID: 1, Reason: hwv1alpha1.DisruptionPodDeleted}
	if got := f.ops.disruptions; len(got) != 1 || got[0] != want {
		t.Errorf("got disruptions %+v, want only %+v", got, want)
	}
	if got := f.ops.progress; len(got) != 1 || got[0].reason != hwv1alpha1.ReasonNodesRejoining {
		t.Errorf("got progress %+v, want %s in the same status", got, hwv1alpha1.ReasonNodesRejoining)
	}
}
