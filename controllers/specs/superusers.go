package specs

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// Restricts reports whether a node's pod enforces ACLs on a principal.
func Restricts(pod *corev1.Pod, principal string) bool {
	flag := "--super-user=" + strings.ReplaceAll(principal, "$", "$$")
	return AuthorizationOf(pod) == hwv1alpha1.AuthorizationEnforce &&
		!slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool { return slices.Contains(c.Command, flag) })
}
