package partition

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/internal/ownership"
	"github.com/highwater-io/highwater/controllers/internal/tenants"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// workersPerReplicaSet is how many Partitions of one ReplicaSet are reconciled concurrently.
const workersPerReplicaSet = 8

func (r *Reconciler) newQueue() *fairqueue.Queue[reconcile.Request] {
	return fairqueue.New(workersPerReplicaSet, r.classify, r.awaitWatch, r.Precedence.Yield, r.ranking.Yield)
}

// classify returns the ReplicaSet and the rank of a request, for the work queue.
func (r *Reconciler) classify(request reconcile.Request) (types.NamespacedName, fairqueue.Rank) {
	var p hwv1alpha1.Partition
	if err := r.Client.Get(context.Background(), request.NamespacedName, &p, client.UnsafeDisableDeepCopy); err != nil {
		return types.NamespacedName{}, fairqueue.Recheck
	}
	if r.Statuses.Outdated(&p) { // It cannot be reconciled until the watch delivers its status, which ranks it again.
		return tenants.QueueKey(r.Client, &p), fairqueue.Recheck
	}
	return tenants.QueueKey(r.Client, &p), queueRank(&p, r.image(p.ReplicaSetKey()))
}

// image returns the committed metadata of a ReplicaSet, or nil if it is unknown.
func (r *Reconciler) image(set types.NamespacedName) *metadata.Image {
	if connection, found := r.Clusters.Get(set); found {
		return connection.State().Image
	}
	return nil
}

// queueRank estimates how urgently p needs a reconciliation. It affects only the order. image may be nil.
func queueRank(p *hwv1alpha1.Partition, image *metadata.Image) fairqueue.Rank {
	rank := fairqueue.Recheck
	if p.Status.ObservedGeneration != p.Generation || !p.DeletionTimestamp.IsZero() || ownership.Intends(p) {
		rank = fairqueue.Changed
	}
	shown := &p.Status
	if image == nil || shown.PartitionEpoch == nil || shown.MinInSyncReplicas == nil {
		return rank
	}
	topic, found := image.Topic(p.EffectiveTopic())
	if !found {
		return rank
	}
	committed, found := topic.Partition(p.Spec.Index)
	if !found {
		return rank
	}
	minISR := topicplan.MinISR(image, topic.Name, *shown.MinInSyncReplicas, committed)
	switch {
	case committed.PartitionEpoch == *shown.PartitionEpoch && minISR == *shown.MinInSyncReplicas:
		return rank
	case committed.Leader < 0 || len(committed.ISR) < int(minISR):
		return fairqueue.Critical
	}
	return fairqueue.Changed
}

// batch collects the requests that one change causes.
type batch struct {
	image    *metadata.Image
	waiting  func(reconcile.Request, fairqueue.Rank) bool
	requests []rankedRequest
}

type rankedRequest struct {
	reconcile.Request
	rank  fairqueue.Rank
	topic string
	index int32
}

func (r *Reconciler) newBatch(set types.NamespacedName) *batch {
	return &batch{image: r.image(set), waiting: r.requests.Waiting}
}

func (b *batch) add(p *hwv1alpha1.Partition) {
	if rank := queueRank(p, b.image); !b.waiting(requestFor(p), rank) {
		b.requests = append(b.requests, rankedRequest{requestFor(p), rank, p.EffectiveTopic(), p.Spec.Index})
	}
}

// enqueue adds the requests by rank, because idle workers start with the first one. Within a rank it goes topic by topic,
// so that one write of a Topic's status covers many of its Partitions.
func (b *batch) enqueue(q queue) {
	slices.SortFunc(b.requests, func(x, y rankedRequest) int {
		return cmp.Or(cmp.Compare(x.rank, y.rank), cmp.Compare(x.topic, y.topic), cmp.Compare(x.index, y.index))
	})
	for _, request := range b.requests {
		q.Add(request.Request)
	}
}
