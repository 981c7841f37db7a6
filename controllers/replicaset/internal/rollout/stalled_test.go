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

func TestOutsideARollOnlyAPodThatCannotStartStalls(t *testing.T) {
	const long, badSpec = time.Hour, "pod logs-1000 does not start with the current spec ("
	waiting := func(reason string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
	}
	running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: fixture.Healthy().Timestamp()}}
	for name, c := range map[string]struct {
		formatted, stalled bool
		unbound            bool
		state              corev1.ContainerState
		restarts           int32
		waited             time.Duration
		want               string
	}{
		"first failed pull":          {state: waiting("ErrImagePull")},
		"missing image":              {state: waiting("ImagePullBackOff"), waited: long, want: badSpec + "ImagePullBackOff); correct"},
		"missing image after waking": {formatted: true, state: waiting("ImagePullBackOff"), waited: long, want: badSpec},
		"missing volume":             {state: waiting("ContainerCreating"), waited: long, want: "the kubelet does not start pod logs-1000; check"},
		"unbound PVC":                {unbound: true, state: waiting("ContainerCreating"), waited: long, want: "pod logs-1000 does not start (Pending), and PVC "},
		"waiting for the voters":     {state: running, waited: long},
		"has run before":             {formatted: true, state: waiting("CrashLoopBackOff"), restarts: maxRestarts, waited: long},
		"crash loop":                 {state: waiting("CrashLoopBackOff"), restarts: maxRestarts, want: badSpec},
		"next attempt of that loop":  {stalled: true, state: running, restarts: maxRestarts, want: badSpec},
		"an attempt that lasts":      {stalled: true, state: running, restarts: maxRestarts, waited: long},
		"first attempt after a pull": {stalled: true, state: running},
	} {
		snap, notes := fixture.Healthy(), &findings.Log{}
		claim, pod := snap.Claims[1000], snap.Pods[1000]
		claim.Formatted, pod.Name, pod.CreationTimestamp = c.formatted, "logs-1000", snap.Timestamp()
		pod.Status = corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: specs.ContainerName, State: c.state, RestartCount: c.restarts}}}
		if c.unbound {
			claim.PersistentVolumeClaim = &corev1.PersistentVolumeClaim{Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending}}
		}
		snap.Claims[1000], snap.Now = claim, snap.Now.Add(c.waited)
		if c.stalled {
			snap.RS.Status.Conditions = []metav1.Condition{{Type: hwv1alpha1.ReplicaSetProgressing, Reason: hwv1alpha1.ReasonPodStalled}}
		}
		o := operation{Input: Input{Snapshot: snap, View: disruption.NewView(snap, voters.Step{})}, api: &kube.API{Notes: notes}}
		got := o.reportStalled(o.rollPlan())
		if got != (c.want != "") || got && (notes.Progress[0].Reason != hwv1alpha1.ReasonPodStalled || !strings.HasPrefix(notes.Progress[0].Message, c.want)) {
			t.Errorf("%s: stalled=%t, %+v", name, got, notes.Progress)
		}
	}
}
