package scaledown

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// Plan divides the surplus brokers into those that can be removed and those that must stay.
type Plan struct {
	// Removable starts with the brokers in spec.removedBrokers, and is otherwise ordered by descending ID.
	Removable []int32
	// obstacles explains why each of the others must stay.
	obstacles []string
}

// PlanOf keeps the brokers that an explicit assignment names, those in spec.removedBrokers that would leave a single rack,
// and as many others as the highest replication factor needs. Without metadata, nothing is known to be removable.
func PlanOf(snap observed.Snapshot) (plan Plan) {
	if len(snap.Surplus) == 0 || snap.State.Image == nil {
		return plan
	}
	factor, widest := highestFactor(snap)
	needed, onlyRack := pins(snap), soleRack(snap)
	var named, others []int32
	for _, id := range snap.Surplus {
		if !isNamed(snap, id) {
			others = append(others, id)
			continue
		}
		named = append(named, id)
		if rack := observed.RackOf(snap.State.Image, id); needed[id] == "" && factor > 1 && onlyRack != "" && rack != "" && rack != onlyRack {
			needed[id] = fmt.Sprintf("all remaining brokers are in rack %s (add one in another rack, or set rack.enabled to false)", onlyRack)
		}
	}
	for _, id := range slices.Concat(others, named) {
		if needed[id] == "" && int(snap.RS.Spec.Replicas)+len(needed) < factor {
			needed[id] = fmt.Sprintf("partition %s has replication factor %d", widest, factor)
			if isNamed(snap, id) {
				needed[id] += " and no broker replaces it (raise replicas to add one)"
			}
		}
		if needed[id] == "" {
			plan.Removable = slices.Insert(plan.Removable, 0, id)
		} else {
			plan.obstacles = append(plan.obstacles, fmt.Sprintf("broker %d stays because %s", id, needed[id]))
		}
	}
	return plan
}

// isNamed reports whether spec.removedBrokers has a broker.
func isNamed(snap observed.Snapshot, id int32) bool {
	return slices.Contains(snap.RS.Spec.DeclaredRemovedBrokers(), id)
}

// pins describes an explicit assignment for each surplus broker that has one.
func pins(snap observed.Snapshot) map[int32]string {
	all := map[int32]string{}
	for _, p := range snap.Pinned {
		for _, id := range p.Spec.Assignment {
			if !slices.Contains(snap.Surplus, id) {
				continue
			}
			if text := fmt.Sprintf("spec.assignment of Partition %s includes it", p.Name); all[id] == "" || text < all[id] {
				all[id] = text
			}
		}
	}
	return all
}

// soleRack returns the rack of the brokers in the spec if they are known to share one, and otherwise "".
func soleRack(snap observed.Snapshot) string {
	racks := sets.New[string]()
	for _, id := range snap.RS.Spec.BrokerIDs() {
		racks.Insert(observed.RackOf(snap.State.Image, id))
	}
	if snap.RS.Spec.Rack == nil || len(racks) != 1 {
		return ""
	}
	return racks.UnsortedList()[0]
}

// highestFactor returns the partition with the most replicas on this ReplicaSet's brokers. It ignores the coordinators'
// topics, whose factor a scale-down lowers.
func highestFactor(snap observed.Snapshot) (factor int, partition string) {
	own := snap.Brokers()
	for topic := range snap.State.Image.Topics() {
		if moves.ManagesFactor(topic.Name) {
			continue
		}
		for index, p := range topic.Partitions() {
			if n := moves.OwnFactor(p, own); n > factor {
				factor, partition = n, fmt.Sprintf("%s-%d", topic.Name, index)
			}
		}
	}
	return factor, partition
}
