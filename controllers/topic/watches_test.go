package topic

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/report"
)

func TestWorkersYieldOnlyToTheirOwnReplicaSet(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	orders := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	orders.Spec.ReplicaSetRef.Name = "own"
	cache := fake.NewClientBuilder().WithScheme(scheme).WithObjects(orders).Build()
	for changed, want := range map[string]time.Duration{"own": 500 * time.Millisecond, "other": 0} {
		synctest.Test(t, func(t *testing.T) {
			r, began := &Reconciler{Client: cache, Precedence: &report.Precedence{}}, time.Now()
			work := r.newQueue().Options().NewQueue("", workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
			defer work.ShutDown()
			r.Precedence.Changed(types.NamespacedName{Namespace: "shop", Name: changed}, 2000)
			work.Add(reconcile.Request{NamespacedName: client.ObjectKeyFromObject(orders)})
			if work.Get(); time.Since(began) != want {
				t.Errorf("after a mass change of ReplicaSet %s, the worker waited %s, want %s", changed, time.Since(began), want)
			}
		})
	}
}

func TestAnotherNamespaceEnqueuesOnlyItsOwnTopics(t *testing.T) {
	scheme := runtime.NewScheme()
	if err := hwv1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	own := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "kafka", Name: "orders"}}
	own.Spec.ReplicaSetRef = hwv1alpha1.ReplicaSetReference{Namespace: "kafka", Name: "logs"}
	other := own.DeepCopy()
	other.Namespace = "shop"
	r := &Reconciler{Client: fake.NewClientBuilder().WithScheme(scheme).WithObjects(own, other).Build()}
	if got := r.requestsFor(t.Context(), other); len(got) != 1 || got[0].Namespace != "shop" {
		t.Errorf("a Topic in another namespace enqueues %v", got)
	}
	if got := r.requestsFor(t.Context(), own); len(got) != 2 {
		t.Errorf("the Topic that outranks it enqueues %v", got)
	}
}

func TestChangesOfReportsAreDelayed(t *testing.T) {
	orders := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}}
	orders.Spec.ReplicaSetRef.Name = "logs"
	r := &Reconciler{Client: fakeAPI(t, orders)}
	synctest.Test(t, func(t *testing.T) {
		work, began := workqueue.NewTypedRateLimitingQueue(
			workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]()), time.Now()
		defer work.ShutDown()
		change := cluster.Change{ReplicaSet: orders.ReplicaSetKey(), Single: []cluster.PartitionRef{{Topic: "orders"}}}
		r.clusterChanged(t.Context(), event.TypedGenericEvent[cluster.Change]{Object: change}, work)
		if work.Get(); time.Since(began) != childDelay {
			t.Errorf("the Topic was enqueued after %s, want %s", time.Since(began), childDelay)
		}
	})
}

// indexer adds indexes to a fake client.
type indexer struct{ *fake.ClientBuilder }

func (x indexer) IndexField(_ context.Context, object client.Object, field string, extract client.IndexerFunc) error {
	x.WithIndex(object, field, extract)
	return nil
}

func TestOnlyTheFirstStatusOfTheLastPartitionIsNotBatched(t *testing.T) {
	scheme := runtime.NewScheme()
	orders := &hwv1alpha1.Topic{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "orders"}, Spec: hwv1alpha1.TopicSpec{Partitions: 3}}
	builder := fake.NewClientBuilder().WithScheme(scheme).WithObjects(orders)
	if err := errors.Join(hwv1alpha1.AddToScheme(scheme), caches.AddPartitionIndexes(t.Context(), indexer{builder})); err != nil {
		t.Fatal(err)
	}
	r := &Reconciler{Client: builder.Build()}
	synctest.Test(t, func(t *testing.T) {
		work := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
		defer work.ShutDown()
		for reported, index := range []int32{2, 0, 1} {
			before := newChild(orders, index, fmt.Sprint("orders-", index))
			after := before.DeepCopy()
			after.Status.TopicID = "id"
			if err := r.Client.Create(t.Context(), after); err != nil {
				t.Fatal(err)
			}
			r.partitionUpdated(t.Context(), event.UpdateEvent{ObjectOld: after, ObjectNew: after}, work)
			if work.Len() > 0 {
				t.Fatal("a later status is not batched")
			}
			r.partitionUpdated(t.Context(), event.UpdateEvent{ObjectOld: before, ObjectNew: after}, work)
			if enqueued := work.Len() > 0; enqueued != (reported == 2) {
				t.Fatalf("after %d first statuses, the Topic is enqueued: %t", reported+1, enqueued)
			}
		}
	})
}
