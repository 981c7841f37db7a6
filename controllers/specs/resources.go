package specs

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// specifiedResources returns a copy of the resources that the spec sets for the node, and the field that sets them.
func specifiedResources(rs *resolved.ReplicaSet, node Node) (resources hwv1alpha1.Resources, field string) {
	if own := rs.Spec.Quorum.Resources; node.Role == hwv1alpha1.RoleVoter && own != nil && len(own.Requests)+len(own.Limits) > 0 {
		return *own.DeepCopy(), "spec.quorum.resources"
	}
	if rs.Spec.Resources != nil {
		resources = *rs.Spec.Resources.DeepCopy()
	}
	return resources, "spec.resources"
}

// defaultRequests returns small requests that keep the pod out of the BestEffort class, which is evicted first. It
// leaves out a resource with a request or a limit: Kubernetes defaults the request to the limit.
func defaultRequests(rs *resolved.ReplicaSet, node Node) corev1.ResourceList {
	requests := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("50m"), corev1.ResourceMemory: resource.MustParse("128Mi")}
	if node.Role.HoldsData() {
		requests[corev1.ResourceMemory] = resource.MustParse("256Mi")
	}
	specified, _ := specifiedResources(rs, node)
	for _, list := range []corev1.ResourceList{specified.Requests, specified.Limits} {
		for name := range list {
			delete(requests, name)
		}
	}
	return requests
}

func containerResources(rs *resolved.ReplicaSet, node Node) corev1.ResourceRequirements {
	specified, _ := specifiedResources(rs, node)
	requests := defaultRequests(rs, node)
	maps.Copy(requests, specified.Requests)
	return corev1.ResourceRequirements{Requests: requests, Limits: specified.Limits}
}

// DropDefaultRequests removes the operator's default requests from a pod that Pod built, and reports whether it had any.
// A LimitRange can reject them, and supplies its own defaults to a pod without them.
func DropDefaultRequests(rs *resolved.ReplicaSet, node Node, pod *corev1.Pod) (changed bool) {
	defaults := defaultRequests(rs, node)
	for name := range defaults {
		delete(pod.Spec.Containers[0].Resources.Requests, name)
	}
	return len(defaults) > 0
}
