package session

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
)

// Results of PodState that callers distinguish. A NotReady pod is running.
const (
	PodReady       = "Ready"
	PodNotReady    = "NotReady"
	PodTerminating = "Terminating"
)

// PodState summarizes a node's pod in one word, such as Ready, Unschedulable or CrashLoopBackOff, with Kubernetes'
// explanation if there is one. pod is nil if it does not exist.
func PodState(pod *corev1.Pod) (state, detail string) {
	switch {
	case pod == nil:
		return "Missing", ""
	case pod.DeletionTimestamp != nil:
		return PodTerminating, ""
	case pod.Status.Reason != "":
		return pod.Status.Reason, pod.Status.Message
	}
	for _, condition := range pod.Status.Conditions {
		switch {
		case condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue:
			return PodReady, ""
		case condition.Type == corev1.PodReady && condition.Reason == "ReadinessGatesNotReady":
			return PodNotReady, condition.Message
		case condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse:
			return cmp.Or(condition.Reason, "Pending"), condition.Message
		}
	}
	for _, container := range pod.Status.ContainerStatuses {
		if waiting := container.State.Waiting; waiting != nil {
			if last := container.LastTerminationState.Terminated; last != nil {
				return cmp.Or(waiting.Reason, "Waiting"), cmp.Or(last.Message, last.Reason)
			}
			return cmp.Or(waiting.Reason, "Waiting"), waiting.Message
		}
	}
	if pod.Status.Phase == corev1.PodRunning {
		return PodNotReady, ""
	}
	return cmp.Or(string(pod.Status.Phase), "Pending"), ""
}

// FindPod returns the pod with a name, or nil.
func FindPod(pods []corev1.Pod, name string) *corev1.Pod {
	for i := range pods {
		if pods[i].Name == name {
			return &pods[i]
		}
	}
	return nil
}
