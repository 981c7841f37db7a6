package listeners

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
)

// OpenShift requires routes/custom-host to set or change a Route's host.
// +kubebuilder:rbac:groups=gateway.networking.k8s.io,resources=tlsroutes,verbs=get;list;create;update;delete
// +kubebuilder:rbac:groups=route.openshift.io,resources=routes,verbs=get;list;create;update;delete
// +kubebuilder:rbac:groups=route.openshift.io,resources=routes/custom-host,verbs=create;update

// Intervals between reads while all routes are accepted, and otherwise.
const (
	settledPoll   = findings.BlockedPoll
	unsettledPoll = 2 * time.Second
)

// RouteState is what is known of a wanted route.
type RouteState struct {
	RouteVerdict
	// Host is empty unless the route exists.
	Host string
}

// RouteMemory saves requests between the reconciliations of one spec. The zero value is ready for use.
type RouteMemory struct {
	// unused has the kinds that need no listing, because the ReplicaSet neither has nor wants a route of theirs.
	unused map[hwv1alpha1.ListenerType]bool
	rivals rivals
	// states is the result for wanted until expires. It is kept only if there was nothing to report or retry.
	wanted  []Route
	states  []RouteState
	expires time.Time
}

// Active reports whether Reconcile has seen or wanted routes that may still exist.
func (m *RouteMemory) Active() bool {
	return slices.Contains(slices.Collect(maps.Values(m.unused)), false)
}

// applyRoutes creates and repairs the wanted routes, deletes the ReplicaSet's others, and returns a State for each wanted one.
func applyRoutes(ctx context.Context, api *kube.API, m *RouteMemory, wanted []Route) ([]RouteState, error) {
	if api.Now.Before(m.expires) && reflect.DeepEqual(m.wanted, wanted) {
		api.Notes.RecheckAfter(m.expires.Sub(api.Now))
		return m.states, nil
	}
	m.expires = time.Time{}
	rejections := len(api.Notes.Rejected)
	listings, err := m.prune(ctx, api, wanted)
	if err != nil || len(listings) == 0 {
		return nil, err
	}
	gateways := readGateways(ctx, api, wanted)
	m.rivals.refresh(ctx, api, listings[hwv1alpha1.ListenerTLSRoute].kind, wanted)
	states := make([]RouteState, len(wanted))
	for i, r := range wanted {
		// Writing a route with a contested host could take the clients of the other one.
		if states[i].RouteVerdict = cmp.Or(r.checkHost(wanted[:i]), m.rivals.byName[r.String()]); states[i].Problem != "" {
			continue
		}
		if states[i], err = r.ensure(ctx, api, listings[r.kind], gateways); err != nil {
			return nil, err
		}
	}
	if len(api.Notes.Rejected) > rejections || slices.ContainsFunc(states, func(s RouteState) bool { return s.Problem != "" }) {
		api.Notes.RecheckAfter(unsettledPoll)
		return states, nil
	}
	m.wanted, m.states, m.expires = wanted, states, api.Now.Add(settledPoll)
	api.Notes.RecheckAfter(settledPoll)
	return states, nil
}

// prune deletes the routes that are not wanted, and returns the listings of the kinds that may be in use.
func (m *RouteMemory) prune(ctx context.Context, api *kube.API, wanted []Route) (map[hwv1alpha1.ListenerType]listing, error) {
	if m.unused == nil {
		m.unused = map[hwv1alpha1.ListenerType]bool{}
	}
	listings := map[hwv1alpha1.ListenerType]listing{}
	for _, kind := range slices.Sorted(maps.Keys(versions)) {
		var names []string
		for _, r := range wanted {
			if r.kind == kind {
				names = append(names, r.service.Name)
			}
		}
		if len(names) == 0 && m.unused[kind] {
			continue
		}
		found := list(ctx, api, kind, names)
		conclusive := found.err == nil || errors.Is(found.err, errNotServed) || apierrors.IsForbidden(found.err)
		m.unused[kind] = conclusive && len(names) == 0 && len(found.surplus) == 0
		if !m.unused[kind] {
			listings[kind] = found
		}
		for _, object := range found.surplus {
			if err := api.DeleteChild(ctx, object); err != nil {
				return nil, err
			}
		}
	}
	return listings, nil
}

func (r Route) ensure(ctx context.Context, api *kube.API, found listing, gateways gateways) (RouteState, error) {
	if found.err != nil {
		return RouteState{RouteVerdict: RouteVerdict{Problem: "cannot be read: " + findings.ErrorText(found.err), MayWork: !errors.Is(found.err, errNotServed)}}, nil
	}
	stored := found.wanted[r.service.Name]
	if stored == nil || r.applyTo(stored) {
		created := r.build(found.kind)
		stored = emptyObject(found.kind)
		exists, err := kube.Ensure(ctx, api, created, stored, r.applyTo)
		if _, rejected := api.Rejected(findings.Update, created); err != nil || !exists || rejected {
			return RouteState{RouteVerdict: RouteVerdict{Problem: "cannot be written: see the ReplicaSet's events", MayWork: true}}, err
		}
		if stored.GetName() == "" {
			stored = created
		}
	}
	return RouteState{RouteVerdict: r.judge(stored, gateways), Host: r.hostIn(stored)}, nil
}
