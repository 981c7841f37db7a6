package user

import (
	"context"
	"fmt"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/kafka/access"
)

// workersPerReplicaSet is how many principals of one ReplicaSet are reconciled concurrently.
const workersPerReplicaSet = 8

type queue = workqueue.TypedRateLimitingInterface[Request]

// SetUp registers the reconciler with the manager, which may be running already. ctx ends with the manager.
func (r *Reconciler) SetUp(ctx context.Context, mgr ctrl.Manager, changes <-chan event.TypedGenericEvent[cluster.Change]) error {
	if err := caches.AddUserIndexes(ctx, mgr.GetFieldIndexer()); err != nil {
		return err
	}
	core, err := corev1client.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("create a client: %w", err)
	}
	r.sources = &passwordSources{ctx: ctx, core: core.RESTClient(), budget: caches.NewBudget(sourceBytes), watches: map[string]sourceWatch{}}
	logger := mgr.GetLogger().WithValues("controller", "user")
	r.controller, err = builder.TypedControllerManagedBy[Request](mgr).
		Named("user").
		Watches(&hwv1alpha1.User{}, handler.TypedEnqueueRequestsFromMapFunc(func(ctx context.Context, u client.Object) []Request {
			return r.withRivals(ctx, u.(*hwv1alpha1.User))
		}), builder.WithPredicates(predicate.Funcs{UpdateFunc: userChanged, DeleteFunc: func(e event.DeleteEvent) bool {
			r.forget(ctx, e.Object)
			return true
		}})).
		Watches(&hwv1alpha1.ReplicaSet{}, handler.TypedEnqueueRequestsFromMapFunc(func(ctx context.Context, set client.Object) []Request {
			return r.requests(ctx, cluster.Change{ReplicaSet: client.ObjectKeyFromObject(set), Everything: true})
		}), builder.WithPredicates(predicate.Funcs{UpdateFunc: replicaSetChanged})).
		Watches(&corev1.Secret{}, handler.TypedEnqueueRequestsFromMapFunc(r.dependents)).
		Watches(&corev1.ConfigMap{}, handler.TypedEnqueueRequestsFromMapFunc(r.dependents)).
		WatchesRawSource(source.TypedChannel(changes, handler.TypedEnqueueRequestsFromMapFunc(r.requests))).
		WatchesRawSource(source.TypedFunc[Request](func(_ context.Context, q queue) error {
			r.sources.changed = func(secret types.NamespacedName) {
				users, err := caches.UsersOfPasswordSource(ctx, r.client, secret)
				for _, request := range requestsFor(ctx, users, err) {
					q.Add(request)
				}
			}
			return nil
		})).
		WithLogConstructor(func(request *Request) logr.Logger {
			if request == nil {
				return logger
			}
			return logger.WithValues("replicaSet", request.ReplicaSet.String(), "principal", request.Principal)
		}).
		WithOptions(fairqueue.New(workersPerReplicaSet, func(request Request) (types.NamespacedName, fairqueue.Rank) {
			return request.ReplicaSet, fairqueue.Changed
		}).Options()).
		Build(r)
	if err != nil {
		return fmt.Errorf("set up the User controller: %w", err)
	}
	return nil
}

// userChanged ignores updates of the status. A rejection whose text varies would otherwise trigger its own retry.
func userChanged(e event.UpdateEvent) bool {
	return e.ObjectOld.GetUID() != e.ObjectNew.GetUID() || e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() ||
		e.ObjectOld.GetAnnotations()[hwv1alpha1.RotationAnnotation] != e.ObjectNew.GetAnnotations()[hwv1alpha1.RotationAnnotation] ||
		len(e.ObjectNew.GetFinalizers()) < len(e.ObjectOld.GetFinalizers())
}

func replicaSetChanged(e event.UpdateEvent) bool {
	before, after := e.ObjectOld.(*hwv1alpha1.ReplicaSet), e.ObjectNew.(*hwv1alpha1.ReplicaSet)
	return before.UID != after.UID || before.Generation != after.Generation || !equality.Semantic.DeepEqual(before.Status.Listeners, after.Status.Listeners) ||
		before.Status.ClusterID != after.Status.ClusterID || !slices.Equal(before.Status.Tenants, after.Status.Tenants) ||
		omission.InForce(before).Spec.Image != omission.InForce(after).Spec.Image
}

// forget drops what the reconciler keeps for a deleted User.
func (r *Reconciler) forget(ctx context.Context, u client.Object) {
	r.statuses.Forget(u.GetUID())
	anySource := types.NamespacedName{Namespace: u.GetNamespace(), Name: caches.AnyPasswordSource}
	r.sources.release(u.GetNamespace(), func() bool {
		users, err := caches.UsersOfPasswordSource(ctx, r.client, anySource, client.Limit(1))
		return err == nil && len(users) == 0
	})
}

// requests returns the principals that a change affects, including those that have a grant but no User.
func (r *Reconciler) requests(ctx context.Context, change cluster.Change) (requests []Request) {
	for _, principal := range change.Principals {
		requests = append(requests, Request{change.ReplicaSet, principal})
	}
	if !change.Everything {
		return append(requests, r.configuring(ctx, change.ReplicaSet, change.Groups...)...)
	}
	if connection, found := r.clusters.Get(change.ReplicaSet); found {
		if image := connection.State().Image; image != nil {
			for grant := range access.LoginGrants(image) {
				requests = append(requests, Request{change.ReplicaSet, grant.Principal})
			}
		}
	}
	users, err := caches.UsersOf(ctx, r.client, change.ReplicaSet)
	return append(requests, requestsFor(ctx, users, err)...)
}

// dependents returns the principals that depend on one of the operator's Secrets or ConfigMaps.
func (r *Reconciler) dependents(ctx context.Context, object client.Object) []Request {
	if owner := owningUser(object); owner != nil {
		u := hwv1alpha1.User{}
		if err := r.client.Get(ctx, client.ObjectKey{Namespace: object.GetNamespace(), Name: owner.Name}, &u); err != nil {
			return requestsFor(ctx, nil, client.IgnoreNotFound(err))
		}
		return []Request{requestFor(&u)}
	}
	set := &hwv1alpha1.ReplicaSet{}
	set.Namespace, set.Name = object.GetNamespace(), object.GetLabels()[specs.LabelReplicaSet]
	if name := object.GetName(); name != specs.ClientsCASecretName(set) && name != specs.CAConfigMapName(set) {
		return nil
	}
	users, err := caches.UsersOf(ctx, r.client, client.ObjectKeyFromObject(set))
	return requestsFor(ctx, users, err)
}

func requestsFor(ctx context.Context, users []hwv1alpha1.User, err error) (requests []Request) {
	if err != nil {
		log.FromContext(ctx).Error(err, "failed to enqueue Users")
	}
	for i := range users {
		requests = append(requests, requestFor(&users[i]))
	}
	return requests
}
