package observed

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// BrokenAfter is how long a running node may take to become ready before it counts as broken.
const BrokenAfter = 2 * time.Minute

// readySince returns whether the pod is ready, and when that last changed. A terminating pod is not ready.
func readySince(pod *corev1.Pod) (since time.Time, ready bool) {
	if !IsLive(pod) {
		return time.Time{}, false
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodReady {
			return condition.LastTransitionTime.Time, condition.Status == corev1.ConditionTrue
		}
	}
	return time.Time{}, false
}

// LastTransition returns when any of the given conditions last changed, or else when the pod was created.
func LastTransition(pod *corev1.Pod, conditions ...corev1.PodConditionType) time.Time {
	last := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if slices.Contains(conditions, c.Type) && c.LastTransitionTime.After(last) {
			last = c.LastTransitionTime.Time
		}
	}
	return last
}

// IsReady reports whether the pod exists, is ready and is not terminating.
func IsReady(pod *corev1.Pod) bool {
	_, ready := readySince(pod)
	return ready
}

// RecentlyReady reports whether a pod that has started turned unready less than BrokenAfter ago.
func RecentlyReady(pod *corev1.Pod, now time.Time) bool {
	changed, ready := readySince(pod)
	return !ready && IsLive(pod) && pod.Status.Phase == corev1.PodRunning && now.Sub(changed) < BrokenAfter
}

// IsLive reports whether the pod exists and is not terminating.
func IsLive(pod *corev1.Pod) bool { return pod != nil && pod.DeletionTimestamp.IsZero() }

// HasEnded reports whether the pod's containers will not run again.
func HasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// StuckOn returns the reason why a pod cannot run, or "" if none is known.
func StuckOn(pod *corev1.Pod) string {
	if status := ContainerStatus(pod); status != nil {
		if reason := apiview.StartFailure(*status); reason != "" {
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

// ContainerStatus returns the status of the node's container, or nil.
func ContainerStatus(pod *corev1.Pod) *corev1.ContainerStatus {
	i := slices.IndexFunc(pod.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return s.Name == specs.ContainerName })
	if i < 0 {
		return nil
	}
	return &pod.Status.ContainerStatuses[i]
}

// WarmingFor returns how long a ready pod still needs to reach minReadySeconds.
func (snap Snapshot) WarmingFor(id int32) time.Duration {
	since, ready := readySince(snap.Pods[id])
	if !ready || snap.MinReady == 0 {
		return 0
	}
	return max(0, since.Add(snap.MinReady).Sub(snap.Now))
}

// ListPods returns the pods that rs owns, by node id.
func ListPods(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet) (map[int32]*corev1.Pod, error) {
	var list corev1.PodList
	if err := reader.List(ctx, &list, client.InNamespace(rs.Namespace), client.MatchingLabels(specs.AllNodesSelector(rs))); err != nil {
		return nil, fmt.Errorf("list pods of ReplicaSet %s: %w", rs.Key(), err)
	}
	pods := map[int32]*corev1.Pod{}
	for i := range list.Items {
		pod := &list.Items[i]
		id, err := strconv.ParseInt(pod.Labels[specs.LabelNodeID], 10, 32)
		if err == nil && specs.IsOwner(rs, pod) && pod.Name == specs.PodName(rs, int32(id)) {
			pods[int32(id)] = pod
		}
	}
	return pods, nil
}

// Starting reports whether a node can be expected to become available soon.
func (snap Snapshot) Starting(id int32) bool {
	pod := snap.Pods[id]
	return snap.WarmingFor(id) > 0 || IsLive(pod) && snap.Now.Sub(pod.CreationTimestamp.Time) < BrokenAfter
}

// MadeFor reports whether the pod was created for the volume with this directory ID.
func MadeFor(pod *corev1.Pod, identity specs.Identity) bool {
	return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.Contains(c.Command, "--directory-id="+identity.DirectoryID.String()) || slices.Contains(c.Args, "--directory-id="+identity.DirectoryID.String())
	})
}

// ListensAsVoter reports whether the pod exists and has the controller listener.
func ListensAsVoter(pod *corev1.Pod) bool {
	return pod != nil && slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == specs.PortController })
	})
}
