//go:build ignore

package replicaset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// maxListenerStatuses is the schema's limit.
const maxListenerStatuses = 16

// listenerStatuses describes the listeners that the pods serve, which trail the spec during a rolling update.
func listenerStatuses(f facts) []hwv1alpha1.ListenerStatus {
	var all []hwv1alpha1.ListenerStatus
	for _, l := range specs.Listeners(f.rs) {
		all = append(all, listenerStatus(f, l))
	}
	for _, port := range f.servedPorts() {
		if slices.ContainsFunc(all, func(s hwv1alpha1.ListenerStatus) bool { return s.Port == port }) {
			continue
		}
		served, _ := f.outdatedListener(port)
		s := outdatedStatus(f.rs, served, hwv1alpha1.ListenerRemoving)
		if s.Name == "" || slices.ContainsFunc(all, func(other hwv1alpha1.ListenerStatus) bool { return other.Name == s.Name }) {
			s.Name = fmt.Sprintf("port-%d", port) // No name in the spec has a dash.
		}
		all = append(all, s)
	}
	if len(f.rs.Spec.DeclaredListeners()) == 0 && len(all) == 1 && all[0].State == hwv1alpha1.ListenerReady {
		return []hwv1alpha1.ListenerStatus{{Name: all[0].Name, Bootstrap: all[0].Bootstrap}}
	}
	// Tools and the Bootstrap column read the first entry.
	slices.SortStableFunc(all, func(a, b hwv1alpha1.ListenerStatus) int { return min(len(b.Bootstrap), 1) - min(len(a.Bootstrap), 1) })
	return all[:min(len(all), maxListenerStatuses)]
}

func listenerStatus(f facts, l hwv1alpha1.Listener) hwv1alpha1.ListenerStatus {
	if served, outdated := f.outdatedListener(l.Port); outdated {
		s := outdatedStatus(f.rs, served, hwv1alpha1.ListenerChanging)
		s.Name = l.Name
		return s
	}
	s := hwv1alpha1.ListenerStatus{Name: l.Name, Port: l.Port, Type: l.Type, Security: securityOf(specs.Served(l)), State: hwv1alpha1.ListenerPending}
	for _, pod := range f.found.pods {
		served := specs.ServedListeners(pod)
		if len(served) > 0 && !slices.ContainsFunc(served, func(s specs.ServedListener) bool { return s.Port == l.Port }) {
			return s
		}
	}
	s.Bootstrap = bootstrapAddress(f, l)
	if s.Bootstrap != "" && len(pendingServices(f, l.Port)) == 0 {
		s.State = hwv1alpha1.ListenerReady
	}
	return s
}

// outdatedListener returns how some pod serves a port, if that differs from the spec.
func (f *facts) outdatedListener(port int32) (specs.ServedListener, bool) {
	for _, id := range sortedIDs(f.found.pods) {
		for _, l := range f.outdatedListeners(f.found.pods[id]) {
			if l.Port == port {
				return l, true
			}
		}
	}
	return specs.ServedListener{}, false
}

// outdatedStatus describes a listener that only the pods and the previous status know.
func outdatedStatus(rs *hwv1alpha1.ReplicaSet, served specs.ServedListener, state hwv1alpha1.ListenerState) hwv1alpha1.ListenerStatus {
	s := previousListener(rs, served.Port)
	s.Port, s.Security, s.State = served.Port, securityOf(served), state
	if !served.External {
		s.Type, s.Bootstrap = hwv1alpha1.ListenerInternal, specs.ListenerBootstrapAddress(rs, served.Port)
	}
	return s
}

// previousListener returns the stored status of a port, which is zero for a new listener.
func previousListener(rs *hwv1alpha1.ReplicaSet, port int32) hwv1alpha1.ListenerStatus {
	for _, s := range rs.Status.Listeners {
		if cmp.Or(s.Port, specs.PortExternal) == port {
			return s
		}
	}
	return hwv1alpha1.ListenerStatus{}
}

func securityOf(l specs.ServedListener) *hwv1alpha1.ListenerSecurity {
	if !l.TLS && len(l.Authentication) == 0 {
		return nil
	}
	return &hwv1alpha1.ListenerSecurity{TLS: l.TLS, Authentication: l.Authentication}
}

// bootstrapAddress returns the value for bootstrap.servers, or "" if none is assigned yet.
func bootstrapAddress(f facts, l hwv1alpha1.Listener) string {
	if !specs.Served(l).External {
		return specs.ListenerBootstrapAddress(f.rs, l.Port)
	}
	e, known := f.external[endpoint{l.Port, specs.Bootstrap}]
	if !known { // The reconciliation ended before it read the Services.
		previous := previousListener(f.rs, l.Port)
		return previous.Bootstrap
	}
	var addresses []string
	for _, host := range append([]string{e.host}, e.nodes...) {
		if address := specs.JoinAddress(host, e.port); address != "" {
			addresses = append(addresses, address)
		}
	}
	return strings.Join(addresses, ",")
}

// pendingServices returns the names of a listener's Services that are missing or wait for a load balancer.
func pendingServices(f facts, port int32) (names []string) {
	for _, id := range append([]int32{specs.Bootstrap}, f.brokerIDs()...) {
		if e, known := f.external[endpoint{port, id}]; known && e.port == 0 {
			names = append(names, specs.ExternalServiceName(f.rs, port, id))
		}
	}
	return names
}

// listenerProgress reports the addresses that are not assigned yet.
func listenerProgress(f facts) (all []progress) {
	for _, l := range specs.Listeners(f.rs) {
		if names := pendingServices(f, l.Port); len(names) > 0 {
			all = append(all, progress{reason: hwv1alpha1.ReasonAddressPending, message: fmt.Sprintf(
				"listener %s waits for the addresses of Services %s; if this lasts, check their events and that the cluster has a load balancer controller",
				l.Name, strings.Join(names, ", "))})
		}
	}
	return all
}
