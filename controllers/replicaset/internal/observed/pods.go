//go:build ignore

package replicaset

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/gate"
)

// brokenAfter is how long a running node may take to become ready before it counts as broken.
const brokenAfter = 2 * time.Minute

// readySince returns whether the pod is ready, and when that last changed. A terminating pod is not ready.
func readySince(pod *corev1.Pod) (since time.Time, ready bool) {
	if !isLive(pod) {
		return time.Time{}, false
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady {
			return condition.LastTransitionTime.Time, condition.Status == corev1.ConditionTrue
		}
	}
	return time.Time{}, false
}

func isReady(pod *corev1.Pod) bool {
	_, ready := readySince(pod)
	return ready
}

// recentlyReady reports whether a pod that has started turned unready less than brokenAfter ago.
func recentlyReady(pod *corev1.Pod, now time.Time) bool {
	changed, ready := readySince(pod)
	return !ready && isLive(pod) && pod.Status.Phase == corev1.PodRunning && now.Sub(changed) < brokenAfter
}

// isLive reports whether the pod exists and is not terminating.
func isLive(pod *corev1.Pod) bool { return pod != nil && pod.DeletionTimestamp.IsZero() }

func hasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// stuckOn returns the reason why a pod cannot run, or "" if none is known.
func stuckOn(pod *corev1.Pod) string {
	if status := containerStatus(pod); status != nil && status.State.Waiting != nil {
		if reason := status.State.Waiting.Reason; reason != "ContainerCreating" && reason != "PodInitializing" {
			return reason
		}
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			return condition.Reason
		}
	}
	return ""
}

func containerStatus(pod *corev1.Pod) *corev1.ContainerStatus {
	i := slices.IndexFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == specs.ContainerName })
	if i < 0 {
		return nil
	}
	return &pod.Status.ContainerStatuses[i]
}

// healthOf classifies a node for the gate.
func healthOf(pod *corev1.Pod, node hwv1alpha1.NodeStatus, now time.Time) gate.Health {
	if !isLive(pod) {
		return gate.Down
	}
	serving := node.State == hwv1alpha1.NodeUnfenced
	if node.PodReady {
		if node.Role.HoldsData() && !serving || node.LogDir == hwv1alpha1.LogDirOffline || node.Metadata == hwv1alpha1.MetadataBehind {
			return gate.Down
		}
		return gate.Up
	}
	// The container status comes from the kubelet. The Ready condition also turns false when only the kubelet is
	// unreachable, while the node keeps serving.
	container := containerStatus(pod)
	switch {
	case pod.Status.Phase == corev1.PodPending || hasEnded(pod):
		return gate.Broken
	case container == nil:
		return gate.Down
	case container.State.Running == nil:
		return gate.Broken
	case !container.Ready && !serving && now.Sub(container.State.Running.StartedAt.Time) > brokenAfter:
		return gate.Broken
	}
	return gate.Down
}

// warmingFor returns how long a ready pod still needs to reach minReadySeconds.
func (f *facts) warmingFor(id int32) time.Duration {
	since, ready := readySince(f.found.pods[id])
	if !ready || f.minReady == 0 {
		return 0
	}
	return max(0, since.Add(f.minReady).Sub(f.problems.now))
}

func (r *Reconciler) minReady(rs *hwv1alpha1.ReplicaSet) time.Duration {
	if s := rs.Spec.UpdateStrategy; s != nil && s.MinReadySeconds != nil {
		return time.Duration(*s.MinReadySeconds) * time.Second
	}
	return r.MinReady
}
