package partition

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/indexes"
	"github.com/highwater-io/highwater/internal/operator/tenancy"
)

// witnessGracePeriod is how long a deleted witness waits for the deletion of its Topic, which one command can request
// second. It is also the interval at which a held witness is checked.
const witnessGracePeriod = 2 * time.Second

// finishWitness releases a Topic's deleted Partition, unless the Topic needs it as evidence that it was not orphaned.
func (r *Reconciler) finishWitness(ctx context.Context, p *hwv1alpha1.Partition) (ctrl.Result, error) {
	if needed, err := r.witnessNeeded(ctx, p); err != nil {
		return ctrl.Result{}, err
	} else if needed {
		return ctrl.Result{RequeueAfter: witnessGracePeriod}, nil
	}
	return ctrl.Result{}, r.removeFinalizer(ctx, p)
}

// witnessNeeded reports whether p's Topic has yet to be finalized, and is being deleted or about to be.
func (r *Reconciler) witnessNeeded(ctx context.Context, p *hwv1alpha1.Partition) (bool, error) {
	topics, err := r.topicsNaming(ctx, indexes.LiveTopicsOf, r.liveReader(), p)
	i := slices.IndexFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.UID == p.OwningTopic().UID })
	switch {
	case err != nil || i < 0 || !controllerutil.ContainsFinalizer(topics[i], finalizer):
		return false, err
	case !topics[i].DeletionTimestamp.IsZero() || time.Since(p.DeletionTimestamp.Time) < witnessGracePeriod:
		return true, nil
	}
	// Kubernetes deletes the kinds in a namespace in any order. A custom Role may lack this permission.
	var namespace corev1.Namespace
	err = r.liveReader().Get(ctx, client.ObjectKey{Name: p.Namespace}, &namespace)
	if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
		return false, fmt.Errorf("read namespace %s: %w", p.Namespace, err)
	}
	return !namespace.DeletionTimestamp.IsZero(), nil
}

// isTenantsOrphanedWitness reports whether p has a finalizer that would outlast its namespace's grant.
func isTenantsOrphanedWitness(p *hwv1alpha1.Partition) bool {
	return tenancy.IsTenant(p) && standalone(p) && p.Labels[hwv1alpha1.TopicLabel] != "" &&
		controllerutil.ContainsFinalizer(p, finalizer)
}
