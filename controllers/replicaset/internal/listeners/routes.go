package listeners

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/certificates"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// RouteProblems describes the routes that clients cannot use.
type RouteProblems map[endpoint]RouteVerdict

// ReconcileRoutes maintains the routes to the Services in assigned, and adds the hosts that OpenShift generates to it.
// A broker advertises its host whatever the route's status, so that a wrong status disconnects no client.
func ReconcileRoutes(ctx context.Context, api *kube.API, memory *RouteMemory, provided observed.Snapshot, assigned Addresses) (RouteProblems, error) {
	wasRouted := func(s hwv1alpha1.ListenerStatus) bool { return s.Type.Routed() }
	if len(assigned) == 0 && !memory.Active() && !slices.ContainsFunc(provided.RS.Status.Listeners, wasRouted) {
		return nil, nil
	}
	wanted := wantedRoutes(provided, assigned)
	states, err := applyRoutes(ctx, api, memory, wanted)
	if err != nil {
		return nil, err
	}
	problems := RouteProblems{}
	for i, route := range wanted {
		state := states[i]
		if state.Problem != "" {
			state.Problem = fmt.Sprintf("%s %.900s", route, state.Problem)
			problems[endpoint{route.Port, route.ID}] = state.RouteVerdict
		}
		if e, managed := assigned[endpoint{route.Port, route.ID}]; managed {
			e.host = cmp.Or(state.Host, e.host)
			assigned[endpoint{route.Port, route.ID}] = e
		}
	}
	return problems, nil
}

// Report adds the hosts that the brokers' certificates lack, reports each listener's first problem, and withholds a new
// bootstrap address of such a listener.
func (p RouteProblems) Report(notes *findings.Log, snap observed.Snapshot, assigned Addresses, issued *certificates.Report) {
	if p == nil {
		return
	}
	if issued != nil {
		for _, m := range issued.MissingRouteHosts {
			p[endpoint{m.Port, m.Broker}] = cmp.Or(p[endpoint{m.Port, m.Broker}], RouteVerdict{Problem: fmt.Sprintf(
				"the certificate of broker %d on port %d lacks the host %s: supply one that has it", m.Broker, m.Port, m.Host)})
		}
	}
	first := p.byPort()
	for _, port := range slices.Sorted(maps.Keys(first)) {
		notes.Report(hwv1alpha1.ReasonRouteNotAccepted, "", "%s", first[port].Problem)
		if !first[port].Undecided {
			notes.Emit(routeWarning(snap.RS, first[port].Problem))
		}
		if e, managed := assigned[endpoint{port, specs.Bootstrap}]; managed {
			e.withheld = previousListener(snap.RS, port).Bootstrap == ""
			assigned[endpoint{port, specs.Bootstrap}] = e
		}
	}
}

// byPort returns each listener's first problem.
func (p RouteProblems) byPort() map[int32]RouteVerdict {
	first := map[int32]RouteVerdict{}
	for _, e := range slices.SortedFunc(maps.Keys(p), func(a, b endpoint) int { return cmp.Compare(a.id, b.id) }) {
		first[e.port] = cmp.Or(first[e.port], p[e])
	}
	return first
}

// Unrouted returns the value for Snapshot.Unrouted. It ignores a listener whose clients have nothing to lose, because it is
// not published or reaches no broker, and a route that awaits a restart, which may be the remedy.
func (p RouteProblems) Unrouted(snap observed.Snapshot, assigned Addresses) map[int32]bool {
	unrouted, brokers := map[int32]bool{}, snap.BrokerIDs()
	for e := range p {
		works := func(id int32) bool { return p[endpoint{e.port, id}].Problem == "" }
		if _, managed := assigned[e]; managed && e.id != specs.Bootstrap &&
			previousListener(snap.RS, e.port).Bootstrap != "" && slices.ContainsFunc(brokers, works) {
			unrouted[e.id] = true
		}
	}
	return unrouted
}

// wantedRoutes returns a route for each Service of a routed listener, with the bootstrap route after those of the brokers.
// A Service that awaits a restart keeps the route of its earlier listener.
func wantedRoutes(snap observed.Snapshot, assigned Addresses) (all []Route) {
	add := func(listeners []hwv1alpha1.Listener, applies func(endpoint) bool) {
		for _, l := range listeners {
			for _, id := range append(snap.BrokerIDs(), specs.Bootstrap) {
				if l.Type.Routed() && applies(endpoint{l.Port, id}) {
					all = append(all, NewRoute(snap.RS, l, id))
				}
			}
		}
	}
	add(snap.RS.Status.AppliedListeners(), func(e endpoint) bool { return awaitsRestart(snap, e) })
	// Without a port, the Service is missing or foreign, and must not be exposed.
	add(snap.RS.EffectiveListeners(), func(e endpoint) bool { return assigned[e].port != 0 })
	return all
}

func routeWarning(rs *resolved.ReplicaSet, problem string) report.Event {
	return report.Event{
		Reason: hwv1alpha1.EventSpecNotApplied, Warning: true, Key: fmt.Sprintf("%d/%s", rs.Generation, problem),
		Message: hwv1alpha1.ReasonRouteNotAccepted + ": " + problem,
	}
}

// publishedHost returns the host that clients were last given for a Service, or "".
func publishedHost(snap observed.Snapshot, e endpoint) string {
	var address string
	if e.id == specs.Bootstrap {
		address = previousListener(snap.RS, e.port).Bootstrap
	} else if pod := snap.Pods[e.id]; pod != nil {
		address = pod.Annotations[specs.AdvertisedAnnotation(e.port)]
	}
	host, _, _ := net.SplitHostPort(address)
	return host
}

// AddTo records the problems in the listeners' statuses.
func (p RouteProblems) AddTo(snap observed.Snapshot, statuses []hwv1alpha1.ListenerStatus) {
	first := p.byPort()
	for i := range statuses {
		s := &statuses[i]
		s.RouteProblem, s.RouteRejectedSince = first[s.Port].Problem, nil
		if p[endpoint{s.Port, specs.Bootstrap}].Rejected() {
			s.RouteRejectedSince = cmp.Or(previousListener(snap.RS, s.Port).RouteRejectedSince, new(snap.Timestamp()))
		}
		if s.RouteProblem != "" && s.State == hwv1alpha1.ListenerReady {
			s.State = hwv1alpha1.ListenerPending
		}
	}
}
