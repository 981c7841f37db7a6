package forecast

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// ZoneWithoutBrokers is the warning for a zone of rack.clientZones that is no broker's rack.
const ZoneWithoutBrokers = "ZoneWithoutBrokers"

// reportClientZones warns of zones that may be mistyped. They are no blocker, because clients can run where no broker does.
func (s *simulation) reportClientZones(image *metadata.Image) {
	before, after := s.current.Spec.Rack, s.inForce().Spec.Rack
	// With another topologyKey, the brokers' future racks are unknown.
	if image == nil || before == nil || after == nil || before.TopologyKey != after.TopologyKey {
		return
	}
	racks := sets.New[string]()
	for broker := range image.Brokers() {
		if rack := ptr.Deref(broker.Rack, ""); rack != "" {
			racks.Insert(rack)
		}
	}
	unmatched := addedZones(before, after).Difference(racks)
	if len(racks) == 0 || len(unmatched) == 0 {
		return
	}
	s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
		Object: idOf(s.current, s.current.Name), Reason: ZoneWithoutBrokers,
		Message: fmt.Sprintf("no broker runs in %s, so all traffic of the clients there crosses zones; "+
			"compare spec.rack.clientZones with the brokers' racks: %s",
			strings.Join(sets.List(unmatched), " or "), strings.Join(sets.List(racks), ", ")),
	})
}

// addedZones returns the zones of the ranges that a change adds or edits.
func addedZones(before, after *hwv1alpha1.RackSpec) sets.Set[string] {
	zones := sets.New[string]()
	for _, entry := range ptr.Deref(after.ClientZones, nil) {
		if !slices.Contains(ptr.Deref(before.ClientZones, nil), entry) {
			zones.Insert(entry.Zone)
		}
	}
	return zones
}
