package scaledown

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/ident"
)

// Plan divides the surplus brokers into those that can be removed and those that must stay.
type Plan struct {
	// Removable starts with the brokers in spec.removedBrokers, and is otherwise ordered by descending ID.
	Removable []int32
	// Staying lists those that must stay, or may yet turn out to. They keep their votes.
	Staying []int32
	// obstacles explains why each broker that is not removable must stay.
	obstacles []string
}

// PlanOf keeps the brokers that an explicit assignment names, those in spec.removedBrokers that would leave a single rack,
// and as many others as the highest replication factor needs. Without metadata, nothing is known to be removable.
func PlanOf(snap observed.Snapshot) (plan Plan) {
	if len(snap.Surplus) == 0 || snap.State.Image == nil {
		return Plan{Staying: sets.List(sets.New(snap.Surplus...).Delete(snap.Removing()...))}
	}
	factor, widest := highestFactor(snap)
	needed := pins(snap)
	remaining, allRegistered := remainingRacks(snap)
	var named, others []int32
	undecided := map[int32]bool{}
	for _, id := range snap.Surplus {
		if !isNamed(snap, id) {
			others = append(others, id)
			continue
		}
		named = append(named, id)
		switch {
		case needed[id] != "" || factor <= 1 || !mayLeaveOneRack(snap, id, remaining):
		case allRegistered:
			needed[id] = fmt.Sprintf("all remaining brokers are in rack %s (add one in another rack, or set rack.enabled to false)", sets.List(remaining)[0])
		default:
			undecided[id] = true // The rack of a starting broker decides. The evacuation waits for that too.
		}
	}
	for _, id := range slices.Concat(others, named) {
		if needed[id] == "" && int(snap.RS.Spec.Replicas)+len(needed) < factor {
			needed[id] = fmt.Sprintf("partition %s has replication factor %d", widest, factor)
			if isNamed(snap, id) {
				needed[id] += " and no broker replaces it (raise replicas to add one)"
			}
		}
		if needed[id] != "" || undecided[id] {
			plan.Staying = append(plan.Staying, id)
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

// remainingRacks returns the racks of the registered brokers in the spec, with "" for one that has none.
func remainingRacks(snap observed.Snapshot) (racks sets.Set[string], allRegistered bool) {
	racks, allRegistered = sets.New[string](), true
	for _, id := range snap.RS.BrokerIDs() {
		if _, registered := snap.State.Image.Broker(ident.NodeID(id)); registered {
			racks.Insert(observed.RackOf(snap.State.Image, id))
		} else {
			allRegistered = false
		}
	}
	return racks, allRegistered
}

// mayLeaveOneRack reports whether a broker's rack would be lost, and at most one is known to remain.
func mayLeaveOneRack(snap observed.Snapshot, id int32, remaining sets.Set[string]) bool {
	rack := observed.RackOf(snap.State.Image, id)
	return snap.RS.Spec.Rack != nil && rack != "" && len(remaining) <= 1 && !remaining.HasAny(rack, "")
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
