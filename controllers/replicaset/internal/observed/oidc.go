package observed

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// LacksKeys reports whether a broker is known to accept no OIDC token on a port.
func (snap Snapshot) LacksKeys(id, port int32) bool {
	return slices.ContainsFunc(snap.Reports[id].OIDC, func(p nodeapi.OIDCProblem) bool {
		return !p.HasKeys && p.Listener == specs.KafkaListenerName(port)
	})
}

// AwaitingKeys returns, by broker, a port on which it is not known to accept the OIDC tokens that another broker accepts.
// A port on which no broker accepts tokens is omitted: its clients have nothing to lose, and a restart may be the remedy.
func (snap Snapshot) AwaitingKeys() map[int32]int32 {
	accepted, unproven := map[int32]bool{}, map[int32][]int32{}
	for id, pod := range snap.Pods {
		for _, l := range specs.ServedListeners(pod) {
			switch {
			case !IsLive(pod) || !slices.Contains(l.Authentication, hwv1alpha1.AuthenticationOIDC):
			case snap.hasReported(id) && !snap.LacksKeys(id, l.Port):
				accepted[l.Port] = true
			default:
				unproven[id] = append(unproven[id], l.Port)
			}
		}
	}
	awaiting := map[int32]int32{}
	for id, ports := range unproven {
		if i := slices.IndexFunc(ports, func(port int32) bool { return accepted[port] }); i >= 0 {
			awaiting[id] = ports[i]
		}
	}
	return awaiting
}

// hasReported is true if the broker's node events come from the process that is registered, not from its predecessor.
func (snap Snapshot) hasReported(id int32) bool {
	if snap.State.Image == nil {
		return false
	}
	broker, registered := snap.State.Image.Broker(ident.NodeID(id))
	return registered && broker.Incarnation == snap.Metadata[id].Incarnation
}
