package rollout

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

func TestAPodThatMayStartByItselfDoesNotStallTheRoll(t *testing.T) {
	const never = 24 * time.Hour
	created := time.Unix(1000, 0)
	waiting := func(reason string, restarts int32, scheduledAfter time.Duration) corev1.PodStatus {
		return corev1.PodStatus{
			Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(created.Add(scheduledAfter))}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: specs.ContainerName, RestartCount: restarts, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}},
			}},
		}
	}
	for name, c := range map[string]struct {
		status corev1.PodStatus
		want   time.Duration
	}{
		"unschedulable": {corev1.PodStatus{Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable},
		}}, schedulingDelay},
		"being created":               {waiting("ContainerCreating", 0, 0), never},
		"failed pull":                 {waiting("ImagePullBackOff", 0, 0), report.RetryDelay},
		"failed pull on a later node": {waiting("ErrImagePull", 0, time.Hour), time.Hour + report.RetryDelay},
		"invalid image":               {waiting("InvalidImageName", 0, 0), 0},
		"crashed once":                {waiting("CrashLoopBackOff", 1, 0), report.RetryDelay},
		"keeps crashing":              {waiting("CrashLoopBackOff", maxRestarts, 0), 0},
	} {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(created)}, Status: c.status}
		var got time.Duration
		for got < never && !needsUser(pod, created.Add(got)) {
			got += time.Second
		}
		if got != c.want {
			t.Errorf("%s: stalls after %s, want %s", name, got, c.want)
		}
	}
}
