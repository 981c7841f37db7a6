package replicaset

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/listeners"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/retention"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/status"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/tls"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/salvage"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tokenkeys"
)

const (
	// workers is how many ReplicaSets are reconciled concurrently. One whose nodes do not respond holds a worker for seconds.
	workers = 16
	// partitionDelay batches changes of partitions, because each reconciliation reads all of them.
	partitionDelay = 200 * time.Millisecond
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// Reconciler manages the nodes of each ReplicaSet and maintains its status.
type Reconciler struct {
	// Client reads from the cache.
	Client client.Client
	// Live reads from the API server.
	Live client.Reader
	// Events writes events, Statuses the status.
	Events   *report.Events
	Statuses *report.Statuses
	// Clusters are the connections to the clusters.
	Clusters *cluster.Registry
	// Precedence, if set, pauses the Partitions and Topics of a ReplicaSet while its status is computed and written.
	Precedence *report.Precedence
	// TokenKeys provides the keys of ServiceAccount tokens. If it is nil, the brokers keep those that they have.
	TokenKeys *tokenkeys.Source
	// DefaultImage is what nodes run when the spec names no image.
	DefaultImage string
	// PlatformAssignsIDs omits the user and group IDs from pods, for OpenShift.
	PlatformAssignsIDs bool
	// MinReady is the default of spec.updateStrategy.minReadySeconds.
	MinReady time.Duration
	// Operator identifies the operator in NetworkPolicies. It is nil outside the Kubernetes cluster.
	Operator *specs.OperatorPods
	// WatchedNamespaces are those that the operator watches. It is empty for all.
	WatchedNamespaces []string
	// LocalHosts are the addresses at which clients reach the brokers of a local cluster, for their certificates.
	LocalHosts []string
	// AssumeCertificates skips all Secrets, the admin User and the PVC of a bucket, for a simulation that may not read them. Pods still go
	// through the TLS stages.
	AssumeCertificates bool
	// AssumeRoutes skips TLSRoutes and Routes, for a simulation in which no Gateway or router would accept them.
	AssumeRoutes bool
	// AssumeInstantCopies empties a large broker in one batch, for a simulation in which a reassignment takes no time.
	AssumeInstantCopies bool
	// ProbeRoutes connects to the addresses of TLSRoutes and Routes, and reports those that lead to no broker.
	ProbeRoutes bool
	// OnProgress, if set, receives each reason for the Progressing condition that a step reports. The condition shows only one.
	OnProgress func(reason, message string)

	// Pace is the time between writes of what may wait, see DefaultPace.
	Pace time.Duration

	nodeCache listeners.NodeCache
	rings     tls.Keyrings
	histories histories
	paces     paces
	bursts    bursts
	managed   managedCache

	controller controller.Controller
}

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwreplicasets,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwreplicasets/status,verbs=patch
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=hwreplicasets/finalizers,verbs=update
// +kubebuilder:rbac:groups=replication.highwater.dev,resources=partitions,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch;create;update;patch;delete
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create

// With the admission plugin OwnerReferencesPermissionEnforcement, as on OpenShift, adopting an object requires delete.
// +kubebuilder:rbac:groups="",resources=services;configmaps,verbs=get;list;watch;create;update;delete
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=get;list;watch;create;update;delete

// SetUp registers the reconciler with the manager.
func (r *Reconciler) SetUp(mgr ctrl.Manager, changes <-chan event.TypedGenericEvent[cluster.Change]) error {
	toReplicaSet := func(namespace, name string) []reconcile.Request {
		if name == "" {
			return nil
		}
		return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}}
	}
	byLabel := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, object client.Object) []reconcile.Request {
		return toReplicaSet(object.GetNamespace(), object.GetLabels()[specs.LabelReplicaSet])
	})
	var err error
	r.controller, err = ctrl.NewControllerManagedBy(mgr).
		Named("replicaset").
		For(&hwv1alpha1.ReplicaSet{}, builder.WithPredicates(predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool { return !recounted(e) }})).
		Watches(&hwv1alpha1.ReplicaSet{}, handler.Funcs{UpdateFunc: func(_ context.Context, e event.UpdateEvent, q queue) {
			switch set := client.ObjectKeyFromObject(e.ObjectNew); {
			case !recounted(e):
			case trendOf(e.ObjectOld.(*hwv1alpha1.ReplicaSet).Status.Partitions, e.ObjectNew.(*hwv1alpha1.ReplicaSet).Status.Partitions) == noTrend:
				r.enqueueRoutine(set, q)
			default:
				q.AddAfter(reconcile.Request{NamespacedName: set}, partitionDelay)
			}
		}}).
		Owns(&corev1.Pod{}).
		Watches(&corev1.Pod{}, byLabel). // The budget depends on other pods with the nodes' labels.
		Owns(&corev1.Service{}).
		Owns(&corev1.ConfigMap{}).
		Owns(&networkingv1.NetworkPolicy{}).
		Owns(&policyv1.PodDisruptionBudget{}).
		Watches(&corev1.PersistentVolumeClaim{}, byLabel).
		Watches(&corev1.Secret{}, byLabel).
		Watches(&hwv1alpha1.Partition{}, r.managed.watch(r.enqueueRoutine)).
		Watches(&hwv1alpha1.Partition{}, r.onNewTenantObject()).
		WatchesRawSource(source.TypedChannel(changes, handler.TypedFuncs[cluster.Change, reconcile.Request]{
			GenericFunc: func(_ context.Context, e event.TypedGenericEvent[cluster.Change], q queue) {
				q.AddAfter(reconcile.Request{NamespacedName: e.Object.ReplicaSet}, r.changeDelay(e.Object, time.Now()))
			},
		})).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers, ReconciliationTimeout: time.Minute}).
		Build(r)
	if err != nil {
		return fmt.Errorf("set up the ReplicaSet controller: %w", err)
	}
	return nil
}

// WatchUsers reacts to a deleted or edited admin User, and to a tenant's new one. Call it after SetUp, once the API server
// serves Users.
func (r *Reconciler) WatchUsers(informers cache.Cache) error {
	if err := r.controller.Watch(source.Kind[client.Object](informers, &hwv1alpha1.User{}, r.onNewTenantObject())); err != nil {
		return err
	}
	return r.controller.Watch(source.Kind(informers, &hwv1alpha1.User{}, handler.TypedFuncs[*hwv1alpha1.User, reconcile.Request]{
		UpdateFunc: func(_ context.Context, e event.TypedUpdateEvent[*hwv1alpha1.User], q queue) {
			if u := e.ObjectNew; u.Generation != e.ObjectOld.Generation && len(u.OwnerReferences) > 0 {
				q.Add(reconcile.Request{NamespacedName: u.ReplicaSetKey()})
			}
		},
		DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[*hwv1alpha1.User], q queue) {
			q.Add(reconcile.Request{NamespacedName: e.Object.ReplicaSetKey()})
		},
	}))
}

// enqueueRoutine is for a change that does not concern the health of the cluster.
func (r *Reconciler) enqueueRoutine(set types.NamespacedName, q queue) {
	q.AddAfter(reconcile.Request{NamespacedName: set}, r.bursts.delay(set, partitionDelay, time.Now()))
}

func (r *Reconciler) changeDelay(change cluster.Change, now time.Time) time.Duration {
	if change.Routine {
		return r.bursts.delay(change.ReplicaSet, batchingDelay(change), now)
	}
	return batchingDelay(change)
}

// batchingDelay returns how long a change can wait for more. Only a few partitions at a time are worth batching.
func batchingDelay(change cluster.Change) time.Duration {
	if change.Everything || len(change.Topics)+len(change.Single) == 0 || change.Partitions > report.MassChange {
		return 0
	}
	return partitionDelay
}

// recounted reports whether an update wrote new partition counts. Reconciling it immediately would write again for as
// long as the counts keep changing.
func recounted(e event.UpdateEvent) bool {
	before, after := e.ObjectOld.(*hwv1alpha1.ReplicaSet), e.ObjectNew.(*hwv1alpha1.ReplicaSet)
	return before.Generation == after.Generation && !equality.Semantic.DeepEqual(before.Status.Partitions, after.Status.Partitions)
}

// Reconcile runs the steps for one ReplicaSet and writes its events and status.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	var rs hwv1alpha1.ReplicaSet
	if err := r.Client.Get(ctx, request.NamespacedName, &rs); err != nil {
		if apierrors.IsNotFound(err) {
			r.Clusters.Close(request.NamespacedName)
			r.paces.forget(request.NamespacedName)
			r.bursts.forget(request.NamespacedName)
			r.managed.forget(request.NamespacedName)
			r.histories.forget(request.NamespacedName)
			r.rings.Forget(request.NamespacedName)
		}
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if r.Statuses.Behind(&rs) {
		return ctrl.Result{RequeueAfter: 100 * time.Millisecond}, nil
	}
	rs.Status.Conditions = report.OwnConditions(hwv1alpha1.KindReplicaSet, rs.Status.Conditions)
	again, err := r.reconcile(ctx, &rs)
	if apierrors.IsConflict(err) || errors.Is(err, kube.ErrStale) {
		// An object changed after it was read. The watch delivers the newer one.
		return ctrl.Result{RequeueAfter: 100 * time.Millisecond}, nil
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: again}, nil
}

// reconcile returns when to run again at the latest, or 0 to wait for a change.
func (r *Reconciler) reconcile(ctx context.Context, stored *hwv1alpha1.ReplicaSet) (again time.Duration, err error) {
	rs := omission.InForce(stored)
	deleted := !rs.DeletionTimestamp.IsZero()
	if problem := salvage.Problem(stored); problem != nil && !deleted {
		return 0, r.reportUnreadable(ctx, rs, problem)
	}
	now, past := time.Now(), r.histories.of(rs)
	api := &kube.API{Client: r.Client, Live: r.Live, Events: r.Events, Owner: rs, Notes: &findings.Log{}, Now: now, Backoff: past.backoff}
	results := status.Input{Snapshot: observed.Snapshot{RS: rs}}
	if deleted {
		r.Clusters.Close(rs.Key())
		r.Statuses.Forget(rs.UID)
		err = retention.Finalize(ctx, api)
	} else {
		results, err = r.runSteps(ctx, api, stored, past)
	}
	if err != nil {
		return 0, err
	}
	results.Notes = *api.Notes
	if r.OnProgress != nil {
		for _, p := range results.Notes.Progress {
			r.OnProgress(p.Reason, p.Message)
		}
	}
	past.backoff = kube.BackoffOf(results.Notes.Rejected)
	again = findings.Earliest(findings.Earliest(results.Notes.Again, results.Tiering.Recheck), results.Notes.RetryAfter(now))
	warnErr := r.writeWarnings(ctx, results, past)
	if deleted {
		return again, warnErr
	}
	// Precedence starts here, because pausing other work does not shorten a wait for the cluster.
	defer r.Precedence.Take(ctx, rs.Key())()
	results.Imbalance = past.balance.Imbalance(results.Snapshot)
	later, err := r.writeStatus(ctx, results)
	return findings.Earliest(again, later), errors.Join(err, warnErr)
}

// writeStatus writes the events and then the status, if it has changed. Events derive from the difference to the stored
// status, so one that was not written is derived again. later is nonzero if the write was postponed.
func (r *Reconciler) writeStatus(ctx context.Context, in status.Input) (later time.Duration, err error) {
	before := &in.RS.Status
	if before.AsOf != nil && in.State.Lags(before.AsOf.Offset, in.Now) {
		return time.Second, nil // Catching up may trigger no reconciliation.
	}
	next := status.Compute(in)
	same := equality.Semantic.DeepEqual(*before, next)
	if !same {
		later = r.paces.delay(in.RS.Key(), before, &next, r.Pace, time.Now())
	}
	if same || later > 0 {
		in.AckNodeEvents()
		return later, nil
	}
	if in.State.Image != nil {
		offset, epoch := in.State.Image.Position()
		next.AsOf = &hwv1alpha1.MetadataPosition{Epoch: int32(epoch), Offset: int64(offset)}
	}
	if err := r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, in.RS.Object(), status.Events(in, &next)...); err != nil {
		return 0, err
	}
	if err := r.Statuses.Apply(ctx, in.RS.Object(), &next); err != nil {
		return 0, err
	}
	in.AckNodeEvents()
	return 0, nil
}

// writeWarnings writes the warnings and the operations' events that the previous reconciliation did not have.
func (r *Reconciler) writeWarnings(ctx context.Context, in status.Input, h *history) error {
	warned := map[string]bool{}
	for _, event := range append(status.Warnings(in), in.Notes.Events...) {
		if !h.warned[event.Key] {
			if err := r.Events.Write(ctx, hwv1alpha1.KindReplicaSet, in.RS.Object(), event); err != nil {
				return err
			}
		}
		warned[event.Key] = true
	}
	h.warned = warned
	return nil
}
