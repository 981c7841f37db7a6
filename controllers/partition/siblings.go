package partition

import (
	"context"
	"math"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/tenancy"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// siblings returns the cached Partitions that p's reconciliation depends on, including p. They are in p's namespace. image
// may be nil.
//
// Only 2 standalone Partitions of a topic read all others: index 0, which answers for the whole topic, and the first
// that is missing, which creates the rest. Any other reads at most 4 indexes, so the work for a topic is linear in its size.
// enqueueSiblings is the inverse of this function.
func (r *Reconciler) siblings(ctx context.Context, p *hwv1alpha1.Partition, image *metadata.Image) (all []hwv1alpha1.Partition, err error) {
	own, missing := p.Spec.Index, int32(math.MaxInt32)
	if image != nil {
		missing = newFamily(p.EffectiveTopic(), nil, image).count()
	}
	switch {
	case p.IsView():
		all, err = r.partitionsAt(ctx, p, own)
	case standalone(p) && (own == 0 || own == missing):
		all, err = r.partitionsOfTopic(ctx, p)
	case standalone(p) && own > missing:
		all, err = r.partitionsAt(ctx, p, 0, missing, own-1, own)
	default:
		all, err = r.partitionsAt(ctx, p, 0, own)
	}
	// The cache may have changed since p was read. A newer spec must not be applied on the strength of p's validation.
	if i := slices.IndexFunc(all, func(s hwv1alpha1.Partition) bool { return s.UID == p.UID }); i >= 0 {
		all[i] = *p
	}
	// Only a view depends on a view.
	return slices.DeleteFunc(all, func(other hwv1alpha1.Partition) bool { return other.IsView() && !p.IsView() }), err
}

func (r *Reconciler) partitionsOfTopic(ctx context.Context, p *hwv1alpha1.Partition) ([]hwv1alpha1.Partition, error) {
	return caches.PartitionsOfTopic(ctx, caches.In(r.Client, p.Namespace), p.ReplicaSetKey(), p.EffectiveTopic())
}

// partitionsAt returns the cached Partitions of p's topic that have one of the indexes.
func (r *Reconciler) partitionsAt(ctx context.Context, p *hwv1alpha1.Partition, indexes ...int32) (all []hwv1alpha1.Partition, _ error) {
	slices.Sort(indexes)
	for _, index := range slices.Compact(indexes) {
		found, err := caches.PartitionsAt(ctx, caches.In(r.Client, p.Namespace), p.ReplicaSetKey(), p.EffectiveTopic(), index)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// listDelay is the time between the reconciliations of a Partition that reads n siblings while they change. It grows with
// n, as the duration of their changes does, so the number of those reconciliations does not.
func listDelay(n int) time.Duration { return max(forSiblings, time.Duration(n)*time.Millisecond) }

// enqueueSiblings enqueues the Partitions that depend on p.
func (r *Reconciler) enqueueSiblings(ctx context.Context, p *hwv1alpha1.Partition, q queue) {
	own := p.Spec.Index
	// The Partitions of a Topic or Mirror do not depend on each other, and nothing depends on a tenant's standalone one.
	shared := standalone(p) && !tenancy.IsTenant(p)
	if shared && own == 0 {
		r.enqueueTopics(ctx, p.ReplicaSetKey(), metav1.NamespaceAll, q, p.EffectiveTopic())
		return
	}
	indexes, size := []int32{own}, int32(0)
	if shared {
		size = newFamily(p.EffectiveTopic(), nil, r.image(p.ReplicaSetKey())).count()
		indexes = append(indexes, 0, own+1)
	}
	others, _ := r.partitionsAt(ctx, p, indexes...) // The cache fails only at shutdown.
	for i := range others {
		switch other := &others[i]; {
		case shared && other.Spec.Index == 0:
			q.AddAfter(requestFor(other), listDelay(int(max(size, own))))
		case shared || other.IsView():
			q.Add(requestFor(other))
		}
	}
}
