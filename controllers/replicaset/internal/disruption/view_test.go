package disruption

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/gate"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestOnlyPodsThatServeNothingAreBroken(t *testing.T) {
	now := time.Unix(1000, 0)
	withContainer := func(ready bool, state corev1.ContainerState) corev1.PodStatus {
		return corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{
			{Name: "sidecar", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{}}},
			{Name: specs.ContainerName, Ready: ready, State: state},
		}}
	}
	runningFor := func(d time.Duration) corev1.ContainerState {
		return corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now.Add(-d))}}
	}
	for name, c := range map[string]struct {
		status corev1.PodStatus
		state  hwv1alpha1.NodeState
		want   gate.Health
	}{
		"never scheduled":         {corev1.PodStatus{Phase: corev1.PodPending}, hwv1alpha1.NodeUnfenced, gate.Broken},
		"crash loop":              {withContainer(false, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{}}), hwv1alpha1.NodeFenced, gate.Broken},
		"starting":                {withContainer(false, runningFor(observed.BrokenAfter)), hwv1alpha1.NodeFenced, gate.Down},
		"never ready":             {withContainer(false, runningFor(time.Hour)), hwv1alpha1.NodeFenced, gate.Broken},
		"unready but unfenced":    {withContainer(false, runningFor(time.Hour)), hwv1alpha1.NodeUnfenced, gate.Down},
		"kubelet does not report": {withContainer(true, runningFor(time.Hour)), hwv1alpha1.NodeFenced, gate.Down},
	} {
		if got := healthOf(&corev1.Pod{Status: c.status}, hwv1alpha1.NodeStatus{Role: hwv1alpha1.RoleData, State: c.state}, now); got != c.want {
			t.Errorf("%s: health %d, want %d", name, got, c.want)
		}
	}
}
