package topic

import (
	"cmp"
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/report"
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
		(!deletionRequested(o.t) || !mayDelete(o.t, stored.Origin, stored.TopicID)) {
		return noWitness
	}
	unpinned := int32(noWitness)
	for index := range cmp.Or(wantedChildren(o.t), o.t.Spec.Partitions) {
		switch view := o.views[index]; {
		case view == nil:
			return index
		case unpinned == noWitness && !ownership.Pins(view):
			unpinned = index
		}
	}
	return max(unpinned, 0)
}

// awaitsWitness reports whether the witness has yet to be created and recorded. No other child may be deleted until then.
func (o observed) awaitsWitness() bool {
	index := o.witness()
	return index != noWitness && (o.child(index) == nil || string(o.child(index).UID) != o.t.Status.WitnessUID)
}

// recordedWitness returns the Partition that the status names if the Topic still owns it, or nil. Only that one is
// certain to precede a deletion, because a status write has the Topic's resourceVersion as a precondition. The garbage
// collector misses a Partition that is stored later, and its creationTimestamp proves nothing: the API server sets it
// before it waits for admission webhooks and etcd.
func (o observed) recordedWitness() *hwv1alpha1.Partition {
	for _, p := range o.children {
		if o.t.Status.WitnessUID != "" && string(p.UID) == o.t.Status.WitnessUID {
			return p
		}
	}
	return nil
}

// witnessUID returns the Partition to record in the status. Without a witness, another one allows a last-moment change
// to Delete. A recorded one stays until it is gone, because the deletion of a namespace can reach it before the Topic.
func (o observed) witnessUID() string {
	recorded := o.t.Status.WitnessUID
	if !o.t.DeletionTimestamp.IsZero() {
		return recorded
	}
	if witness := o.child(o.witness()); witness != nil {
		return string(witness.UID)
	}
	if o.recordedWitness() != nil {
		return recorded
	}
	var first *hwv1alpha1.Partition
	for index, p := range o.children {
		if o.child(index) != nil && (first == nil || index < first.Spec.Index) {
			first = p
		}
	}
	if first == nil {
		return ""
	}
	return string(first.UID)
}

// syncWitness keeps the finalizer on the witness, so that it outlasts a deletion that starts with the Partitions. The
// previous witness keeps it until the new one is recorded. It updates o.children.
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
		if o.awaitsWitness() {
			return rejection{}, nil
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

// holdWitness adds the finalizer to the recorded Partition, which lacks it after a last-moment change to Delete. If
// the API server rejects that, the evidence lasts only for this reconciliation.
func (r *Reconciler) holdWitness(ctx context.Context, o observed) error {
	p := o.recordedWitness()
	if p == nil || !p.DeletionTimestamp.IsZero() || o.witness() == noWitness {
		return nil
	}
	_, err := finalizers.Add(ctx, r.Client, p, finalizer)
	if err != nil && (!report.IsRejection(err) || report.IsServerError(err)) {
		return fmt.Errorf("update Partition %s: %w", p.Name, err)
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
