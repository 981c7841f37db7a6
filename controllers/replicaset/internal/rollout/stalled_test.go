package rollout

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/voters"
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
	later := metav1.NewTime(created.Add(5 * time.Minute))
	slowVolume, lateCrash := waiting("ErrImagePull", 0, 0), waiting("CrashLoopBackOff", 1, 0)
	slowVolume.Conditions = append(slowVolume.Conditions, corev1.PodCondition{Type: corev1.PodReadyToStartContainers, LastTransitionTime: later})
	lateCrash.ContainerStatuses[0].LastTerminationState.Terminated = &corev1.ContainerStateTerminated{FinishedAt: later}
	for name, c := range map[string]struct {
		status corev1.PodStatus
		want   time.Duration
	}{
		"unschedulable": {corev1.PodStatus{Conditions: []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable},
		}}, placementDelay},
		"being created":                   {waiting("ContainerCreating", 0, 0), placementDelay},
		"failed pull":                     {waiting("ImagePullBackOff", 0, 0), report.RetryDelay},
		"failed pull on a later node":     {waiting("ErrImagePull", 0, time.Hour), time.Hour + report.RetryDelay},
		"failed pull after a slow volume": {slowVolume, 5*time.Minute + report.RetryDelay},
		"crashed during a long start":     {lateCrash, 5*time.Minute + report.RetryDelay},
		"invalid image":                   {waiting("InvalidImageName", 0, 0), 0},
		"crashed once":                    {waiting("CrashLoopBackOff", 1, 0), report.RetryDelay},
		"keeps crashing":                  {waiting("CrashLoopBackOff", maxRestarts, 0), 0},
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

func TestAGateThatStaysFalseStallsTheRoll(t *testing.T) {
	for name, c := range map[string]struct {
		waited   time.Duration
		outdated []int32
		want     bool
	}{
		"within the delay":          {gateDelay - time.Second, []int32{2}, false},
		"after it":                  {gateDelay, []int32{2}, true},
		"on the last pod":           {gateDelay, nil, true},
		"the spec has been changed": {gateDelay, []int32{1}, false},
	} {
		snap, notes := fixture.Healthy(), &findings.Log{}
		snap.RS.Status.Rollout = &hwv1alpha1.RolloutStatus{}
		snap.Pods[1].Name = "logs-1"
		snap.Pods[1].Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: "example.com/target"}}
		snap.Pods[1].Status = corev1.PodStatus{
			Conditions: []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue, LastTransitionTime: snap.Timestamp()}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: specs.ContainerName, Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}},
			}},
		}
		snap.Now = snap.Now.Add(c.waited)
		o := operation{Input: Input{Snapshot: snap, View: disruption.NewView(snap, voters.Step{}), Outdated: c.outdated}, api: &kube.API{Notes: notes}}
		got := o.reportStalled(o.rollPlan())
		if got != c.want || got && !strings.HasPrefix(notes.Progress[0].Message, "readiness gate example.com/target of pod logs-1 ") {
			t.Errorf("%s: stalled=%t, %+v", name, got, notes.Progress)
		}
		if c.waited < gateDelay && notes.Again == 0 {
			t.Errorf("%s: nothing would reconcile when the delay ends", name)
		}
	}
}

func TestOutsideARollOnlyANewNodeThatCannotRunStalls(t *testing.T) {
	const long = time.Hour
	waiting := func(reason string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
	}
	for name, c := range map[string]struct {
		formatted bool
		state     corev1.ContainerState
		waited    time.Duration
		want      string
	}{
		"first failed pull":      {false, waiting("ErrImagePull"), 0, ""},
		"missing image":          {false, waiting("ImagePullBackOff"), long, "pod logs-1000 does not start with the current spec (ImagePullBackOff); correct"},
		"missing volume":         {false, waiting("ContainerCreating"), long, "the kubelet does not start pod logs-1000; check"},
		"waiting for the voters": {false, corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}, long, ""},
		"has run before":         {true, waiting("CrashLoopBackOff"), long, ""},
	} {
		snap, notes := fixture.Healthy(), &findings.Log{}
		claim, pod := snap.Claims[1000], snap.Pods[1000]
		claim.Formatted, pod.Name, pod.CreationTimestamp = c.formatted, "logs-1000", snap.Timestamp()
		pod.Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: specs.ContainerName, State: c.state}}}
		snap.Claims[1000], snap.Now = claim, snap.Now.Add(c.waited)
		o := operation{Input: Input{Snapshot: snap, View: disruption.NewView(snap, voters.Step{})}, api: &kube.API{Notes: notes}}
		got := o.reportStalled(o.rollPlan())
		if got != (c.want != "") || got && (notes.Progress[0].Reason != hwv1alpha1.ReasonPodStalled || !strings.HasPrefix(notes.Progress[0].Message, c.want)) {
			t.Errorf("%s: stalled=%t, %+v", name, got, notes.Progress)
		}
	}
}
