package topic

import (
	"context"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// isStray reports whether p has the label and a name that t gives its Partitions, but no controller. That is how a
// backup tool restores it. For a deleted Topic, such a Partition is an orphan instead, and keeps the records.
func isStray(t *hwv1alpha1.Topic, p *hwv1alpha1.Partition) bool {
	return metav1.GetControllerOfNoCopy(p) == nil && t.DeletionTimestamp.IsZero() && p.DeletionTimestamp.IsZero() &&
		p.Labels[hwv1alpha1.TopicLabel] == labelValue(t) && slices.Contains(childNames(t, p.Spec.Index), p.Name)
}

// takeBack makes the Topic the controller of a batch of strays, which keep their pins.
func (r *Reconciler) takeBack(ctx context.Context, o observed) error {
	// A cache that lacks the Topic's deletion must not undo --cascade=orphan.
	var latest hwv1alpha1.Topic
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(o.t), &latest); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read Topic %s: %w", o.t.Name, err)
	}
	if latest.UID != o.t.UID || !latest.DeletionTimestamp.IsZero() {
		return nil
	}
	for _, p := range o.strays[:min(len(o.strays), writesPerReconcile)] {
		owned := p.DeepCopy()
		owned.OwnerReferences = append(owned.OwnerReferences, controllerRef(o.t))
		controllerutil.RemoveFinalizer(owned, finalizer) // It has been reconciled as a standalone Partition.
		patch := client.MergeFromWithOptions(p.DeepCopy(), client.MergeFromWithOptimisticLock{})
		if err := r.Client.Patch(ctx, owned, patch); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("take back Partition %s: %w", p.Name, err)
		}
	}
	return nil
}
