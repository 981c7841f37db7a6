package topicplan

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// IsDamaged reports whether a broker has assigned its replica to the reserved LOST directory, which marks a corrupt log.
func IsDamaged(partition *metadata.Partition, id ident.NodeID) bool {
	directory, known := partition.Directory(id)
	return known && directory == ident.LostDirectory
}

// damageOf returns what is known of a corrupt replica, or nil for an intact one. A broker's report stays while it is unreachable.
func damageOf(o Observed, id ident.NodeID, before *hwv1alpha1.ReplicaStatus) *hwv1alpha1.ReplicaDamage {
	if !IsDamaged(o.Partition, id) {
		return nil
	}
	damage := &hwv1alpha1.ReplicaDamage{Since: o.Now}
	if before != nil && before.Damage != nil {
		damage = before.Damage.DeepCopy()
	}
	if fact, told := o.Reports.Damage(o.key(), id); told && fact.To > fact.From {
		from, to := int64(fact.From), int64(fact.To)
		damage.FromOffset, damage.ToOffset = &from, &to
		damage.Lost = nil
		for _, lost := range nodeapi.LimitRanges(fact.Lost) {
			damage.Lost = append(damage.Lost, hwv1alpha1.OffsetRange{FromOffset: int64(lost.From), ToOffset: int64(lost.To)})
		}
	}
	if o.Partition.Leader != id { // Another leader may have found a copy.
		damage.Lost = nil
	}
	return damage
}

// setIntact derives Intact from the replicas' statuses. Lost offsets are named alone, because the followers have them corrupt
// too, and cannot copy them.
func setIntact(c *report.Conditions, replicas []hwv1alpha1.ReplicaStatus, leader int32) {
	if r := ReplicaOf(replicas, leader); r != nil && r.Damage != nil && len(r.Damage.Lost) > 0 {
		c.Set(hwv1alpha1.PartitionIntact, metav1.ConditionFalse, hwv1alpha1.ReasonReplicaDamaged, DamageText(r, leader))
		return
	}
	var texts []string
	for i := range replicas {
		if replicas[i].Damage != nil {
			texts = append(texts, DamageText(&replicas[i], leader))
		}
	}
	if len(texts) == 0 {
		c.Set(hwv1alpha1.PartitionIntact, metav1.ConditionTrue, hwv1alpha1.ReasonAllReplicasIntact, "no replica has known corruption")
		return
	}
	c.Set(hwv1alpha1.PartitionIntact, metav1.ConditionFalse, hwv1alpha1.ReasonReplicaDamaged, strings.Join(texts, "; "))
}

// DamageText describes a corrupt replica and its repair.
func DamageText(replica *hwv1alpha1.ReplicaStatus, leader int32) string {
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
