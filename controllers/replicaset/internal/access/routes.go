package access

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// holdRoutes keeps each working listener whose routes the spec moves. That needs no restart, but cuts off its clients.
func (p *Plan) holdRoutes(notes *findings.Log, snap observed.Snapshot) {
	all := p.listeners
	if all == nil {
		all = slices.Clone(snap.RS.EffectiveListeners())
	}
	for _, applied := range snap.RS.Status.AppliedListeners() {
		works := func(s hwv1alpha1.ListenerStatus) bool { return s.Port == applied.Port && !needsRepair(snap, s) }
		i := slices.IndexFunc(all, func(l hwv1alpha1.Listener) bool { return specs.Served(l).Equal(specs.Served(applied)) })
		if i >= 0 && slices.ContainsFunc(snap.RS.Status.Listeners, works) && movesRoutes(snap, applied, all[i]) {
			p.report(notes, snap, "the change of the addresses of listener "+all[i].Name)
			all[i] = applied
			p.listeners, p.HeldRoutes = all, append(p.HeldRoutes, applied.Port)
		}
	}
}

// needsRepair reports whether a listener's clients have nothing to lose: it has never worked, or none has been able to
// bootstrap for a while.
func needsRepair(snap observed.Snapshot, s hwv1alpha1.ListenerStatus) bool {
	return s.State == hwv1alpha1.ListenerPending && s.Bootstrap == "" ||
		s.RouteRejectedSince != nil && snap.Now.Sub(s.RouteRejectedSince.Time) >= report.RetryDelay
}

// movesRoutes is false for a further Gateway, and for the host of a new broker.
func movesRoutes(snap observed.Snapshot, from, to hwv1alpha1.Listener) bool {
	dropped := func(parent hwv1alpha1.RouteParent) bool { return !slices.Contains(to.ParentRefs, parent) }
	moved := func(id int32) bool {
		service := specs.ExternalService(snap.RS, to, id)
		fromHost, fromPort := specs.ExternalAddress(from, id, service)
		toHost, toPort := specs.ExternalAddress(to, id, service)
		return (id == specs.Bootstrap || snap.Claims[id].PersistentVolumeClaim != nil) && (fromHost != toHost || fromPort != toPort)
	}
	return (from.Type.Routed() || to.Type.Routed()) &&
		(from.Type != to.Type || slices.ContainsFunc(from.ParentRefs, dropped) || slices.ContainsFunc(append(snap.BrokerIDs(), specs.Bootstrap), moved))
}
