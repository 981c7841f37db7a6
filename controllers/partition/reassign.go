package partition

import (
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/brokerlist"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// pendingDeletions says whose copies are not known to be gone: of those that had a replica by the status before, or were
// pending there, and have none now.
func pendingDeletions(f facts, partition *metadata.Partition) []hwv1alpha1.DeletionStatus {
	before := &f.p.Status
	if before.TopicID == "" || before.PartitionEpoch == nil {
		return nil
	}
	offset, epoch := f.state.Image.Position()
	all := slices.Clone(before.PendingDeletion)
	for _, id := range before.Assignment {
		if !slices.ContainsFunc(all, func(d hwv1alpha1.DeletionStatus) bool { return d.ID == id }) {
			all = append(all, hwv1alpha1.DeletionStatus{
				ID: id, PartitionEpoch: *before.PartitionEpoch, AsOf: hwv1alpha1.MetadataPosition{Epoch: int32(epoch), Offset: int64(offset)},
			})
		}
	}
	return slices.DeleteFunc(all, func(d hwv1alpha1.DeletionStatus) bool {
		id := ident.NodeID(d.ID)
		return slices.Contains(partition.Replicas, id) || !f.registered(d.ID) || f.told.Deleted(f.key(), id, d.PartitionEpoch, ident.Offset(d.AsOf.Offset))
	})
}

// overtaken says that the move that the status tells of was carried out and another one is under way.
func overtaken(before *hwv1alpha1.PartitionStatus, partition *metadata.Partition) bool {
	came := topicplan.MovedTo(before)
	return partition.Reassigning() && !topicplan.SameNodes(came, topicplan.MovedFrom(before)) && topicplan.SameNodes(came, brokerlist.Of(brokerlist.Without(partition.Replicas, partition.Adding)))
}

// moveStartEvents tell that a reassignment began, also when nothing was seen of it but its end, after the end of the one
// in whose place it came. What tells it from others is the state that the object told before: an operator that dies
// between event and status is followed by one that sees a later state, perhaps the end, from the same one on.
func moveStartEvents(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, now time.Time, add eventAdder) {
	key := moveKey(before)
	from := topicplan.MovedFrom(before)
	if overtaken(before, partition) {
		completedEvent(before, topicplan.MovedTo(before), now, add)
	}
	switch {
	case partition.Reassigning() && (!slices.Equal(before.Adding, after.Adding) || !slices.Equal(before.Removing, after.Removing)):
		add(hwv1alpha1.EventReassignmentStarted, false, key, "adding %s, removing %s", brokerlist.Text(after.Adding), brokerlist.Text(after.Removing))
	case topicplan.Ended(before, partition) == topicplan.MoveDone && len(before.Adding)+len(before.Removing) == 0:
		add(hwv1alpha1.EventReassignmentStarted, false, key, "adding %s, removing %s", brokerlist.Text(brokerlist.Without(after.Assignment, from)), brokerlist.Text(brokerlist.Without(from, after.Assignment)))
	}
}

// moveEndEvents tell that a reassignment ended.
func moveEndEvents(before, after *hwv1alpha1.PartitionStatus, partition *metadata.Partition, now time.Time, add eventAdder) {
	switch topicplan.Ended(before, partition) {
	case topicplan.MoveDone:
		completedEvent(before, after.Assignment, now, add)
	case topicplan.MoveCancelled:
		add(hwv1alpha1.EventReassignmentCancelled, false, moveKey(before), "cancelled %s: the replicas are on brokers %s", took(before, now), brokerlist.Text(after.Assignment))
	case topicplan.NoMove:
	}
}

func completedEvent(before *hwv1alpha1.PartitionStatus, to []int32, now time.Time, add eventAdder) {
	add(hwv1alpha1.EventReassignmentCompleted, false, moveKey(before), "reassigned from brokers %s to %s %s", brokerlist.Text(topicplan.MovedFrom(before)), brokerlist.Text(to), took(before, now))
}

// took is how long the move took that the status tells of.
func took(before *hwv1alpha1.PartitionStatus, now time.Time) string {
	if c := meta.FindStatusCondition(before.Conditions, hwv1alpha1.PartitionReassigning); c != nil && c.Status == metav1.ConditionTrue {
		return "after " + max(0, now.Sub(c.LastTransitionTime.Time)).Round(time.Second).String()
	}
	return "immediately"
}

func moveKey(before *hwv1alpha1.PartitionStatus) string {
	if before.PartitionEpoch == nil {
		return ""
	}
	return fmt.Sprint("after ", *before.PartitionEpoch)
}

// deletionEvents tell whose copies are gone: those that had a replica, or a copy that was to be deleted, and are waited
// for no longer, though their nodes are there.
func deletionEvents(before, after *hwv1alpha1.PartitionStatus, registered func(int32) bool, add eventAdder) {
	had := map[int32]int32{}
	for _, id := range before.Assignment {
		had[id] = *before.PartitionEpoch
	}
	for _, d := range before.PendingDeletion {
		had[d.ID] = d.PartitionEpoch
	}
	for id, epoch := range had {
		pending := slices.ContainsFunc(after.PendingDeletion, func(d hwv1alpha1.DeletionStatus) bool { return d.ID == id })
		if !pending && !slices.Contains(after.Assignment, id) && registered(id) {
			add(hwv1alpha1.EventReplicaRemoved, false, fmt.Sprintf("%d/%d", epoch, id), "deleted the replica data on broker %d", id)
		}
	}
}
