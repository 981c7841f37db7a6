package deletions

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// perReconciliation lets the events of other ReplicaSets take turns with a long backlog.
const perReconciliation = 50

// Reconciler writes the events for the deletions that the nodes of a ReplicaSet have reported.
type Reconciler struct {
	// Client reads from the cache.
	Client   client.Reader
	Clusters *cluster.Registry
	Events   *report.Events
}

// SetUp registers the reconciler with the manager, once Topics are served.
func (r *Reconciler) SetUp(mgr ctrl.Manager, changes <-chan event.TypedGenericEvent[cluster.Change]) error {
	toReplicaSet := handler.TypedEnqueueRequestsFromMapFunc(func(_ context.Context, change cluster.Change) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: change.ReplicaSet}}
	})
	err := ctrl.NewControllerManagedBy(mgr).
		Named("deletions").
		For(&hwv1alpha1.ReplicaSet{}). // for what was reported before the subscription
		WatchesRawSource(source.TypedChannel(changes, toReplicaSet)).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the controller for deletions: %w", err)
	}
	return nil
}

// Reconcile writes the pending events of one ReplicaSet.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	connection, connected := r.Clusters.Get(request.NamespacedName)
	if !connected {
		return ctrl.Result{}, nil
	}
	for i, d := range connection.Facts().Deletions() {
		if i == perReconciliation {
			return ctrl.Result{RequeueAfter: time.Millisecond}, nil
		}
		if err := r.record(ctx, request.NamespacedName, d); client.IgnoreNotFound(err) != nil {
			return ctrl.Result{}, err
		}
		connection.Facts().DeletionRecorded(d.ID)
	}
	return ctrl.Result{}, nil
}

func (r *Reconciler) record(ctx context.Context, key client.ObjectKey, d cluster.Deletion) (err error) {
	rs := &hwv1alpha1.ReplicaSet{}
	if err := r.Client.Get(ctx, key, rs); err != nil {
		return err
	}
	var topics []*hwv1alpha1.Topic
	if d.Of != nodeapi.DeletedGroup && d.Name != "" {
		if topics, err = caches.CachedTopicsOf(ctx, caches.In(r.Client, metav1.NamespaceAll), key, d.Name); err != nil {
			return err
		}
	}
	for _, n := range notices(omission.InForce(rs), topics, d, time.Now()) {
		if err := r.Events.Write(ctx, n.kind, n.object, n.Event); err != nil {
			return err
		}
	}
	return nil
}
