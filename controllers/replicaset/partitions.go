package replicaset

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/partition"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/ident"
)

// pinnedPartitions returns the Partitions with an explicit assignment. Of several for one partition, the one that precedes
// the others counts.
func pinnedPartitions(ctx context.Context, reader client.Reader, set types.NamespacedName) (map[observed.TopicIndex]*hwv1alpha1.Partition, error) {
	all, err := caches.PinnedPartitionsOf(ctx, reader, set)
	pinned := make(map[observed.TopicIndex]*hwv1alpha1.Partition, len(all))
	for i := range all {
		p := &all[i]
		index := observed.TopicIndex{Topic: p.EffectiveTopic(), Index: p.Spec.Index}
		if pinned[index] == nil || ownership.Precedes(p, pinned[index]) {
			pinned[index] = p
		}
	}
	return pinned, err
}

// managedCache keeps each ReplicaSet's set of partitions with a Topic or Partition, until a watch reports a change of a
// spec. An outage changes only statuses, so its reconciliations need not read every Partition. The set can be slightly
// older than the client's cache, so it decides nothing that cannot be undone. Without a watch, nothing is kept.
type managedCache struct {
	mu  sync.Mutex
	all map[types.NamespacedName]*managedEntry // nil without a watch
	// topicsServed is set once Topics are watched.
	topicsServed atomic.Bool
}

type managedEntry struct {
	partitions *observed.Managed
	// generation and tenants are those of the ReplicaSet, whose grants decide which tenants' Partitions count.
	generation int64
	tenants    []hwv1alpha1.TenantStatus
}

// get must not be called concurrently for one ReplicaSet. Do not modify the result.
func (c *managedCache) get(ctx context.Context, reader client.Reader, set types.NamespacedName) (*observed.Managed,
	error) {
	// The entry is added before it is filled, so a change during the read discards it.
	entry := c.entry(set)
	rs := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: set.Name}}
	if err := reader.Get(ctx, set, rs, client.UnsafeDisableDeepCopy); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", set, err)
	}
	if entry.partitions == nil || entry.generation != rs.Generation || !slices.Equal(entry.tenants, rs.Status.Tenants) {
		partitions, err := c.read(ctx, reader, omission.InForce(rs))
		if err != nil {
			return nil, err
		}
		entry.partitions, entry.generation, entry.tenants = partitions, rs.Generation, rs.Status.Tenants
	}
	return entry.partitions, nil
}

func (c *managedCache) read(ctx context.Context, reader client.Reader, rs *resolved.ReplicaSet) (*observed.Managed,
	error) {
	m := &observed.Managed{Partitions: map[observed.TopicIndex]bool{}, Topics: map[string]int32{}, Retained: map[ident.UUID]string{}}
	retain := func(topicID, kind string, object client.Object) {
		id, err := ident.ParseUUID(topicID)
		name := kind + " " + client.ObjectKeyFromObject(object).String()
		// The choice among several objects must be stable.
		if other, found := m.Retained[id]; err == nil && object.GetDeletionTimestamp().IsZero() && (!found || name < other) {
			m.Retained[id] = name
		}
	}
	err := tenants.EachGrantedPartition(ctx, reader, rs, func(p *hwv1alpha1.Partition) {
		if !p.IsView() {
			m.Partitions[observed.TopicIndex{Topic: p.EffectiveTopic(), Index: p.Spec.Index}] = true
		}
		if partition.Retains(p) {
			retain(p.Status.TopicID, hwv1alpha1.KindPartition, p)
		}
	})
	if err != nil || !c.topicsServed.Load() {
		return m, err
	}
	topics, err := caches.AllCachedTopicsOf(ctx, caches.In(reader, metav1.NamespaceAll),
		rs.Key())
	for _, t := range topics {
		if n := managedBy(t); n > 0 && tenancy.Includes(rs, t) {
			m.Topics[t.EffectiveTopic()] = n
			retain(retainedBy(t), hwv1alpha1.KindTopic, t)
		}
	}
	return m, err
}

// managedBy returns how many partitions a Topic manages.
func managedBy(t *hwv1alpha1.Topic) int32 {
	if t.Status.TopicID == "" {
		return 0
	}
	return t.Spec.Partitions
}

// retainedBy returns the id of the topic that a Topic retains, or "".
func retainedBy(t *hwv1alpha1.Topic) string {
	if policy := t.Spec.DeletionPolicy; policy != nil && *policy == hwv1alpha1.DeletionDelete || !t.DeletionTimestamp.IsZero() {
		return ""
	}
	return t.Status.TopicID
}

// WatchTopics makes the reconciler count the partitions of Topics as managed. Call it after SetUp and
// caches.AddTopicIndexes.
func (r *Reconciler) WatchTopics(informers cache.Cache) error {
	changed := func(t *hwv1alpha1.Topic, q queue) {
		if managedBy(t) > 0 {
			r.managed.forget(t.ReplicaSetKey())
			r.enqueueRoutine(t.ReplicaSetKey(), q)
		}
	}
	r.managed.topicsServed.Store(true)
	err := r.controller.Watch(source.Kind(informers, &hwv1alpha1.Topic{},
		handler.TypedFuncs[*hwv1alpha1.Topic, reconcile.Request]{
			CreateFunc: func(_ context.Context, e event.TypedCreateEvent[*hwv1alpha1.Topic],
				q queue) {
				changed(e.Object, q)
			},
			DeleteFunc: func(_ context.Context, e event.TypedDeleteEvent[*hwv1alpha1.Topic],
				q queue) {
				changed(e.Object, q)
			},
			UpdateFunc: func(_ context.Context, e event.TypedUpdateEvent[*hwv1alpha1.Topic], q queue) {
				if managedBy(e.ObjectOld) != managedBy(e.ObjectNew) || retainedBy(e.ObjectOld) != retainedBy(e.ObjectNew) ||
					e.ObjectOld.UID != e.ObjectNew.UID {
					changed(e.ObjectOld, q)
					changed(e.ObjectNew, q)
				}
			},
		}))
	if err == nil {
		err = r.controller.Watch(source.Kind[client.Object](informers, &hwv1alpha1.Topic{}, r.onNewTenantObject()))
	}
	if err != nil {
		return fmt.Errorf("watch Topics for the ReplicaSet controller: %w", err)
	}
	return nil
}

func (c *managedCache) entry(set types.NamespacedName) *managedEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		return &managedEntry{}
	}
	if c.all[set] == nil {
		c.all[set] = &managedEntry{}
	}
	return c.all[set]
}

func (c *managedCache) forget(set types.NamespacedName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.all, set)
}

// watch returns the handler of Partition events, which also enqueues the ReplicaSet. Call it before the first get.
func (c *managedCache) watch(enqueue func(types.NamespacedName, queue)) handler.EventHandler {
	c.all = map[types.NamespacedName]*managedEntry{}
	changed := func(p client.Object, q queue) {
		set := p.(*hwv1alpha1.Partition).ReplicaSetKey()
		c.forget(set)
		enqueue(set, q)
	}
	return handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, q queue) { changed(e.Object, q) },
		DeleteFunc: func(_ context.Context, e event.DeleteEvent, q queue) { changed(e.Object, q) },
		UpdateFunc: func(_ context.Context, e event.UpdateEvent, q queue) {
			// After a relist, a recreated object arrives as an update, and may name another ReplicaSet.
			if e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() || e.ObjectOld.GetUID() != e.ObjectNew.GetUID() ||
				retentionChanged(e.ObjectOld.(*hwv1alpha1.Partition), e.ObjectNew.(*hwv1alpha1.Partition)) {
				changed(e.ObjectOld, q)
				changed(e.ObjectNew, q)
			}
		},
	}
}

// retentionChanged reports whether an update changes the topic that a Partition retains.
func retentionChanged(before, after *hwv1alpha1.Partition) bool {
	return partition.Retains(before) != partition.Retains(after) || partition.Retains(after) && before.Status.TopicID != after.Status.TopicID
}
