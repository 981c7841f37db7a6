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
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/internal/finalizers"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// witnessGracePeriod is how long a deleted witness waits for the deletion of its Topic, which one command can request
// second.
const witnessGracePeriod = 2 * time.Second

// finishWitness releases a Topic's deleted Partition, unless the Topic needs it as evidence that it was not orphaned.
// The watch on Topics reports when a deleted Topic no longer does.
func (r *Reconciler) finishWitness(ctx context.Context, p *hwv1alpha1.Partition) (ctrl.Result, error) {
	topics, err := r.topicsNaming(ctx, caches.LiveTopicsOf, r.liveReader(), p)
	if err != nil {
		return ctrl.Result{}, err
	}
	i := slices.IndexFunc(topics, func(t *hwv1alpha1.Topic) bool { return t.UID == p.OwningTopic().UID })
	switch grace := time.Until(p.DeletionTimestamp.Add(witnessGracePeriod)); {
	case i < 0 || !controllerutil.ContainsFinalizer(topics[i], finalizer):
	case !topics[i].DeletionTimestamp.IsZero():
		return ctrl.Result{}, nil
	case grace > 0:
		return ctrl.Result{RequeueAfter: grace}, nil
	default: // Kubernetes deletes the kinds in a namespace in any order.
		if deleted, err := r.namespaceDeleted(ctx, p.Namespace); err != nil || deleted {
			return ctrl.Result{}, err
		}
	}
	_, err = finalizers.Remove(ctx, r.Client, p, finalizer)
	return ctrl.Result{}, err
}

// namespaceDeleted is false if a custom Role lacks the permission to read the namespace.
func (r *Reconciler) namespaceDeleted(ctx context.Context, name string) (bool, error) {
	var namespace corev1.Namespace
	err := r.liveReader().Get(ctx, client.ObjectKey{Name: name}, &namespace)
	if client.IgnoreNotFound(err) != nil && !apierrors.IsForbidden(err) {
		return false, fmt.Errorf("read namespace %s: %w", name, err)
	}
	return !namespace.DeletionTimestamp.IsZero(), nil
}

// isTenantsOrphanedWitness reports whether p has a finalizer that would outlast its namespace's grant.
func isTenantsOrphanedWitness(p *hwv1alpha1.Partition) bool {
	return tenancy.IsTenant(p) && standalone(p) && p.Labels[hwv1alpha1.TopicLabel] != "" &&
		controllerutil.ContainsFinalizer(p, finalizer)
}
