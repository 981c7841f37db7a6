package moves

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/disruption"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// Pool classifies the brokers as destinations of reassignments.
type Pool struct {
	Snapshot observed.Snapshot
	View     disruption.View
	// Disruptions must include those recorded in this reconciliation, so that no replica moves to a broker about to stop.
	Disruptions disruption.Records
	// Removable lists the brokers that a scale-down removes.
	Removable []int32
}

// Dependable reports whether a broker is available, and is neither being restarted nor about to lose its volume.
func (p Pool) Dependable(id int32) bool {
	return p.View.Available(id) && !p.Snapshot.VolumeDeleted(id) && p.Disruptions.Of(id) == nil
}

// CanReceive reports whether replicas may be moved to a broker.
func (p Pool) CanReceive(id int32) bool {
	return p.Dependable(id) && !slices.Contains(p.Removable, id)
}

// AwaitedThrottle describes a broker that could receive a replica faster than the spec allows, or returns "". One edit can
// both lower the throttle and start moves, and the ConfigMap arrives later than they would. A broker that has not reported
// its throttle delays nothing.
func (p Pool) AwaitedThrottle() string {
	snap := p.Snapshot
	r := snap.RS.Spec.Reassignment
	if r == nil || r.MaxBytesPerSecond == nil || r.MaxBytesPerSecond.IsZero() {
		return ""
	}
	for _, id := range snap.BrokerIDs() {
		if rate := snap.Reports[id].Throttle; rate != nil && (*rate == 0 || *rate > r.MaxBytesPerSecond.Value()) && p.CanReceive(id) {
			return fmt.Sprintf("waiting for broker %d to read spec.reassignment.maxBytesPerSecond from its ConfigMap", id)
		}
	}
	return ""
}

// Remaining returns the number of brokers that the scale-down leaves, including those that block it.
func (p Pool) Remaining() int {
	n := -len(p.Removable)
	for _, node := range p.Snapshot.Nodes {
		if node.Role.HoldsData() {
			n++
		}
	}
	return n
}
