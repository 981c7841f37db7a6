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

// reportClientZones warns if the change maps a range to a zone without brokers, or removes the last broker of a mapped
// zone. That blocks nothing, because clients can run where no broker does. image is the metadata before the change: the
// simulation only guesses the racks of new brokers.
func (s *simulation) reportClientZones(image *metadata.Image) {
	before, after := s.current, s.inForce()
	oldRack, newRack := ptr.Deref(before.Spec.Rack, hwv1alpha1.RackSpec{}), ptr.Deref(after.Spec.Rack, hwv1alpha1.RackSpec{})
	ranges := ptr.Deref(newRack.ClientZones, nil)
	if len(ranges) == 0 {
		return
	}
	kept, removed := brokerRacks(image, after.BrokerIDs())
	if len(kept) == 0 || oldRack.TopologyKey != newRack.TopologyKey {
		s.rec.assume("the zones of spec.rack.clientZones match the brokers' values of the label %s, which are unknown", newRack.TopologyKey)
		return
	}
	unmatched := sets.New[string]()
	for _, r := range ranges {
		affected := removed.Has(r.Zone) || !slices.Contains(ptr.Deref(oldRack.ClientZones, nil), r)
		if affected && !kept.Has(r.Zone) {
			unmatched.Insert(r.Zone)
		}
	}
	effect := "all traffic of its clients crosses zones"
	if !sets.New(before.BrokerIDs()...).HasAll(after.BrokerIDs()...) {
		effect += " unless a new broker runs there"
	}
	for _, zone := range sets.List(unmatched) {
		s.rec.plan.Warnings = append(s.rec.plan.Warnings, Notice{
			Object: idOf(s.current.Object(), s.current.Name), Reason: ZoneWithoutBrokers,
			Message: fmt.Sprintf("zone %q of spec.rack.clientZones is none of the brokers' racks (%s), so %s",
				zone, strings.Join(sets.List(kept), ", "), effect),
		})
	}
}

// brokerRacks returns the racks of the registered brokers that are among ids, and those of the others.
func brokerRacks(image *metadata.Image, ids []int32) (kept, removed sets.Set[string]) {
	kept, removed = sets.New[string](), sets.New[string]()
	if image == nil {
		return kept, removed
	}
	for broker := range image.Brokers() {
		switch rack := ptr.Deref(broker.Rack, ""); {
		case rack == "":
		case slices.Contains(ids, int32(broker.ID)):
			kept.Insert(rack)
		default:
			removed.Insert(rack)
		}
	}
	return kept, removed
}
