package scaledown

import (
	"fmt"
	"slices"

	"github.com/highwater-io/highwater/controllers/replicaset/internal/moves"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// Plan divides the surplus brokers into those that can be removed and those that must stay.
type Plan struct {
	// Removable is ordered by descending ID.
	Removable []int32
	// obstacles explains why each of the others must stay.
	obstacles []string
}

// PlanOf keeps the brokers that an explicit assignment names, and as many of the lowest remaining IDs as the highest
// replication factor needs. Without metadata, nothing is known to be removable.
func PlanOf(snap observed.Snapshot) (plan Plan) {
	if len(snap.Surplus) == 0 || snap.State.Image == nil {
		return plan
	}
	pinnedBy := map[int32]string{}
	for _, p := range snap.Pinned {
		for _, id := range p.Spec.Assignment {
			if other, found := pinnedBy[id]; slices.Contains(snap.Surplus, id) && (!found || p.Name < other) {
				pinnedBy[id] = p.Name
			}
		}
	}
	factor, widest := highestFactor(snap)
	kept := int(snap.RS.Spec.Replicas) + len(pinnedBy)
	for _, id := range snap.Surplus {
		switch {
		case pinnedBy[id] != "":
			plan.obstacles = append(plan.obstacles, fmt.Sprintf("broker %d stays because spec.assignment of Partition %s includes it", id, pinnedBy[id]))
		case kept < factor:
			kept++
			plan.obstacles = append(plan.obstacles, fmt.Sprintf("broker %d stays because partition %s has replication factor %d", id, widest, factor))
		default:
			plan.Removable = slices.Insert(plan.Removable, 0, id)
		}
	}
	return plan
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
