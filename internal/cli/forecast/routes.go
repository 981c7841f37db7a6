package forecast

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// reportRoutes states what the plan assumes of routes, which the simulation neither reads nor writes.
func (s *simulation) reportRoutes() {
	for _, l := range s.replicaSet().EffectiveListeners() {
		if !l.Type.Routed() {
			continue
		}
		s.rec.assume("the cluster has the kind %s, and accepts the routes of listener %s", l.Type, l.Name)
		for _, status := range s.current.Status.Listeners {
			if status.Port == l.Port && status.RouteProblem != "" {
				s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
					Object: hwv1alpha1.KindReplicaSet + "/" + s.current.Name, Reason: hwv1alpha1.ReasonRouteNotAccepted,
					Message: "listener " + l.Name + " stays unreachable unless this change removes the cause, and " +
						"restarts and moves wait for a broker without a route: " + status.RouteProblem,
				})
			}
		}
	}
}

// compareRoutes reports changed parents, and the first address that a listener's routes lose.
func (l *losses) compareRoutes(rs *hwv1alpha1.ReplicaSet, from, to hwv1alpha1.Listener) {
	if from.Type != to.Type || !to.Type.Routed() {
		return
	}
	name := "listener " + to.Name
	l.compareGrants(texts(from.ParentRefs), texts(to.ParentRefs), name+" is reachable through %s", name+" is no longer reachable through %s")
	for id := specs.Bootstrap; id < rs.Spec.Replicas; id++ {
		service := specs.ExternalService(rs, to, id)
		was := specs.JoinAddress(specs.ExternalAddress(from, id, service))
		if is := specs.JoinAddress(specs.ExternalAddress(to, id, service)); is != "" && is != was {
			l.add(true, AccessCut, "%s moves to addresses such as %s, and its previous ones stop working", name, is)
			return
		}
	}
}
