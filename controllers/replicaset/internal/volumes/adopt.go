//go:build ignore

package replicaset

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// errStale ends a reconciliation whose cached ReplicaSet has since been edited, deleted or replaced.
var errStale = errors.New("the cached ReplicaSet is out of date")

// checkCurrent returns errStale unless the API server has rs with the same spec, annotations and deletion state. Success
// also proves that every earlier ReplicaSet of that name is gone.
func (r *Reconciler) checkCurrent(ctx context.Context, rs *hwv1alpha1.ReplicaSet) error {
	var live hwv1alpha1.ReplicaSet
	if err := r.Live.Get(ctx, client.ObjectKeyFromObject(rs), &live); client.IgnoreNotFound(err) != nil {
		return describe(err, "read", rs)
	}
	if live.UID != rs.UID || live.Generation != rs.Generation || !live.DeletionTimestamp.Equal(rs.DeletionTimestamp) ||
		!maps.Equal(live.Annotations, rs.Annotations) {
		return errStale
	}
	return nil
}

// adoptClaims sets f.clusterID, binds the PVCs of that cluster to the ReplicaSet and adds all PVCs to f.found. If no
// cluster can be chosen, it records a problem and leaves f.clusterID zero.
func (r *Reconciler) adoptClaims(ctx context.Context, f *facts, reader client.Reader) error {
	rs, p := f.rs, &f.problems
	if _, started := startedClusterID(rs); !started {
		reader = r.Live // A cache that lacks just-restored PVCs would lead to a new, empty cluster.
	}
	claims, err := listClaims(ctx, reader, rs)
	if err != nil {
		return err
	}
	if f.clusterID, err = chooseClusterID(rs, claims); err != nil {
		p.add(hwv1alpha1.ReasonVolumeIdentityMismatch, "%v", err)
		return nil
	}
	if adopt := rs.Spec.Adopt; adopt != nil && adopt.ClusterID != f.clusterID.String() {
		p.skip("spec.adopt.clusterId %s is ignored because this ReplicaSet already runs cluster %s: remove the field", adopt.ClusterID, f.clusterID)
	}
	for _, c := range claims {
		if c.ClusterID == f.clusterID && (c.boundTo(rs) || !c.awaitsDeletion()) {
			f.found.formatted = f.found.formatted || c.Formatted
			if c, err = r.bindClaim(ctx, rs, c, p); err != nil {
				return err
			}
		}
		if c.ClusterID == f.clusterID && c.boundTo(rs) {
			f.found.claims[c.NodeID] = c
		} else {
			f.found.foreign[c.NodeID] = c
		}
	}
	return nil
}

// bindClaim applies specs.BindClaim and returns the PVC as it is stored afterwards.
func (r *Reconciler) bindClaim(ctx context.Context, rs *hwv1alpha1.ReplicaSet, c claim, p *problems) (claim, error) {
	changed := c.DeepCopy()
	specs.BindClaim(rs, changed)
	if equality.Semantic.DeepEqual(c.ObjectMeta, changed.ObjectMeta) {
		return c, nil
	}
	if c.boundTo(rs) {
		_, err := r.patchClaim(ctx, verbUpdate, &c, changed, p)
		return c, err
	}
	if err := r.checkCurrent(ctx, rs); err != nil {
		return c, err
	}
	if done, err := r.patchClaim(ctx, verbAdopt, &c, changed, p); !done {
		return c, err
	}
	return c, r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, rs, report.Event{
		Reason: hwv1alpha1.EventVolumeAdopted, Key: string(c.UID),
		Message: fmt.Sprintf("adopted PVC %s of cluster %s", c.Name, c.ClusterID),
	})
}

// adoptChild handles an existing object that has the name of wanted but is not owned by rs. It adopts an object that
// was orphaned or restored from a backup without its owner reference, and reports any other.
func (r *Reconciler) adoptChild(ctx context.Context, rs *hwv1alpha1.ReplicaSet, wanted, existing client.Object, p *problems) (adopted bool, err error) {
	owner := metav1.GetControllerOf(existing)
	switch {
	case !existing.GetDeletionTimestamp().IsZero(), owner != nil && specs.IsReplicaSetReference(owner) && owner.Name == rs.Name:
		p.awaitDeletion(existing)
		return false, nil
	case owner != nil || !specs.CreatedFor(rs, existing):
		p.nameTaken(existing)
		return false, nil
	}
	if err := r.checkCurrent(ctx, rs); err != nil {
		return false, err
	}
	existing.SetOwnerReferences(append(existing.GetOwnerReferences(), wanted.GetOwnerReferences()...))
	return p.attempt(verbAdopt, existing, func() error { return r.Client.Update(ctx, existing) })
}
