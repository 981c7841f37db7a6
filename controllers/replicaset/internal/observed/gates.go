package observed

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// UnmetGate returns a readiness gate that keeps a pod with a ready container from being ready, or "".
func UnmetGate(pod *corev1.Pod) string {
	if !IsLive(pod) || ContainerStatus(pod) == nil || !ContainerStatus(pod).Ready {
		return ""
	}
	for _, gate := range pod.Spec.ReadinessGates {
		if !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == gate.ConditionType && c.Status == corev1.ConditionTrue
		}) {
			return string(gate.ConditionType)
		}
	}
	return ""
}
