package topic

import (
	"cmp"
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/internal/stall"
	"github.com/highwater-io/highwater/controllers/partition"
)

// noWitness is no partition's index.
const noWitness = -1

// witness returns the index whose Partition a Topic keeps in every mode if its deletion would delete the records. The
// garbage collector can remove the orphan finalizer before the operator sees it, but it removes the owner references
// first, so only a Partition that the Topic still owns rules out --cascade=orphan. A witness displaces a view only if
// every index has one, and a pin only if all pin.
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

// witnessed reports whether the Topic owns a Partition that an orphaning deletion would have taken from it. The garbage
// collector misses one whose creation races with the deletion. Timestamps only have seconds, so a Partition that exists
// only as a witness must also have been recorded in the stored status.
func (o observed) witnessed() bool {
	const none = hwv1alpha1.PartitionObjectsNone
	onlyWitness := o.partitionObjects() == none || o.t.Status.PartitionObjects == none ||
		len(o.views) >= int(cmp.Or(wantedChildren(o.t), o.t.Spec.Partitions))
	if onlyWitness && o.t.Status.DeletionPolicy != hwv1alpha1.DeletionDelete {
		return false
	}
	for _, p := range o.children {
		if !o.t.DeletionTimestamp.Before(&p.CreationTimestamp) {
			return true
		}
	}
	return false
}

// hasWitness reports whether status.deletionPolicy can be Delete. A recorded witness counts until it is gone, because
// the deletion of a namespace can reach it before the Topic.
func (o observed) hasWitness() bool {
	return o.hasChild() || len(o.children) > 0 && o.t.Status.DeletionPolicy == hwv1alpha1.DeletionDelete
}

// syncWitness keeps the finalizer on the witness alone, so that it outlasts a deletion that starts with the Partitions.
// It updates o.children.
func (r *Reconciler) syncWitness(ctx context.Context, o observed) (_ rejection, err error) {
	witness := int32(noWitness)
	if controllerutil.ContainsFinalizer(o.t, finalizer) {
		witness = o.witness()
	}
	if witness != noWitness {
		if o.child(witness) == nil {
			return rejection{}, nil
		}
		if o.children[witness], err = finalizers.Add(ctx, r.Client, o.children[witness], finalizer); err != nil {
			return classify(err, "update", o.children[witness].Name)
		}
	}
	for index, p := range o.children {
		if index != witness && o.child(index) != nil && controllerutil.ContainsFinalizer(p, finalizer) {
			o.children[index], err = finalizers.Remove(ctx, r.Client, p, finalizer)
			return classify(err, "update", p.Name)
		}
	}
	return rejection{}, nil
}

// holdWitness adds the finalizer to a Partition of a deleted Topic if none has it, as after a last-moment change to
// Delete. If the API server rejects that, the Topic has its evidence only for this reconciliation.
func (r *Reconciler) holdWitness(ctx context.Context, o observed) (err error) {
	witness := int32(noWitness)
	for index, p := range o.children {
		if controllerutil.ContainsFinalizer(p, finalizer) {
			return nil
		}
		if o.child(index) != nil {
			witness = max(witness, index)
		}
	}
	if witness == noWitness || o.witness() == noWitness {
		return nil
	}
	o.children[witness], err = finalizers.Add(ctx, r.Client, o.children[witness], finalizer)
	if err != nil && (!stall.IsRejection(err) || stall.IsServerError(err)) {
		return fmt.Errorf("update Partition %s: %w", o.children[witness].Name, err)
	}
	return nil
}

// hasChild reports whether the Topic has a Partition that is not being deleted.
func (o observed) hasChild() bool {
	for index := range o.children {
		if o.child(index) != nil {
			return true
		}
	}
	return false
}
