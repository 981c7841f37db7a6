package listeners

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// maxListenerStatuses is the schema's limit.
const maxListenerStatuses = 16

// Statuses describes the listeners that the pods serve, which trail the spec during a rolling update.
func Statuses(snap observed.Snapshot, assigned Addresses) []hwv1alpha1.ListenerStatus {
	var all []hwv1alpha1.ListenerStatus
	for _, l := range snap.RS.EffectiveListeners() {
		s := listenerStatus(snap, assigned, l)
		s.OIDCProblem, _ = oidcProblem(snap, l)
		all = append(all, s)
	}
	for _, port := range servedPorts(snap) {
		if slices.ContainsFunc(all, func(s hwv1alpha1.ListenerStatus) bool { return s.Port == port }) {
			continue
		}
		served, _ := outdatedListener(snap, port)
		s := outdatedStatus(snap.RS, served, hwv1alpha1.ListenerRemoving)
		if s.Name == "" || slices.ContainsFunc(all, func(other hwv1alpha1.ListenerStatus) bool { return other.Name == s.Name }) {
			s.Name = fmt.Sprintf("port-%d", port) // No name in the spec has a dash.
		}
		all = append(all, s)
	}
	if len(snap.RS.Spec.DeclaredListeners()) == 0 && len(all) == 1 && all[0].Security == nil && all[0].State == hwv1alpha1.ListenerReady {
		return []hwv1alpha1.ListenerStatus{{Name: all[0].Name, Bootstrap: all[0].Bootstrap}}
	}
	for i := range all {
		if stale, without := failingBrokers(snap, all[i].Port); len(stale)+len(without) > 0 {
			all[i].OIDCBrokers = &hwv1alpha1.OIDCBrokers{WithStaleKeys: stale, WithoutKeys: without}
		}
	}
	// Tools and the Bootstrap column read the first entry.
	slices.SortStableFunc(all, func(a, b hwv1alpha1.ListenerStatus) int { return min(len(b.Bootstrap), 1) - min(len(a.Bootstrap), 1) })
	return all[:min(len(all), maxListenerStatuses)]
}

func listenerStatus(snap observed.Snapshot, assigned Addresses, l hwv1alpha1.Listener) hwv1alpha1.ListenerStatus {
	if served, outdated := outdatedListener(snap, l.Port); outdated {
		s := outdatedStatus(snap.RS, served, hwv1alpha1.ListenerChanging)
		s.Name = l.Name
		return s
	}
	applied, _ := json.Marshal(l) // The type has no values that fail to encode.
	s := hwv1alpha1.ListenerStatus{
		Name: l.Name, Port: l.Port, Type: l.Type, Security: securityOf(specs.Served(l)), State: hwv1alpha1.ListenerPending, Applied: string(applied),
	}
	for _, pod := range snap.Pods {
		served := specs.ServedListeners(pod)
		if len(served) > 0 && !slices.ContainsFunc(served, func(s specs.ServedListener) bool { return s.Port == l.Port }) {
			return s
		}
	}
	s.Bootstrap = bootstrapAddress(snap, assigned, l)
	if s.Bootstrap != "" && len(pendingServices(snap, assigned, l.Port)) == 0 {
		s.State = hwv1alpha1.ListenerReady
	}
	return s
}

// outdatedListener returns how some pod serves a port, if that differs from the spec.
func outdatedListener(snap observed.Snapshot, port int32) (specs.ServedListener, bool) {
	for _, id := range snap.PodIDs() {
		for _, l := range outdatedListeners(snap, snap.Pods[id]) {
			if l.Port == port {
				return l, true
			}
		}
	}
	return specs.ServedListener{}, false
}

// outdatedStatus describes a listener that only the pods and the previous status know. It keeps Applied, which is the only
// record of the listener's other settings.
func outdatedStatus(rs *resolved.ReplicaSet, served specs.ServedListener, state hwv1alpha1.ListenerState) hwv1alpha1.ListenerStatus {
	s := previousListener(rs, served.Port)
	s.Port, s.Security, s.State = served.Port, securityOf(served), state
	if !served.External {
		s.Type, s.Bootstrap = hwv1alpha1.ListenerInternal, specs.ListenerBootstrapAddress(rs, served.Port)
	}
	return s
}

// MarkHeld makes the statuses of ports keep the earlier settings, which have no other record.
func MarkHeld(rs *resolved.ReplicaSet, statuses []hwv1alpha1.ListenerStatus, ports []int32) {
	for i := range statuses {
		if s := &statuses[i]; slices.Contains(ports, s.Port) {
			previous := previousListener(rs, s.Port)
			s.State, s.Type, s.Applied = hwv1alpha1.ListenerChanging, previous.Type, previous.Applied
		}
	}
}

// previousListener returns the stored status of a port, which is zero for a new listener.
func previousListener(rs *resolved.ReplicaSet, port int32) hwv1alpha1.ListenerStatus {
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
func bootstrapAddress(snap observed.Snapshot, assigned Addresses, l hwv1alpha1.Listener) string {
	if !specs.Served(l).External {
		return specs.ListenerBootstrapAddress(snap.RS, l.Port)
	}
	e, known := assigned[endpoint{l.Port, specs.Bootstrap}]
	if !known { // The reconciliation ended before it read the Services.
		previous := previousListener(snap.RS, l.Port)
		return previous.Bootstrap
	}
	var addresses []string
	for _, host := range append([]string{e.host}, e.nodes...) {
		if address := specs.JoinAddress(host, e.port); address != "" && !e.withheld {
			addresses = append(addresses, address)
		}
	}
	return strings.Join(addresses, ",")
}

// pendingServices returns the names of a listener's Services that are missing or wait for a load balancer.
func pendingServices(snap observed.Snapshot, assigned Addresses, port int32) (names []string) {
	for _, id := range append([]int32{specs.Bootstrap}, snap.BrokerIDs()...) {
		if e, known := assigned[endpoint{port, id}]; known && e.port == 0 {
			names = append(names, specs.ExternalServiceName(snap.RS, port, id))
		}
	}
	return names
}

// Progress reports the addresses that are not assigned yet, and the OIDC providers whose keys a broker lacks.
func Progress(snap observed.Snapshot, assigned Addresses) (all []findings.Progress) {
	for _, l := range snap.RS.EffectiveListeners() {
		if message, withoutKeys := oidcProblem(snap, l); withoutKeys {
			all = append(all, findings.Progress{Reason: hwv1alpha1.ReasonSpecNotApplied, Message: message})
		}
		if names := pendingServices(snap, assigned, l.Port); len(names) > 0 {
			all = append(all, findings.Progress{Reason: hwv1alpha1.ReasonAddressPending, Message: fmt.Sprintf(
				"listener %s waits for the addresses of Services %s; if this lasts, check their events and that the cluster has a load balancer controller",
				l.Name, strings.Join(names, ", "))})
		}
	}
	return all
}
