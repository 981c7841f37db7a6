package specs

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func TestRestartCausesNameWhatMakesAPodOutdated(t *testing.T) {
	type spec = hwv1alpha1.ReplicaSetSpec
	memory := &hwv1alpha1.Resources{Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("1Gi")}}
	broker, voter := Node{ID: 0, Role: hwv1alpha1.RoleData}, Node{ID: FirstVoterID, Role: hwv1alpha1.RoleVoter}
	for _, test := range []struct {
		node Node
		edit func(*spec)
		want []string
	}{
		{broker, func(s *spec) { s.Image = "next" }, []string{"spec.image"}},
		{broker, func(s *spec) { s.Resources = memory }, []string{"spec.resources"}},
		{voter, func(s *spec) { s.Quorum.Resources = memory }, []string{"spec.quorum.resources"}},
		{broker, func(s *spec) { s.Quorum.Resources = memory }, nil},
		{broker, func(s *spec) { s.Pods = &hwv1alpha1.PodsSpec{PriorityClassName: "high"} }, []string{"spec.pods.priorityClassName"}},
		{broker, func(s *spec) { s.Pods = &hwv1alpha1.PodsSpec{ImagePullPolicy: corev1.PullIfNotPresent} }, nil},
		{voter, func(s *spec) { s.Rack = &hwv1alpha1.RackSpec{TopologyKey: "zone"} }, []string{"spec.rack"}},
		{broker, func(s *spec) { s.Defaults = &hwv1alpha1.Defaults{ReplicaLagTimeMax: new(hwv1alpha1.Duration("5s"))} }, []string{"spec.defaults.replicaLagTimeMax"}},
		{voter, func(s *spec) { s.Defaults = &hwv1alpha1.Defaults{Flush: new(hwv1alpha1.FlushAlways)} }, nil},
		{voter, func(s *spec) { s.RestartedAt = new(metav1.NewTime(time.Unix(1e9, 0))) }, []string{"spec.restartedAt"}},
	} {
		before, after := &resolved.ReplicaSet{}, &resolved.ReplicaSet{}
		test.edit(&after.Spec)
		pod, err := Pod(before, test.node, Identity{}, "image")
		if err != nil {
			t.Fatal(err)
		}
		got := RestartCauses(before, NodeOf(before, test.node.ID, pod), after, test.node)
		if upToDate := UpToDate(after, test.node, pod); !slices.Equal(got, test.want) || upToDate != (got == nil) {
			t.Errorf("node %d: causes %q, want %q; up to date: %t", test.node.ID, got, test.want, upToDate)
		}
	}
}
