package forecast

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// reportRoutes states what the plan assumes of routes, which the simulation neither reads nor writes.
func (s *simulation) reportRoutes() {
	for _, l := range s.inForce().EffectiveListeners() {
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
