package topic

import (
	"cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/partition"
)

// noWitness is no partition's index.
const noWitness = -1

// witness returns the index whose Partition a Topic keeps in every mode if its deletion would delete the records. The
// garbage collector can remove the orphan finalizer before the operator sees it, and an orphaned Partition is then the
// only trace of --cascade=orphan. A witness displaces a view only if every index has one, and a pin only if all pin.
func (o observed) witness() int32 {
	stored := &o.t.Status
	if stored.DeletionPolicy != hwv1alpha1.DeletionDelete &&
		(!deletionRequested(o.t) || stored.Origin != hwv1alpha1.OriginCreated) {
		return noWitness
	}
	unpinned := int32(noWitness)
	for index := range cmp.Or(wantedChildren(o.t), o.t.Spec.Partitions) {
		switch view := o.views[index]; {
		case view == nil:
			return index
		case unpinned == noWitness && !partition.Pins(view):
			unpinned = index
		}
	}
	return max(unpinned, 0)
}

// awaitsWitness reports whether the witness has yet to be created. No other child may be deleted until then.
func (o observed) awaitsWitness() bool {
	index := o.witness()
	return index != noWitness && o.child(index) == nil
}

// dependsOnWitness reports whether the Topic may have no Partition other than its witness. Its status.deletionPolicy is
// then Delete only while it has one, and the records are deleted only if the stored status shows that.
func (o observed) dependsOnWitness() bool {
	const none = hwv1alpha1.PartitionObjectsNone
	return o.partitionObjects() == none || o.t.Status.PartitionObjects == none ||
		len(o.views) >= int(cmp.Or(wantedChildren(o.t), o.t.Spec.Partitions))
}

// hasChild reports whether an orphaning deletion would leave a Partition.
func (o observed) hasChild() bool {
	for index := range o.children {
		if o.child(index) != nil {
			return true
		}
	}
	return false
}
