package partition

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// isDamaged says what is committed: a node names the reserved LOST directory for a replica whose log is damaged.
func isDamaged(partition *metadata.Partition, id ident.NodeID) bool {
	directory, known := partition.Directory(id)
	return known && directory == ident.LostDirectory
}

// damageOf returns what is known of a damaged replica, nil when it is not damaged. What its node told stays when the
// node can't be asked any more.
func damageOf(f facts, partition *metadata.Partition, id ident.NodeID, before *hwv1alpha1.ReplicaStatus) *hwv1alpha1.ReplicaDamage {
	if !isDamaged(partition, id) {
		return nil
	}
	damage := &hwv1alpha1.ReplicaDamage{Since: f.now}
	if before != nil && before.Damage != nil {
		damage = before.Damage.DeepCopy()
	}
	if fact, told := f.told.Damage(f.key(), id); told && fact.To > fact.From {
		from, to := int64(fact.From), int64(fact.To)
		damage.FromOffset, damage.ToOffset = &from, &to
		damage.Lost = nil
		for _, lost := range nodeapi.LimitRanges(fact.Lost) {
			damage.Lost = append(damage.Lost, hwv1alpha1.OffsetRange{FromOffset: int64(lost.From), ToOffset: int64(lost.To)})
		}
	}
	if partition.Leader != id { // Another leader may have found a copy.
		damage.Lost = nil
	}
	return damage
}

// setIntact derives Intact from the replicas' statuses. Lost offsets are named alone, because the followers have them corrupt
// too, and cannot copy them.
func setIntact(c *report.Conditions, replicas []hwv1alpha1.ReplicaStatus, leader int32) {
	if r := replicaOf(replicas, leader); r != nil && r.Damage != nil && len(r.Damage.Lost) > 0 {
		c.Set(hwv1alpha1.PartitionIntact, metav1.ConditionFalse, hwv1alpha1.ReasonReplicaDamaged, damageText(r, leader))
		return
	}
	var texts []string
	for i := range replicas {
		if replicas[i].Damage != nil {
			texts = append(texts, damageText(&replicas[i], leader))
		}
	}
	if len(texts) == 0 {
		c.Set(hwv1alpha1.PartitionIntact, metav1.ConditionTrue, hwv1alpha1.ReasonAllReplicasIntact, "no replica has known corruption")
		return
	}
	c.Set(hwv1alpha1.PartitionIntact, metav1.ConditionFalse, hwv1alpha1.ReasonReplicaDamaged, strings.Join(texts, "; "))
}

// damageText describes a corrupt replica and its repair.
func damageText(replica *hwv1alpha1.ReplicaStatus, leader int32) string {
	d := replica.Damage
	if len(d.Lost) > 0 {
		var ranges []string
		for _, lost := range d.Lost {
			ranges = append(ranges, fmt.Sprintf("%d to %d", lost.FromOffset, lost.ToOffset-1))
		}
		return fmt.Sprintf("offsets %s are lost: they are corrupt on leader %d, and no other replica or bucket has them; "+
			"the other records are readable, but writes with acks=all can be blocked until you restore a copy, "+
			"or skip these offsets with kubectl highwater accept-loss",
			strings.Join(ranges, ", "), replica.ID)
	}
	text := fmt.Sprintf("the replica on broker %d is corrupt", replica.ID)
	if d.FromOffset != nil && d.ToOffset != nil {
		text += fmt.Sprintf(" (offsets %d to %d)", *d.FromOffset, *d.ToOffset-1)
	}
	text += ": copying the records from another replica or the bucket"
	if leader == replica.ID { // The controller leaves it in the ISR only while no intact replica is in it.
		text += "; it remains leader because no intact replica is in sync, so restore any replica's broker that is down"
	}
	return text
}

// damageEvents tell of replicas that were found damaged, and of those that are whole again.
func damageEvents(before, after *hwv1alpha1.PartitionStatus, refilled func(id int32) bool, add eventAdder) {
	for i := range after.Replicas {
		is := &after.Replicas[i]
		var was *hwv1alpha1.ReplicaDamage
		if replica := replicaOf(before.Replicas, is.ID); replica != nil {
			was = replica.Damage
		}
		key := fmt.Sprintf("%d/%d", *after.PartitionEpoch, is.ID)
		switch {
		case is.Damage != nil && was == nil:
			add(hwv1alpha1.EventReplicaDamaged, true, key, "%s", damageText(is, *after.Leader))
		case is.Damage != nil && len(is.Damage.Lost) > 0 && len(was.Lost) == 0:
			add(hwv1alpha1.EventReplicaDamaged, true, key+"/lost", "%s", damageText(is, *after.Leader))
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
