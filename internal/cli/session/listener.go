package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// listener is a client listener as the brokers serve it.
type listener struct {
	hwv1alpha1.ListenerSecurity
	name  string
	port  int32
	state hwv1alpha1.ListenerState
	// external listeners advertise the addresses of Services or Kubernetes nodes.
	external bool
	// ownCertificate is set if the brokers present a certificate from spec.listeners[].certificate or issuer.
	ownCertificate bool
}

// listenersOf returns the listeners in the status, or those in the spec until the operator has reported any.
func listenersOf(rs *resolved.ReplicaSet) []listener {
	specified, reported := rs.EffectiveListeners(), rs.Status.Listeners
	if len(reported) == 0 {
		for _, l := range specified {
			security := &hwv1alpha1.ListenerSecurity{TLS: l.TLS, Authentication: l.Authentication}
			reported = append(reported, hwv1alpha1.ListenerStatus{Name: l.Name, Port: l.Port, Type: l.Type, Security: security})
		}
	}
	var all []listener
	for _, s := range reported {
		port := cmp.Or(s.Port, specs.PortExternal)
		all = append(all, listener{
			ListenerSecurity: *cmp.Or(s.Security, &hwv1alpha1.ListenerSecurity{}),
			name:             s.Name, port: port, state: cmp.Or(s.State, hwv1alpha1.ListenerReady),
			external:       s.Type != "" && s.Type != hwv1alpha1.ListenerInternal,
			ownCertificate: slices.ContainsFunc(specified, func(l hwv1alpha1.Listener) bool { return l.Port == port && (l.Certificate != nil || l.Issuer != nil) }),
		})
	}
	return all
}

// ListenerNames maps the name by which the brokers know each client listener to its name in the ReplicaSet. A tenant
// knows at most the listener of its Kafka client.
func (c *Cluster) ListenerNames() map[string]string {
	names, known := map[string]string{}, []listener{}
	if c.Tenant() == "" {
		known = listenersOf(c.ReplicaSet)
	} else if k := c.connector; k != nil && !k.listener.external {
		known = append(known, k.listener)
	}
	for _, l := range known {
		names[specs.KafkaListenerName(l.port)] = l.name
	}
	return names
}

// DescribeSecurity summarizes how clients connect to a listener, such as "TLS, ScramSHA512 or Plain". security may be nil.
func DescribeSecurity(security *hwv1alpha1.ListenerSecurity) string {
	transport, methods := "plaintext", []string{}
	if security != nil {
		for _, method := range security.Authentication {
			methods = append(methods, string(method))
		}
		if security.TLS {
			transport = "TLS"
		}
	}
	return transport + ", " + cmp.Or(strings.Join(methods, " or "), "no authentication")
}

// abilities describes the listeners that a set of credentials can use.
type abilities struct {
	// methods is in order of preference. It is empty for an anonymous client.
	methods []hwv1alpha1.AuthenticationMethod
	// tls is nil if the client can connect with and without TLS.
	tls *bool
}

// method returns how to authenticate on l, which is "" if l needs no authentication.
func (a abilities) method(l listener) (method hwv1alpha1.AuthenticationMethod, fits bool) {
	if a.tls != nil && *a.tls != l.TLS {
		return "", false
	}
	for _, method := range a.methods {
		if slices.Contains(l.Authentication, method) {
			return method, true
		}
	}
	return "", len(a.methods) == 0 && len(l.Authentication) == 0
}

// statePreference puts the listeners last that some broker may not serve.
var statePreference = []hwv1alpha1.ListenerState{hwv1alpha1.ListenerReady, hwv1alpha1.ListenerChanging, hwv1alpha1.ListenerRemoving, hwv1alpha1.ListenerPending}

// chooseListener returns the listener with a name, or else the first that fits the credentials.
func chooseListener(rs *resolved.ReplicaSet, name string, credentials *credentials) (listener, error) {
	all := listenersOf(rs)
	var described []string
	for _, l := range all {
		described = append(described, fmt.Sprintf("%s (%s)", l.name, DescribeSecurity(&l.ListenerSecurity)))
	}
	available := "Listeners: " + strings.Join(described, "; ")
	subject := "no listener of ReplicaSet " + rs.Name + " accepts"
	if name != "" {
		if all = slices.DeleteFunc(all, func(l listener) bool { return l.name != name }); len(all) == 0 {
			return listener{}, Usagef("ReplicaSet %s has no listener %q\n%s", rs.Name, name, available)
		}
		subject = "listener " + name + " does not accept"
	}
	rank := func(l listener) int {
		// A token in a file is taken for a ServiceAccount's, if a listener accepts those.
		if method, _ := credentials.method(l); method == hwv1alpha1.AuthenticationOIDC {
			return len(statePreference) + slices.Index(statePreference, l.state)
		}
		return slices.Index(statePreference, l.state)
	}
	slices.SortStableFunc(all, func(a, b listener) int { return rank(a) - rank(b) })
	for _, l := range all {
		if _, fits := credentials.method(l); fits {
			return l, nil
		}
	}
	if credentials.source == "" {
		return listener{}, Usagef("%s anonymous clients; pass --user with a name from kubectl get hwu -n %s, or --command-config\n%s", subject, rs.Namespace, available)
	}
	return listener{}, Usagef("%s the credentials of %s\n%s", subject, credentials.source, available)
}
