package partition

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
)

// +kubebuilder:rbac:groups=replication.highwater.dev,resources=topics,verbs=get;list;watch

// WatchTopics makes the reconciler take Topics into account. Call it after SetUp, once the Topic CRD is installed.
func (r *Reconciler) WatchTopics(informers cache.Cache) error {
	members := func(ctx context.Context, t *hwv1alpha1.Topic, q queue) {
		r.enqueueTopics(ctx, t.ReplicaSetKey(), tenants.Reach(t), q, t.EffectiveTopic())
	}
	r.TopicsServed.Store(true)
	err := r.controller.Watch(source.Kind(informers, &hwv1alpha1.Topic{}, handler.TypedFuncs[*hwv1alpha1.Topic, reconcile.Request]{
		CreateFunc: func(ctx context.Context, e event.TypedCreateEvent[*hwv1alpha1.Topic], q queue) {
			members(ctx, e.Object, q)
		},
		DeleteFunc: func(ctx context.Context, e event.TypedDeleteEvent[*hwv1alpha1.Topic], q queue) {
			members(ctx, e.Object, q)
		},
		UpdateFunc: func(ctx context.Context, e event.TypedUpdateEvent[*hwv1alpha1.Topic], q queue) {
			if before, after := e.ObjectOld, e.ObjectNew; before.UID != after.UID ||
				before.Generation != after.Generation || !slices.Equal(before.Finalizers, after.Finalizers) ||
				before.Status.Origin != after.Status.Origin || before.Status.TopicID != after.Status.TopicID ||
				before.Status.ReplicationFactor != after.Status.ReplicationFactor ||
				!slices.Equal(before.Status.ManagedConfigKeys, after.Status.ManagedConfigKeys) {
				members(ctx, before, q)
				members(ctx, after, q)
			}
		},
	}))
	if err != nil {
		return fmt.Errorf("watch Topics for the Partition controller: %w", err)
	}
	return nil
}

type topicLister func(context.Context, client.Reader, types.NamespacedName, string) ([]*hwv1alpha1.Topic, error)

// topicsNaming returns the Topics in p's namespace that name its Kafka topic.
func (r *Reconciler) topicsNaming(ctx context.Context, list topicLister, reader client.Reader, p *hwv1alpha1.Partition) ([]*hwv1alpha1.Topic, error) {
	if !r.TopicsServed.Load() && p.OwningTopic() == nil {
		return nil, nil
	}
	topics, err := list(ctx, caches.In(reader, p.Namespace), p.ReplicaSetKey(), p.EffectiveTopic())
	if apierrors.IsNotFound(err) || meta.IsNoMatchError(err) {
		return nil, nil // The CRD has been removed, which must not block a Partition's finalizer.
	}
	return topics, err
}

// claimingTopic returns the Topic that has claimed p's Kafka topic by recording an origin, or nil. A second claim
// exists only briefly, and never has a topic ID.
func (r *Reconciler) claimingTopic(ctx context.Context, p *hwv1alpha1.Partition) (owner *hwv1alpha1.Topic, err error) {
	topics, err := r.topicsNaming(ctx, caches.CachedTopicsOf, r.Client, p)
	for _, t := range topics {
		if t.Status.Origin != "" && (owner == nil || t.Status.TopicID != "") {
			owner = t
		}
	}
	return owner, err
}

// withOwner returns the family of a Kafka topic that owner has claimed. owner may be nil.
func (f family) withOwner(owner *hwv1alpha1.Topic) family {
	if f.owner = owner; owner != nil {
		f.resolveClaims()
	}
	return f
}

// owns reports whether p belongs to the Topic that has claimed the Kafka topic.
func (f family) owns(p *hwv1alpha1.Partition) bool {
	ref := p.OwningTopic()
	return ref != nil && f.owner != nil && ref.UID == f.owner.UID && !p.IsView()
}

// includes reports whether p describes a partition of the Topic that has claimed the Kafka topic.
func (f family) includes(p *hwv1alpha1.Partition) bool { return f.owns(p) || f.views(p) }

// displaced reports whether a Topic's claim excludes p. The orphans of a terminating Topic keep their partitions.
func (f family) displaced(p *hwv1alpha1.Partition) bool {
	if p.IsView() {
		return !f.views(p)
	}
	return f.owner != nil && !f.owns(p) && (f.owner.DeletionTimestamp.IsZero() || p.Status.TopicID == "")
}

// judgePin rejects an assignment that contradicts the replication factor of p's Topic.
func (f family) judgePin(p *hwv1alpha1.Partition) verdict {
	if n := len(p.Spec.Assignment); n > 0 && f.includes(p) && n != int(f.owner.EffectiveReplicationFactor()) {
		return deny(hwv1alpha1.ReasonConflictingConfig, "spec.assignment has %d brokers, but the replicationFactor of Topic %s is %d: change or remove the assignment",
			n, f.owner.Name, f.owner.EffectiveReplicationFactor())
	}
	return verdict{}
}
