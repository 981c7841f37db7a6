package replicaset

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/indexes"
)

// partitionSpecs is what a ReplicaSet needs from its Partition objects. Its maps are shared and must not be modified.
type partitionSpecs struct {
	// managed has the partitions with a Partition object.
	managed map[topicIndex]bool
	// pinned has the objects with an explicit assignment. Only their names and specs are current.
	pinned map[topicIndex]*hwv1alpha1.Partition
}

func readPartitionSpecs(ctx context.Context, reader client.Reader, set types.NamespacedName) (partitionSpecs, error) {
	s := partitionSpecs{managed: map[topicIndex]bool{}, pinned: map[topicIndex]*hwv1alpha1.Partition{}}
	return s, indexes.EachPartitionOf(ctx, reader, set, func(p *hwv1alpha1.Partition) {
		index := topicIndex{p.EffectiveTopic(), p.Spec.Index}
		s.managed[index] = true
		if other := s.pinned[index]; len(p.Spec.Assignment) > 0 && (other == nil || p.Name < other.Name) {
			s.pinned[index] = new(*p) // A pointer to p would keep its whole list in memory.
		}
	})
}

// partitionSpecCache keeps each ReplicaSet's partitionSpecs until a watch reports a change of one of them. An outage
// changes only statuses, so its reconciliations read no Partition. Without a watch, the cache keeps nothing.
type partitionSpecCache struct {
	mu  sync.Mutex
	all map[types.NamespacedName]*partitionSpecs // nil without a watch
}

// get must not be called concurrently for one ReplicaSet.
func (c *partitionSpecCache) get(ctx context.Context, reader client.Reader, set types.NamespacedName) (partitionSpecs, error) {
	// The entry is added before it is filled, so a change during the read discards it.
	entry := c.entry(set)
	if entry.managed == nil {
		specs, err := readPartitionSpecs(ctx, reader, set)
		if err != nil {
			return partitionSpecs{}, err
		}
		*entry = specs
	}
	return *entry, nil
}

func (c *partitionSpecCache) entry(set types.NamespacedName) *partitionSpecs {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		return &partitionSpecs{}
	}
	if c.all[set] == nil {
		c.all[set] = &partitionSpecs{}
	}
	return c.all[set]
}

func (c *partitionSpecCache) forget(set types.NamespacedName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.all, set)
}

// watch returns the handler of Partition events, which also enqueues the ReplicaSet. Call it before the first get.
func (c *partitionSpecCache) watch() handler.EventHandler {
	c.all = map[types.NamespacedName]*partitionSpecs{}
	changed := func(p client.Object, q queue) {
		set := types.NamespacedName{Namespace: p.GetNamespace(), Name: p.(*hwv1alpha1.Partition).Spec.ReplicaSetRef.Name}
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
