package topic

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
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
	return !o.wantsChild(p.Spec.Index) && !ownership.Pins(p)
}

// progressOf returns the Partition whose status shows how far an index has followed the spec, or nil.
func (o observed) progressOf(index int32) *hwv1alpha1.Partition {
	if view := o.views[index]; o.child(index) == nil && view != nil && ownership.Pins(view) {
		return view
	}
	return o.child(index)
}

// pinned reports whether a Partition, and not the replication factor, decides the replicas of an index.
func (o observed) pinned(index int32) bool {
	p := o.progressOf(index)
	return p != nil && ownership.Pins(p)
}

// reporter returns the Partition whose status describes an index of the Kafka topic with an ID, or nil.
func (o observed) reporter(index int32, topicID string) *hwv1alpha1.Partition {
	for _, p := range []*hwv1alpha1.Partition{o.child(index), o.views[index]} {
		if p != nil && p.Status.TopicID == topicID {
			return p
		}
	}
	return nil
}
