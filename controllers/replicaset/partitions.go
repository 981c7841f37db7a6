package replicaset

import (
	"context"
	"fmt"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/indexes"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// pinnedPartitions returns the Partitions with an explicit assignment. Of several for one partition, the first by name counts.
func pinnedPartitions(ctx context.Context, reader client.Reader, set types.NamespacedName) (map[observed.TopicIndex]*hwv1alpha1.Partition, error) {
	all, err := indexes.PinnedPartitionsOf(ctx, reader, set)
	pinned := make(map[observed.TopicIndex]*hwv1alpha1.Partition, len(all))
	for i := range all {
		p := &all[i]
		if index := (observed.TopicIndex{Topic: p.EffectiveTopic(), Index: p.Spec.Index}); pinned[index] == nil || p.Name < pinned[index].Name {
			pinned[index] = p
		}
	}
	return pinned, err
}

// managedCache keeps each ReplicaSet's set of partitions with a Partition object, until a watch reports a change of a spec.
// An outage changes only statuses, so its reconciliations need not read every Partition. The set can be slightly older than
// the client's cache, so it is only for counting. Without a watch, nothing is kept.
type managedCache struct {
	mu  sync.Mutex
	all map[types.NamespacedName]*managedEntry // nil without a watch
}

type managedEntry struct {
	partitions map[observed.TopicIndex]bool
	// generation is that of the ReplicaSet, whose grants decide which tenants' Partitions count.
	generation int64
}

// get must not be called concurrently for one ReplicaSet. Do not modify the result.
func (c *managedCache) get(ctx context.Context, reader client.Reader, set types.NamespacedName) (map[observed.TopicIndex]bool, error) {
	// The entry is added before it is filled, so a change during the read discards it.
	entry := c.entry(set)
	rs := &hwv1alpha1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: set.Namespace, Name: set.Name}}
	if err := reader.Get(ctx, set, rs, client.UnsafeDisableDeepCopy); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ReplicaSet %s: %w", set, err)
	}
	if entry.partitions == nil || entry.generation != rs.Generation {
		partitions := map[observed.TopicIndex]bool{}
		err := tenants.EachGrantedPartition(ctx, reader, rs, func(p *hwv1alpha1.Partition) {
			partitions[observed.TopicIndex{Topic: p.EffectiveTopic(), Index: p.Spec.Index}] = true
		})
		if err != nil {
			return nil, err
		}
		entry.partitions, entry.generation = partitions, rs.Generation
	}
	return entry.partitions, nil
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
func (c *managedCache) watch() handler.EventHandler {
	c.all = map[types.NamespacedName]*managedEntry{}
	changed := func(p client.Object, q queue) {
		set := p.(*hwv1alpha1.Partition).ReplicaSetKey()
		c.forget(set)
		q.AddAfter(reconcile.Request{NamespacedName: set}, partitionDelay)
	}
	return handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, q queue) { changed(e.Object, q) },
		DeleteFunc: func(_ context.Context, e event.DeleteEvent, q queue) { changed(e.Object, q) },
		UpdateFunc: func(_ context.Context, e event.UpdateEvent, q queue) {
			// After a relist, a recreated object arrives as an update, and may name another ReplicaSet.
			if e.ObjectOld.GetGeneration() != e.ObjectNew.GetGeneration() || e.ObjectOld.GetUID() != e.ObjectNew.GetUID() {
				changed(e.ObjectOld, q)
				changed(e.ObjectNew, q)
			}
		},
	}
}
