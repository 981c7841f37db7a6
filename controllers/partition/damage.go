package partition

import (
	"fmt"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
)

// damageEvents tell of replicas that were found damaged, and of those that are whole again.
func damageEvents(before, after *hwv1alpha1.PartitionStatus, refilled func(id int32) bool, add eventAdder) {
	for i := range after.Replicas {
		is := &after.Replicas[i]
		var was *hwv1alpha1.ReplicaDamage
		if replica := topicplan.ReplicaOf(before.Replicas, is.ID); replica != nil {
			was = replica.Damage
		}
		key := fmt.Sprintf("%d/%d", *after.PartitionEpoch, is.ID)
		switch {
		case is.Damage != nil && was == nil:
			add(hwv1alpha1.EventReplicaDamaged, true, key, "%s", topicplan.DamageText(is, *after.Leader))
		case is.Damage != nil && len(is.Damage.Lost) > 0 && len(was.Lost) == 0:
			add(hwv1alpha1.EventReplicaDamaged, true, key+"/lost", "%s", topicplan.DamageText(is, *after.Leader))
		case is.Damage == nil && was != nil && refilled(is.ID):
			add(hwv1alpha1.EventReplicaRefilled, false, key, "the replica on broker %d is repaired: it has copied the records that were corrupt", is.ID)
		}
	}
}

// refilled says whether a replica that is no longer damaged is in a directory of its node. One that came back without
// the directory, or went, is not: its node only no longer says LOST.
func (f *facts) refilled(id int32) bool {
	partition := f.committed()
	if partition == nil {
		return false
	}
	directory, known := partition.Directory(ident.NodeID(id))
	broker, registered := f.state.Image.Broker(ident.NodeID(id))
	return known && registered && slices.Contains(broker.LogDirs, directory)
}

// registered says whether the cluster knows the node.
func (f *facts) registered(id int32) bool {
	_, registered := f.state.Image.Broker(ident.NodeID(id))
	return registered
}
