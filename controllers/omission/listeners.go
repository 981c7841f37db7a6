package omission

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

type listener = hwv1alpha1.Listener

func defaultListeners(rs replicaSet) string {
	if rs.IsOpen() {
		return fmt.Sprintf("[{name: internal, port: %d, tls: false, authentication: [None]}] with clientAccess: Open", hwv1alpha1.DefaultOpenPort)
	}
	return fmt.Sprintf("[{name: tls, port: %d, tls: true}]", hwv1alpha1.DefaultPort)
}

// predecessors returns, under the name of each listener of is, the restrictions that it had in was and that still apply.
// heldOpen means that is has an Open that its manifest omits.
func predecessors(was, is replicaSet, heldOpen bool) (all []listener) {
	earlier := was.Spec.DeclaredListeners()
	for _, to := range is.Spec.DeclaredListeners() {
		from, existed := predecessor(earlier, to)
		from.Name = to.Name
		switch {
		case !is.IsOpen(): // The default requires TLS and a login, and so exposes nothing.
			from.Authentication = nil
		case heldOpen && !existed && (len(earlier) > 0 || to.Port != hwv1alpha1.DefaultOpenPort):
			// The manifest describes a closed cluster, so its new listener must not be anonymous.
			from.Authentication = []hwv1alpha1.AuthenticationMethod{hwv1alpha1.AuthenticationScramSHA512}
		}
		if to.Type != hwv1alpha1.ListenerLoadBalancer {
			from.Service, from.Bootstrap, from.Brokers = nil, nil, nil
		}
		all = append(all, from)
	}
	return all
}

// predecessor finds a listener by its port, as clients do, or else by its name.
func predecessor(earlier []listener, l listener) (_ listener, found bool) {
	i := slices.IndexFunc(earlier, func(e listener) bool { return e.Port == l.Port })
	if i < 0 {
		i = slices.IndexFunc(earlier, func(e listener) bool { return e.Name == l.Name })
	}
	if i < 0 {
		return listener{}, false
	}
	return earlier[i], true
}

// insteadOfDefault returns the listeners to hold if is omits the list, or nil if the default one exposes no more than was.
// Like the default one, they are never reachable from outside Kubernetes.
func insteadOfDefault(was, is replicaSet) []listener {
	earlier, byDefault := was.EffectiveListeners(), is.EffectiveListeners()[0]
	asOpen := earlier
	if is.IsOpen() {
		asOpen = slices.DeleteFunc(slices.Clone(earlier), func(l listener) bool { return l.TLS || !l.IsAnonymous() })
	}
	if len(asOpen) == 0 {
		for i, l := range earlier {
			if l.Type != hwv1alpha1.ListenerInternal {
				earlier[i] = listener{
					Name: l.Name, Port: l.Port, Type: hwv1alpha1.ListenerInternal, TLS: l.TLS,
					Authentication: l.Authentication, OIDC: l.OIDC, ClientCA: l.ClientCA, NetworkPolicyPeers: l.NetworkPolicyPeers,
				}
			}
		}
		return earlier
	}
	for _, l := range asOpen {
		if len(l.NetworkPolicyPeers) == 0 {
			return nil
		}
		byDefault.NetworkPolicyPeers = append(byDefault.NetworkPolicyPeers, l.NetworkPolicyPeers...)
	}
	return []listener{byDefault}
}

// requireTLS encrypts the listeners whose held authentication needs it. The schema requires that of explicit methods.
func requireTLS(listeners []listener) {
	needsTLS := func(m hwv1alpha1.AuthenticationMethod) bool {
		return m != hwv1alpha1.AuthenticationScramSHA512 && m != hwv1alpha1.AuthenticationScramSHA256 && m != hwv1alpha1.AuthenticationNone
	}
	for i, l := range listeners {
		listeners[i].TLS = l.TLS || slices.ContainsFunc(l.Authentication, needsTLS)
	}
}
