package listeners

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/routes"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// RouteProblems describes, by listener port, the first route that carries no traffic.
type RouteProblems map[int32]string

// ReconcileRoutes maintains the routes to the Services in assigned, and adds the hosts that OpenShift generates to it.
// A broker advertises its host whatever the route's status, so that a wrong status disconnects no client.
func ReconcileRoutes(ctx context.Context, api *kube.API, memory *routes.Memory, provided observed.Snapshot, assigned Addresses) (RouteProblems, error) {
	wasRouted := func(s hwv1alpha1.ListenerStatus) bool { return s.Type.Routed() }
	if len(assigned) == 0 && !memory.Active() && !slices.ContainsFunc(provided.RS.Status.Listeners, wasRouted) {
		return nil, nil
	}
	wanted := wantedRoutes(provided, assigned)
	states, err := routes.Reconcile(ctx, api, memory, wanted)
	if err != nil {
		return nil, err
	}
	problems := RouteProblems{}
	for i, route := range wanted {
		state := states[i]
		if state.Problem != "" && problems[route.Port] == "" {
			problems[route.Port] = fmt.Sprintf("%s %.900s", route, state.Problem)
			if !state.Undecided {
				api.Notes.Emit(routeWarning(provided.RS, problems[route.Port]))
			}
		}
		if e, managed := assigned[endpoint{route.Port, route.ID}]; managed {
			e.host = cmp.Or(state.Host, e.host)
			e.withheld = problems[route.Port] != "" && previousListener(provided.RS, route.Port).Bootstrap == ""
			assigned[endpoint{route.Port, route.ID}] = e
		}
	}
	for _, port := range slices.Sorted(maps.Keys(problems)) {
		api.Notes.Report(hwv1alpha1.ReasonRouteNotAccepted, "", "%s", problems[port])
	}
	return problems, nil
}

// wantedRoutes returns a route for each Service of a routed listener, with the bootstrap route after those of the brokers.
// A Service that awaits a restart keeps the route of its earlier listener.
func wantedRoutes(snap observed.Snapshot, assigned Addresses) (all []routes.Route) {
	add := func(listeners []hwv1alpha1.Listener, applies func(endpoint) bool) {
		for _, l := range listeners {
			for _, id := range append(snap.BrokerIDs(), specs.Bootstrap) {
				if l.Type.Routed() && applies(endpoint{l.Port, id}) {
					all = append(all, routes.New(snap.RS, l, id))
				}
			}
		}
	}
	add(snap.RS.Status.AppliedListeners(), func(e endpoint) bool { return awaitsRestart(snap, e) })
	// Without a port, the Service is missing or foreign, and must not be exposed.
	add(specs.Listeners(snap.RS), func(e endpoint) bool { return assigned[e].port != 0 })
	return all
}

func routeWarning(rs *hwv1alpha1.ReplicaSet, problem string) report.Event {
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
func (p RouteProblems) AddTo(statuses []hwv1alpha1.ListenerStatus) {
	for i := range statuses {
		s := &statuses[i]
		s.RouteProblem = p[s.Port]
		if s.RouteProblem != "" && s.State == hwv1alpha1.ListenerReady {
			s.State = hwv1alpha1.ListenerPending
		}
	}
}
