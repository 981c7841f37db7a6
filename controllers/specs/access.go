package specs

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
)

func (l ServedListener) needsSpec() bool { return l.External || l.TLS }

// Covers reports whether every client of other can also use l. That is so if l only has further SASL mechanisms.
func (l ServedListener) Covers(other ServedListener) bool {
	sasl := func(m hwv1alpha1.AuthenticationMethod) bool { return m != hwv1alpha1.AuthenticationCertificate }
	if slices.ContainsFunc(other.Authentication, sasl) {
		l.Authentication = slices.DeleteFunc(slices.Clone(l.Authentication), func(m hwv1alpha1.AuthenticationMethod) bool {
			return sasl(m) && !slices.Contains(other.Authentication, m)
		})
	}
	return l.Equal(other)
}

// ListenersOf returns listeners that a new pod would serve in the same way as pod. They come from the spec of rs if it
// still has them, or else from its status. complete is false if one is unknown, because the status has no record of it.
func ListenersOf(rs *resolved.ReplicaSet, pod *corev1.Pod) (all []hwv1alpha1.Listener, complete bool) {
	known, served := append(rs.EffectiveListeners(), rs.Status.AppliedListeners()...), ServedListeners(pod)
	for _, s := range served {
		if i := slices.IndexFunc(known, func(l hwv1alpha1.Listener) bool { return Served(l).Equal(s) }); i >= 0 {
			all = append(all, known[i])
		} else if !s.needsSpec() {
			all = append(all, hwv1alpha1.Listener{Name: ListenerPortName(s.Port), Port: s.Port, Authentication: s.Authentication})
		}
	}
	return all, len(all) == len(served)
}

// SuperUsersOf returns the super users of an existing pod in ascending order.
func SuperUsersOf(pod *corev1.Pod) (principals []string) {
	for _, principal := range flagValues(pod, superUserFlag) {
		principals = append(principals, strings.ReplaceAll(principal, "$$", "$"))
	}
	return principals
}

// flagValues returns each value of a flag of the node. Unlike a pod's metadata, its command cannot be edited.
func flagValues(pod *corev1.Pod, flag string) (values []string) {
	for _, c := range pod.Spec.Containers {
		for _, arg := range slices.Concat(c.Command, c.Args) {
			if value, found := strings.CutPrefix(arg, flag); found && c.Name == ContainerName {
				values = append(values, value)
			}
		}
	}
	return values
}
