package topic

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

// childDelay batches the changes of a Topic's partitions, such as those of a broker restart, into few writes.
const childDelay = 500 * time.Millisecond

// workersPerReplicaSet is how many Topics of one ReplicaSet are reconciled concurrently.
const workersPerReplicaSet = 4

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// SetUp registers the reconciler with the manager, which may be running already.
func (r *Reconciler) SetUp(mgr ctrl.Manager, changes <-chan event.TypedGenericEvent[cluster.Change]) error {
	requests := r.newQueue()
	r.summaries = report.Summaries{Kind: hwv1alpha1.KindTopic, Reasons: summarized, Backlog: requests.Backlog}
	writeSummaries := func(ctx context.Context) error { return r.summaries.Run(ctx, r.Client, r.Events) }
	if err := mgr.Add(manager.RunnableFunc(writeSummaries)); err != nil {
		return fmt.Errorf("add the writer of event summaries: %w", err)
	}
	err := ctrl.NewControllerManagedBy(mgr).
		Named("topic").
		Watches(&hwv1alpha1.Topic{}, handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, object client.Object) []reconcile.Request {
			t := object.(*hwv1alpha1.Topic)
			return r.requestsFor(ctx, t) // t and its rivals
		}), builder.WithPredicates(predicate.NewPredicateFuncs(r.noteOrphaning), predicate.Funcs{UpdateFunc: topicChanged, DeleteFunc: r.forget})).
		Watches(&hwv1alpha1.Partition{}, handler.Funcs{
			CreateFunc: func(ctx context.Context, e event.CreateEvent, q queue) { r.partitionChanged(ctx, e.Object, q) },
			UpdateFunc: r.partitionUpdated,
			DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q queue) { r.partitionChanged(ctx, e.Object, q) },
		}).
		Watches(&hwv1alpha1.ReplicaSet{}, handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, set client.Object) []reconcile.Request {
			return r.requests(ctx, cluster.Change{ReplicaSet: client.ObjectKeyFromObject(set), Everything: true})
		}), builder.WithPredicates(predicate.Funcs{UpdateFunc: replicaSetChanged})).
		WatchesRawSource(source.TypedChannel(changes,
			handler.TypedFuncs[cluster.Change, reconcile.Request]{GenericFunc: r.clusterChanged})).
		WithOptions(requests.Options()).
		Complete(r)
	if err != nil {
		return fmt.Errorf("set up the Topic controller: %w", err)
	}
	return nil
}

func (r *Reconciler) newQueue() *fairqueue.Queue[reconcile.Request] {
	return fairqueue.New(workersPerReplicaSet, r.classify, r.Precedence.Yield)
}

// classify returns the ReplicaSet and the rank of a request, for the work queue.
func (r *Reconciler) classify(request reconcile.Request) (types.NamespacedName, fairqueue.Rank) {
	var t hwv1alpha1.Topic
	if err := r.Client.Get(context.Background(), request.NamespacedName, &t, client.UnsafeDisableDeepCopy); err != nil {
		return types.NamespacedName{}, fairqueue.Recheck
	}
	rank := fairqueue.Changed
	if t.Status.TopicID != "" {
		set, _ := tenants.ReplicaSet(context.Background(), r.Client, &t)
		if connection, found := r.Clusters.Get(t.ReplicaSetKey()); found && set != nil {
			rank = queueRank(&t, connection.State().Image, specs.MinInSyncReplicas(set))
		}
	}
	return tenants.QueueKey(r.Client, &t), rank
}

// clusterChanged enqueues the Topics that a change of a cluster affects.
func (r *Reconciler) clusterChanged(ctx context.Context, e event.TypedGenericEvent[cluster.Change], q queue) {
	change := e.Object
	topics := sets.New(change.Topics...)
	for _, ref := range change.Single {
		topics.Insert(ref.Topic)
	}
	change.Topics = sets.List(topics)
	for _, request := range r.requests(ctx, change) {
		q.AddAfter(request, childDelay)
	}
}

// topicChanged ignores updates of the summary. A rejection whose text varies would otherwise trigger its own retry.
func topicChanged(e event.UpdateEvent) bool {
	before, after := e.ObjectOld.(*hwv1alpha1.Topic), e.ObjectNew.(*hwv1alpha1.Topic)
	return before.UID != after.UID || before.Generation != after.Generation || !slices.Equal(before.Finalizers, after.Finalizers) ||
		before.Status.Origin != after.Status.Origin || before.Status.TopicID != after.Status.TopicID ||
		before.Status.Partitions != after.Status.Partitions || before.Status.WitnessUID != after.Status.WitnessUID ||
		before.Status.DeletionPolicy != after.Status.DeletionPolicy || before.Status.PartitionObjects != after.Status.PartitionObjects ||
		before.Annotations[hwv1alpha1.ConfirmDeleteAnnotation] != after.Annotations[hwv1alpha1.ConfirmDeleteAnnotation] ||
		!slices.Equal(before.Status.ManagedConfigKeys, after.Status.ManagedConfigKeys)
}

func replicaSetChanged(e event.UpdateEvent) bool {
	before, after := omission.InForce(e.ObjectOld.(*hwv1alpha1.ReplicaSet)), omission.InForce(e.ObjectNew.(*hwv1alpha1.ReplicaSet))
	return before.UID != after.UID || !before.DeletionTimestamp.Equal(after.DeletionTimestamp) || report.Settled(before) != report.Settled(after) ||
		before.Generation != after.Generation || apiview.Hibernated(before) != apiview.Hibernated(after) ||
		!slices.Equal(before.Status.Tenants, after.Status.Tenants)
}

// noteOrphaning remembers an orphan finalizer, which can be gone before the Topic is reconciled. It lets the event pass.
func (r *Reconciler) noteOrphaning(object client.Object) bool {
	if t := object.(*hwv1alpha1.Topic); !t.DeletionTimestamp.IsZero() && orphaning(t) {
		r.orphaned.Store(t.UID, struct{}{})
	}
	return true
}

// forget drops what the reconciler remembers about a deleted Topic, and lets the event pass.
func (r *Reconciler) forget(e event.DeleteEvent) bool {
	r.Statuses.Forget(e.Object.GetUID())
	r.deletionStarts.Delete(e.Object.GetUID())
	r.orphaned.Delete(e.Object.GetUID())
	r.lossyElections.Delete(e.Object.GetUID())
	r.forgetGroups(e.Object)
	return true
}

// partitionUpdated does not batch the first status of a Topic's last Partition, which makes the Topic ready.
func (r *Reconciler) partitionUpdated(ctx context.Context, e event.UpdateEvent, q queue) {
	before, after := e.ObjectOld.(*hwv1alpha1.Partition), e.ObjectNew.(*hwv1alpha1.Partition)
	if owner := after.OwningTopic(); owner != nil && before.Status.TopicID == "" && after.Status.TopicID != "" {
		if key := (types.NamespacedName{Namespace: after.Namespace, Name: owner.Name}); r.allPartitionsReport(ctx, key) {
			q.Add(reconcile.Request{NamespacedName: key})
		}
	}
	r.partitionChanged(ctx, after, q)
}

// allPartitionsReport starts at the last index, which is created last, so it usually reads only that.
func (r *Reconciler) allPartitionsReport(ctx context.Context, key types.NamespacedName) bool {
	var t hwv1alpha1.Topic
	if r.Client.Get(ctx, key, &t, client.UnsafeDisableDeepCopy) != nil {
		return false
	}
	for index := t.Spec.Partitions - 1; index >= 0; index-- {
		found, _ := caches.PartitionsAt(ctx, caches.In(r.Client, t.Namespace), t.ReplicaSetKey(), t.EffectiveTopic(), index) // An error counts as none.
		if !slices.ContainsFunc(found, func(p hwv1alpha1.Partition) bool { return p.Status.TopicID != "" }) {
			return false
		}
	}
	return true
}

// partitionChanged enqueues the Topics that own a Partition or conflict with it.
func (r *Reconciler) partitionChanged(ctx context.Context, object client.Object, q queue) {
	p := object.(*hwv1alpha1.Partition)
	if owner := p.OwningTopic(); owner != nil { // It may reference another ReplicaSet than p does.
		q.AddAfter(reconcile.Request{NamespacedName: types.NamespacedName{Namespace: p.Namespace, Name: owner.Name}}, childDelay)
	}
	for _, request := range r.requestsFor(ctx, p) {
		q.AddAfter(request, childDelay)
	}
}

// requestsFor returns the Topics that a change of a Topic or Partition affects.
func (r *Reconciler) requestsFor(ctx context.Context, object tenancy.TopicObject) []reconcile.Request {
	return r.requestsIn(ctx, tenants.Reach(object), cluster.Change{ReplicaSet: object.ReplicaSetKey(), Topics: []string{object.EffectiveTopic()}})
}

// requests returns the Topics that a change of a cluster affects.
func (r *Reconciler) requests(ctx context.Context, change cluster.Change) []reconcile.Request {
	return r.requestsIn(ctx, metav1.NamespaceAll, change)
}

func (r *Reconciler) requestsIn(ctx context.Context, namespace string, change cluster.Change) (requests []reconcile.Request) {
	add := func(topics []*hwv1alpha1.Topic, err error) {
		if err != nil {
			log.FromContext(ctx).Error(err, "failed to enqueue Topics")
		}
		for _, t := range topics {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(t)})
		}
	}
	cache := caches.In(r.Client, namespace)
	if change.Everything {
		add(caches.AllCachedTopicsOf(ctx, cache, change.ReplicaSet))
		return requests
	}
	for _, topic := range change.Topics {
		add(caches.CachedTopicsOf(ctx, cache, change.ReplicaSet, topic))
	}
	return requests
}
