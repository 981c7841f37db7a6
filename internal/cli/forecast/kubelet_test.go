package forecast

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

func TestAnAwaitedPodStartsUnlessItIsFailing(t *testing.T) {
	f := newFixture(t, newReplicaSet(3))
	f.last.replicaSet().Status.Disruptions = []hwv1alpha1.Disruption{{NodeID: 0, PodUID: "previous"}}
	pod := get[*corev1.Pod](f.last.api.store, "logs-0")
	pod.Spec.NodeName = "host"
	for reason, starts := range map[string]bool{"ContainerCreating": true, "PodInitializing": true, "ImagePullBackOff": false} {
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}
		clear(f.last.starting)
		if f.last.resumeStarts(); f.last.starting[pod.Name] != starts {
			t.Errorf("%s: starts is not %t", reason, starts)
		}
	}
}
