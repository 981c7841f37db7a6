package retention

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/specs"
)

// volumesFinalizer is on a ReplicaSet while its storage retention is Delete. The operator deletes the PVCs itself: the
// garbage collector would follow owner references even after the spec has changed to Retain.
const volumesFinalizer = "replication.highwater.dev/volumes"

// DeletesVolumes reports whether storage.retention is Delete.
func DeletesVolumes(rs *resolved.ReplicaSet) bool {
	retention := rs.Spec.Storage.Retention
	return retention != nil && *retention == hwv1alpha1.VolumesDelete
}

// Prepare adds or removes volumesFinalizer and updates api.Owner. Call it before the state is observed.
//
// After a change to Retain, the finalizer stays until the PVCs record that. Otherwise a ReplicaSet that is deleted
// immediately would leave PVCs that may be deleted with their namespace.
func Prepare(ctx context.Context, api *kube.API) error {
	if DeletesVolumes(api.Owner) {
		return setFinalizer(ctx, api, true)
	}
	return Finalize(ctx, api)
}

func setFinalizer(ctx context.Context, api *kube.API, present bool) error {
	rs := api.Owner
	edit := controllerutil.RemoveFinalizer
	if present {
		edit = controllerutil.AddFinalizer
	}
	changed := rs.DeepCopy().Object()
	if !edit(changed, volumesFinalizer) {
		return nil
	}
	done, err := api.Attempt(findings.Update, rs.Object(), func() error {
		return api.Client.Patch(ctx, changed, client.MergeFromWithOptions(rs.Object(), client.MergeFromWithOptimisticLock{}))
	})
	if done {
		rs.Finalizers, rs.ResourceVersion = changed.GetFinalizers(), changed.GetResourceVersion()
	}
	return err
}

// Finalize applies the storage retention of a deleted ReplicaSet. A PVC whose deletion is rejected is kept and reported,
// and does not block the ReplicaSet's deletion.
func Finalize(ctx context.Context, api *kube.API) error {
	rs := api.Owner
	if !controllerutil.ContainsFinalizer(rs.Object(), volumesFinalizer) {
		return nil
	}
	orphaned, err := orphansChildren(ctx, api, rs)
	if err != nil {
		return err
	}
	claims, err := volumes.List(ctx, api.Live, rs)
	if err != nil {
		return err
	}
	release := true
	for _, c := range claims {
		switch {
		case !c.BoundTo(rs) || !c.DeletionTimestamp.IsZero():
		case DeletesVolumes(rs) && !orphaned:
			err = DeleteClaim(ctx, api, c)
		default:
			// An owner reference from an earlier operator version must be gone before its owner is.
			c, err = volumes.Bind(ctx, api, c)
			release = release && !specs.IsOwner(rs, c)
		}
		if err != nil {
			return err
		}
	}
	if DeletesVolumes(rs) && !orphaned {
		if err := tls.DeleteCASecrets(ctx, api); err != nil {
			return err
		}
	}
	return setFinalizer(ctx, api, !release)
}

// orphansChildren reports whether rs was deleted with --cascade=orphan. The garbage collector may already have removed
// its finalizer, in which case it has also removed the ConfigMap's owner reference.
func orphansChildren(ctx context.Context, api *kube.API, rs *resolved.ReplicaSet) (bool, error) {
	if controllerutil.ContainsFinalizer(rs.Object(), metav1.FinalizerOrphanDependents) {
		return true, nil
	}
	config := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: rs.Namespace, Name: specs.ConfigMapName(rs)}}
	if err := api.Live.Get(ctx, client.ObjectKeyFromObject(config), config); err != nil {
		return false, kube.Describe(client.IgnoreNotFound(err), "read", config)
	}
	return specs.IsOrphanOf(rs, config), nil
}

// DeleteClaim is the only function that deletes a PVC. It first confirms that the caller decided on the live spec.
func DeleteClaim(ctx context.Context, api *kube.API, c observed.Claim) error {
	if err := api.CheckCurrent(ctx); err != nil {
		return err
	}
	_, err := api.Attempt(findings.Delete, c.PersistentVolumeClaim, func() error {
		return api.Client.Delete(ctx, c.PersistentVolumeClaim, client.Preconditions{UID: &c.UID})
	})
	return err
}
