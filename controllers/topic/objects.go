package topic

import (
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/salvage"
)

// partitionObjects returns the effective value. While the ReplicaSet's default is unknown, the stored one stays, which
// may be empty.
func (o observed) partitionObjects() hwv1alpha1.PartitionObjects {
	switch {
	case o.t.Spec.PartitionObjects != "":
		return o.t.Spec.PartitionObjects
	case o.set == nil || salvage.Problem(o.t) != nil || salvage.Problem(o.set) != nil:
		return o.t.Status.PartitionObjects
	}
	return o.set.Spec.DefaultPartitionObjects()
}

// wantsChild reports whether the Topic is to create a Partition for an index. A view takes its place, except
// that of the witness.
func (o observed) wantsChild(index int32) bool {
	return o.views[index] == nil && o.partitionObjects() != hwv1alpha1.PartitionObjectsNone || index == o.witness()
}

// child returns the Topic's Partition for an index, unless it is being deleted.
func (o observed) child(index int32) *hwv1alpha1.Partition {
	if p := o.children[index]; p != nil && p.DeletionTimestamp.IsZero() {
		return p
	}
	return nil
}

// surplus reports whether a child is to be deleted. A pinned one stays, because the pin exists nowhere else.
func (o observed) surplus(p *hwv1alpha1.Partition) bool {
	return !o.wantsChild(p.Spec.Index) && !partition.Pins(p)
}

// handedOver reports whether the Topic's stored status has all that would be lost with a child.
func (o observed) handedOver(p *hwv1alpha1.Partition) bool {
	return !slices.ContainsFunc(p.Status.ManagedConfigKeys, func(key string) bool {
		return !slices.Contains(o.t.Status.ManagedConfigKeys, key)
	})
}

// delegate returns the Partition that decides the replicas of an index, or nil.
func (o observed) delegate(index int32) *hwv1alpha1.Partition {
	if view := o.views[index]; o.child(index) == nil && view != nil && partition.Pins(view) {
		return view
	}
	return o.child(index)
}

// reassigns reports whether the Topic itself applies the replication factor to an index.
func (o observed) reassigns(index int32) bool {
	return o.delegate(index) == nil && !o.wantsChild(index)
}

// configures reports whether the Topic itself applies the topic configs, in place of its Partition with index 0.
func (o observed) configures() bool { return o.child(0) == nil && !o.wantsChild(0) }

// reporter returns the Partition whose status describes an index of the Kafka topic with an ID, or nil.
func (o observed) reporter(index int32, topicID string) *hwv1alpha1.Partition {
	for _, p := range []*hwv1alpha1.Partition{o.child(index), o.views[index]} {
		if p != nil && p.Status.TopicID == topicID {
			return p
		}
	}
	return nil
}
