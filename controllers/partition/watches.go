package partition

import (
	"context"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/apiview"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/tenancy"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// ofPartition enqueues a changed Partition, and the others of its topic if they are judged by what changed. The ISR is
// not among that, or a topic with 1,000 partitions would be judged a million times.
func (r *Reconciler) ofPartition() handler.EventHandler {
	return handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q queue) {
			p := e.Object.(*hwv1alpha1.Partition)
			if needsFinalizer(p) {
				r.arrivals.note(p, func() { r.enqueueWaiting(context.WithoutCancel(ctx), p, q) })
			}
			q.Add(requestFor(p))
			if !e.IsInInitialList {
				r.enqueueSiblings(ctx, p, q)
			}
		},
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q queue) {
			// Most of a Topic's Partitions have no finalizer, so no reconciliation sees their deletion.
			p := e.Object.(*hwv1alpha1.Partition)
			r.shrinks.drop(p.UID)
			r.Statuses.Forget(p.UID)
			r.survivors.CompareAndDelete(topicKeyOf(p), p.Spec.Index)
			r.unseen.count(tenants.QueueKey(r.Client, p), r.cacheIsCurrent) // It may have been the ReplicaSet's last Partition.
			r.enqueueSiblings(ctx, p, q)
			if !tenancy.IsTenant(p) { // It may have outranked a tenant's Partitions for longer than its Topic did.
				r.enqueueTenants(ctx, p, q)
			}
		},
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q queue) {
			before, after := e.ObjectOld.(*hwv1alpha1.Partition), e.ObjectNew.(*hwv1alpha1.Partition)
			q.Add(requestFor(after))
			if judgedBy(before) != judgedBy(after) {
				r.enqueueSiblings(ctx, after, q)
			}
		},
	}
}

func requestFor(p *hwv1alpha1.Partition) reconcile.Request {
	return reconcile.Request{NamespacedName: client.ObjectKeyFromObject(p)}
}

// judged is what of a Partition its siblings are judged by.
type judged struct {
	generation int64
	deleted    bool
	standalone bool
	origin     hwv1alpha1.Origin
	topicID    string
	confirmed  string
	policy     hwv1alpha1.DeletionPolicy
	gap        string
}

func judgedBy(p *hwv1alpha1.Partition) judged {
	return judged{
		p.Generation, !p.DeletionTimestamp.IsZero(), standalone(p), p.Status.Origin, p.Status.TopicID,
		p.Annotations[hwv1alpha1.ConfirmDeleteAnnotation], p.Status.DeletionPolicy, reportedGap(p),
	}
}

// enqueueWaiting enqueues the Partitions of p's topic that have waited for its arrivals: the new ones, and those without a partition.
func (r *Reconciler) enqueueWaiting(ctx context.Context, p *hwv1alpha1.Partition, q queue) {
	members, _ := r.partitionsOfTopic(ctx, p) // The cache fails only at shutdown.
	b := r.newBatch(p.ReplicaSetKey())
	for i := range members {
		if m := &members[i]; m.Status.TopicID == "" || needsFinalizer(m) {
			b.add(m)
		}
	}
	b.enqueue(q)
}

// enqueueTenants enqueues the Partitions of p's Kafka topic in the namespaces whose grants cover it.
func (r *Reconciler) enqueueTenants(ctx context.Context, p *hwv1alpha1.Partition, q queue) {
	set, _ := tenants.ReplicaSet(ctx, r.Client, p) // The cache fails only at shutdown.
	for _, namespace := range tenancy.NamespacesOf(set, p.EffectiveTopic()) {
		members, _ := caches.PartitionsOfTopic(ctx, caches.In(r.Client, namespace), p.ReplicaSetKey(), p.EffectiveTopic())
		for i := range members {
			q.Add(requestFor(&members[i]))
		}
	}
}

// ofReplicaSet brings the Partitions of a ReplicaSet that comes, goes or changes its spec.
func (r *Reconciler) ofReplicaSet() handler.EventHandler {
	all := func(ctx context.Context, object client.Object, q queue) {
		r.enqueueChange(ctx, cluster.Change{ReplicaSet: client.ObjectKeyFromObject(object), Everything: true}, q)
	}
	return handler.Funcs{
		CreateFunc: func(ctx context.Context, e event.CreateEvent, q queue) { all(ctx, e.Object, q) },
		DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q queue) { all(ctx, e.Object, q) },
		UpdateFunc: func(ctx context.Context, e event.UpdateEvent, q queue) {
			if e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() || runningFlushChanged(e.ObjectOld, e.ObjectNew) ||
				apiview.Hibernated(omission.InForce(e.ObjectOld.(*hwv1alpha1.ReplicaSet))) != apiview.Hibernated(omission.InForce(e.ObjectNew.(*hwv1alpha1.ReplicaSet))) ||
				!equality.Semantic.DeepEqual(e.ObjectOld.(*hwv1alpha1.ReplicaSet).Status.Tenants, e.ObjectNew.(*hwv1alpha1.ReplicaSet).Status.Tenants) ||
				!equality.Semantic.DeepEqual(e.ObjectOld.GetDeletionTimestamp(), e.ObjectNew.GetDeletionTimestamp()) {
				all(ctx, e.ObjectNew, q)
			}
		},
	}
}

// ofChange enqueues the Partitions that a change of the metadata affects.
func (r *Reconciler) ofChange(changes <-chan event.TypedGenericEvent[cluster.Change]) source.Source {
	return source.TypedChannel(changes, handler.TypedFuncs[cluster.Change, reconcile.Request]{
		GenericFunc: func(ctx context.Context, e event.TypedGenericEvent[cluster.Change], q queue) {
			r.enqueueChange(ctx, e.Object, q)
		},
	})
}

// enqueueChange starts with the topics that the change names. It does not wait, because all ReplicaSets share a handler.
func (r *Reconciler) enqueueChange(ctx context.Context, change cluster.Change, q queue) {
	ctx = context.WithoutCancel(ctx) // It ends when the handler returns.
	r.dispatcher.dispatch(change, func(change cluster.Change) {
		r.Precedence.Yield(change.ReplicaSet)
		if change.Partitions > massChange { // Workers would continue with an older backlog until the ranks are updated.
			defer r.ranking.Take(ctx, change.ReplicaSet)()
		}
		r.enqueueTopics(ctx, change.ReplicaSet, metav1.NamespaceAll, q, change.Topics...)
		if change.Everything {
			r.enqueueAll(ctx, change.ReplicaSet, q, change.Topics...)
		}
		r.enqueuePartitions(ctx, change.ReplicaSet, q, change.Single)
	})
}

func (r *Reconciler) enqueueAll(ctx context.Context, set types.NamespacedName, q queue, exceptTopics ...string) {
	b, except := r.newBatch(set), sets.New(exceptTopics...)
	err := caches.EachPartitionOf(ctx, caches.In(r.Client, metav1.NamespaceAll), set, func(p *hwv1alpha1.Partition) {
		if !except.Has(p.EffectiveTopic()) {
			b.add(p)
		}
	})
	if err != nil {
		log.FromContext(ctx).Error(err, "failed to enqueue Partitions")
	}
	b.enqueue(q)
}

func (r *Reconciler) enqueuePartitions(ctx context.Context, set types.NamespacedName, q queue, partitions []cluster.PartitionRef) {
	b := r.newBatch(set)
	for _, partition := range partitions {
		members, err := caches.PartitionsAt(ctx, caches.In(r.Client, metav1.NamespaceAll), set, partition.Topic, partition.Index)
		if err != nil {
			log.FromContext(ctx).Error(err, "failed to enqueue Partitions", "partition", partition.String())
		}
		for i := range members {
			b.add(&members[i])
		}
	}
	b.enqueue(q)
}

func (r *Reconciler) enqueueTopics(ctx context.Context, set types.NamespacedName, namespace string, q queue, topics ...string) {
	b := r.newBatch(set)
	for _, topic := range topics {
		members, err := caches.PartitionsOfTopic(ctx, caches.In(r.Client, namespace), set, topic)
		if err != nil {
			log.FromContext(ctx).Error(err, "failed to enqueue Partitions", "topic", topic)
		}
		for i := range members {
			b.add(&members[i])
		}
	}
	b.enqueue(q)
}
