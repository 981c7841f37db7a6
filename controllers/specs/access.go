package specs

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// annotationListenerSpecs records, on a broker's pod, the last spec of each of its listeners that has Services,
// certificates or NetworkPolicy peers. Other pods can get those listeners from it after the spec has dropped them.
const annotationListenerSpecs = labelPrefix + "listener-specs"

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
// still has them. complete is false if one is unknown, because it changed under an operator that did not record it.
func ListenersOf(rs *hwv1alpha1.ReplicaSet, pod *corev1.Pod) (all []hwv1alpha1.Listener, complete bool) {
	var recorded []hwv1alpha1.Listener
	if json.Unmarshal([]byte(pod.Annotations[annotationListenerSpecs]), &recorded) != nil {
		recorded = nil
	}
	known, served := append(Listeners(rs), recorded...), ServedListeners(pod)
	for _, s := range served {
		if i := slices.IndexFunc(known, func(l hwv1alpha1.Listener) bool { return Served(l).Equal(s) }); i >= 0 {
			all = append(all, known[i])
		} else if !s.needsSpec() {
			all = append(all, hwv1alpha1.Listener{Name: ListenerPortName(s.Port), Port: s.Port, Authentication: s.Authentication})
		}
	}
	return all, len(all) == len(served)
}

func recordListenerSpecs(rs *hwv1alpha1.ReplicaSet, pod *corev1.Pod) (changed bool) {
	all, _ := ListenersOf(rs, pod)
	all = slices.DeleteFunc(all, func(l hwv1alpha1.Listener) bool {
		return !Served(l).needsSpec() && len(l.NetworkPolicyPeers) == 0
	})
	content, _ := json.Marshal(all) // The type has no values that fail to encode.
	if recorded := pod.Annotations[annotationListenerSpecs]; recorded == string(content) || recorded == "" && len(all) == 0 {
		return false
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationListenerSpecs, string(content))
	return true
}

// SuperUsersOf returns the super users of an existing pod in ascending order.
func SuperUsersOf(pod *corev1.Pod) (principals []string) {
	for _, c := range pod.Spec.Containers {
		for _, arg := range slices.Concat(c.Command, c.Args) {
			if principal, found := strings.CutPrefix(arg, superUserFlag); found && c.Name == ContainerName {
				principals = append(principals, strings.ReplaceAll(principal, "$$", "$"))
			}
		}
	}
	return principals
}
