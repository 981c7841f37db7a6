//go:build ignore

package replicaset

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
)

// volumesFinalizer is on a ReplicaSet while its storage retention is Delete. The operator deletes the PVCs itself: the
// garbage collector would follow owner references even after the spec has changed to Retain.
const volumesFinalizer = "replication.highwater.dev/volumes"

func deletesVolumes(rs *hwv1alpha1.ReplicaSet) bool {
	retention := rs.Spec.Storage.Retention
	return retention != nil && *retention == hwv1alpha1.VolumesDelete
}

// setFinalizer adds or removes volumesFinalizer and updates rs.
func (r *Reconciler) setFinalizer(ctx context.Context, rs *hwv1alpha1.ReplicaSet, present bool, p *problems) error {
	edit := controllerutil.RemoveFinalizer
	if present {
		edit = controllerutil.AddFinalizer
	}
	changed := rs.DeepCopy()
	if !edit(changed, volumesFinalizer) {
		return nil
	}
	done, err := p.attempt(verbUpdate, rs, func() error {
		return r.Client.Patch(ctx, changed, client.MergeFromWithOptions(rs, client.MergeFromWithOptimisticLock{}))
	})
	if done {
		*rs = *changed
	}
	return err
}

// finalize applies the storage retention of a deleted ReplicaSet. A PVC whose deletion is rejected is kept and reported,
// and does not block the ReplicaSet's deletion.
func (r *Reconciler) finalize(ctx context.Context, rs *hwv1alpha1.ReplicaSet, p *problems) error {
	if !controllerutil.ContainsFinalizer(rs, volumesFinalizer) {
		return nil
	}
	orphaned, err := r.orphansChildren(ctx, rs)
	if err != nil {
		return err
	}
	claims, err := listClaims(ctx, r.Live, rs)
	if err != nil {
		return err
	}
	release := true
	for _, c := range claims {
		switch {
		case !c.boundTo(rs) || !c.DeletionTimestamp.IsZero():
		case deletesVolumes(rs) && !orphaned:
			err = r.deleteClaim(ctx, rs, c, p)
		default:
			// An owner reference from an earlier operator version must be gone before its owner is.
			c, err = r.bindClaim(ctx, rs, c, p)
			release = release && !specs.IsOwner(rs, c)
		}
		if err != nil {
			return err
		}
	}
	if deletesVolumes(rs) && !orphaned {
		if err := r.deleteCASecrets(ctx, rs, p); err != nil {
			return err
		}
	}
	return r.setFinalizer(ctx, rs, !release, p)
}

// orphansChildren reports whether rs was deleted with --cascade=orphan. The garbage collector may already have removed
// its finalizer, in which case it has also removed the ConfigMap's owner reference.
func (r *Reconciler) orphansChildren(ctx context.Context, rs *hwv1alpha1.ReplicaSet) (bool, error) {
	if controllerutil.ContainsFinalizer(rs, metav1.FinalizerOrphanDependents) {
		return true, nil
	}
	config := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: specs.ConfigMapName(rs)}}
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(config), config); err != nil {
		return false, describe(client.IgnoreNotFound(err), "read", config)
	}
	return specs.CreatedFor(rs, config) && metav1.GetControllerOf(config) == nil, nil
}

// deleteClaim is the only function that deletes a PVC. It first confirms that the caller decided on the live spec.
func (r *Reconciler) deleteClaim(ctx context.Context, rs *hwv1alpha1.ReplicaSet, c claim, p *problems) error {
	if err := r.checkCurrent(ctx, rs); err != nil {
		return err
	}
	_, err := p.attempt(verbDelete, c.PersistentVolumeClaim, func() error {
		return r.Client.Delete(ctx, c.PersistentVolumeClaim, client.Preconditions{UID: &c.UID})
	})
	return err
}
