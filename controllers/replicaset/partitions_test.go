package replicaset

import (
	"context"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// emptyCache has no Partitions, and calls onList for each request.
type emptyCache struct {
	client.Reader
	onList func()
}

func (emptyCache) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return nil
}

func (c emptyCache) List(context.Context, client.ObjectList, ...client.ListOption) error {
	c.onList()
	return nil
}

func TestPartitionsAreReadAgainOnlyAfterASpecChange(t *testing.T) {
	var cache managedCache
	expect := func(step string, want bool, during func()) {
		t.Helper()
		read := false
		_, err := cache.get(t.Context(), emptyCache{onList: func() { read = true; during() }}, types.NamespacedName{Name: "logs"})
		if err != nil || read != want {
			t.Errorf("%s: read %t, error %v", step, read, err)
		}
	}
	nothing := func() {}
	expect("without a watch", true, nothing)
	expect("still without a watch", true, nothing)

	watch, q := cache.watch((&Reconciler{}).enqueueRoutine), workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	defer q.ShutDown()
	partition := func(set string, uid types.UID, generation int64) *hwv1alpha1.Partition {
		p := &hwv1alpha1.Partition{ObjectMeta: metav1.ObjectMeta{UID: uid, Generation: generation}}
		p.Spec.ReplicaSetRef.Name = set
		return p
	}
	old := partition("logs", "a", 1)
	expect("first", true, func() { watch.Create(t.Context(), event.CreateEvent{Object: old}, q) })
	expect("after a creation during the read", true, nothing)
	watch.Update(t.Context(), event.UpdateEvent{ObjectOld: old, ObjectNew: old}, q)
	expect("after a status change", false, nothing)
	for step, changed := range map[string]*hwv1alpha1.Partition{
		"after a spec change": partition("logs", "a", 2), "after a recreation for another ReplicaSet": partition("other", "b", 1),
	} {
		watch.Update(t.Context(), event.UpdateEvent{ObjectOld: old, ObjectNew: changed}, q)
		expect(step, true, nothing)
	}
	watch.Delete(t.Context(), event.DeleteEvent{Object: old}, q)
	expect("after a deletion", true, nothing)
}
