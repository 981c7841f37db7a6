package partition

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

// countingAPI is an API server and its cache for one topic. It counts the Partitions that the operator reads and writes,
// and delivers each change to the Reconciler's watch. Every write takes a millisecond of the test's virtual time.
type countingAPI struct {
	fakeClient
	watch handler.EventHandler
	queue queue

	mu      sync.Mutex
	objects map[string]*hwv1alpha1.Partition
	indexes map[string]client.IndexerFunc
	// indexed has the names for each field=value.
	indexed map[string]sets.Set[string]
	version int
	work    work
}

type work struct{ reconciliations, reads, writes int }

func (a *countingAPI) IndexField(_ context.Context, _ client.Object, field string, values client.IndexerFunc) error {
	a.indexes[field] = values
	return nil
}

func (a *countingAPI) Get(ctx context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	p, isPartition := into.(*hwv1alpha1.Partition)
	if !isPartition {
		return a.fakeClient.Get(ctx, key, into)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.work.reads++
	if a.objects[key.Name] == nil {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	a.objects[key.Name].DeepCopyInto(p)
	return nil
}

func (a *countingAPI) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	var names []string
	if selector := (&client.ListOptions{}).ApplyOptions(options).FieldSelector; selector != nil {
		names = sets.List(a.indexed[selector.String()])
	} else {
		names = slices.Sorted(maps.Keys(a.objects))
	}
	list := into.(*hwv1alpha1.PartitionList)
	for _, name := range names {
		if p := a.objects[name]; p != nil {
			list.Items = append(list.Items, *p)
		}
	}
	a.work.reads += len(list.Items)
	return nil
}

func (a *countingAPI) Create(context.Context, client.Object, ...client.CreateOption) error {
	return nil
} // an event

func (a *countingAPI) Patch(ctx context.Context, object client.Object, _ client.Patch, _ ...client.PatchOption) error {
	return a.write(ctx, object.GetName(), object.GetResourceVersion(), func(p *hwv1alpha1.Partition) {
		p.Finalizers, p.Annotations = object.GetFinalizers(), object.GetAnnotations()
	})
}

func (a *countingAPI) Status() client.SubResourceWriter { return countingStatusWriter{api: a} }

type countingStatusWriter struct {
	client.SubResourceWriter
	api *countingAPI
}

func (w countingStatusWriter) Apply(ctx context.Context, applied runtime.ApplyConfiguration, _ ...client.SubResourceApplyOption) error {
	var sent hwv1alpha1.Partition
	data, err := json.Marshal(applied)
	if err := errors.Join(err, json.Unmarshal(data, &sent)); err != nil {
		return err
	}
	return w.api.write(ctx, sent.Name, sent.ResourceVersion, func(p *hwv1alpha1.Partition) { p.Status = sent.Status })
}

func (a *countingAPI) add(ctx context.Context, p hwv1alpha1.Partition) {
	synctest.Sleep(time.Millisecond)
	p.Generation, p.ResourceVersion, p.CreationTimestamp, p.Status = 1, "1", metav1.Now(), hwv1alpha1.PartitionStatus{}
	a.mu.Lock()
	a.objects[p.Name] = &p
	for field, values := range a.indexes {
		for _, value := range values(&p) {
			key := field + "=" + value
			if a.indexed[key] == nil {
				a.indexed[key] = sets.New[string]()
			}
			a.indexed[key].Insert(p.Name)
		}
	}
	a.mu.Unlock()
	a.watch.Create(ctx, event.CreateEvent{Object: &p}, a.queue)
}

// write has a resourceVersion precondition, and counts as the operator's, unless version is empty.
func (a *countingAPI) write(ctx context.Context, name, version string, change func(*hwv1alpha1.Partition)) error {
	virtualtime.Sleep(time.Millisecond)
	a.mu.Lock()
	if version != "" {
		a.work.writes++
	}
	before := a.objects[name]
	if before == nil || version != "" && version != before.ResourceVersion {
		a.mu.Unlock()
		if before == nil {
			return apierrors.NewNotFound(schema.GroupResource{}, name)
		}
		return apierrors.NewConflict(schema.GroupResource{}, name, errors.New("stale resourceVersion"))
	}
	after := before.DeepCopy()
	change(after)
	a.version++
	after.ResourceVersion, a.objects[name] = strconv.Itoa(a.version+1), after
	gone := after.DeletionTimestamp != nil && len(after.Finalizers) == 0
	if gone {
		delete(a.objects, name)
	}
	a.mu.Unlock()
	if gone {
		a.watch.Delete(ctx, event.DeleteEvent{Object: after}, a.queue)
	} else {
		a.watch.Update(ctx, event.UpdateEvent{ObjectOld: before, ObjectNew: after}, a.queue)
	}
	return nil
}

// settle waits until the operator is idle, and returns its work since the last call.
func (a *countingAPI) settle() (done work) {
	synctest.Sleep(2 * firstStatusPatience)
	a.mu.Lock()
	defer a.mu.Unlock()
	done, a.work = a.work, work{}
	return done
}

// startOperator runs the Reconciler with its watches and its work queue, until the test ends.
func startOperator(t *testing.T) (*countingAPI, *harness) {
	ctx, h := t.Context(), newHarness(t)
	r := h.reconciler
	a := &countingAPI{
		fakeClient: fakeClient{api: h.api}, watch: r.ofPartition(),
		objects: map[string]*hwv1alpha1.Partition{}, indexes: map[string]client.IndexerFunc{}, indexed: map[string]sets.Set[string]{},
	}
	if err := caches.AddPartitionIndexes(ctx, a); err != nil {
		t.Fatal(err)
	}
	r.Client, r.apiReader, r.Events, r.Statuses = a, a, report.NewEvents(a), report.NewStatuses(hwv1alpha1.KindPartition, a)
	r.requests = r.newQueue()
	a.queue = r.requests.Options().NewQueue("", workqueue.DefaultTypedControllerRateLimiter[ctrl.Request]())
	t.Cleanup(a.queue.ShutDown)
	changes := r.Clusters.Subscribe(ctx)
	go func() {
		for {
			select {
			case change := <-changes:
				r.enqueueChange(ctx, change.Object, a.queue)
			case <-ctx.Done():
				return
			}
		}
	}()
	go func() {
		for {
			request, shutdown := a.queue.Get()
			if shutdown {
				return
			}
			a.mu.Lock()
			a.work.reconciliations++
			a.mu.Unlock()
			result, err := r.Reconcile(ctx, request)
			if err != nil {
				t.Error(err)
			}
			if result.RequeueAfter > 0 {
				a.queue.AddAfter(request, result.RequeueAfter)
			}
			a.queue.Done(request)
		}
	}()
	return a, h
}

// workFor returns the operator's work for each stage in the life of a topic with n standalone Partitions.
func workFor(t *testing.T, n int) map[string]work {
	stages := map[string]work{}
	synctest.Test(t, func(t *testing.T) {
		a, h := startOperator(t)
		ctx, order := t.Context(), rand.New(rand.NewPCG(1, 0)).Perm(n)
		expectReady := func() {
			for _, p := range a.objects {
				if !meta.IsStatusConditionTrue(p.Status.Conditions, hwv1alpha1.PartitionReady) || p.Status.DeletionPolicy != hwv1alpha1.DeletionDelete {
					t.Fatalf("%s has the status %+v", p.Name, p.Status)
				}
			}
		}
		add := func(index int) {
			a.add(ctx, member(int32(index), func(p *hwv1alpha1.Partition) { p.Spec.DeletionPolicy = new(hwv1alpha1.DeletionDelete) }))
		}
		for _, index := range order {
			if index != n/2 {
				add(index)
			}
		}
		stages["create up to a gap"] = a.settle()
		if last := a.objects[fmt.Sprint("t-", n-1)]; !strings.Contains(reportedGap(last), fmt.Sprint("index ", n/2)) {
			t.Errorf("the last Partition has the status %+v", last.Status)
		}
		add(n / 2)
		stages["fill the gap"] = a.settle()
		expectReady()

		_ = a.write(ctx, "t-0", "", func(p *hwv1alpha1.Partition) { p.Generation, p.Spec.MinInSyncReplicas = 2, new(int32(3)) })
		stages["change a config"] = a.settle()
		expectReady()

		for _, index := range order {
			_ = a.write(ctx, fmt.Sprint("t-", index), "", func(p *hwv1alpha1.Partition) { p.DeletionTimestamp = new(metav1.Now()) })
		}
		stages["delete"] = a.settle()
		if calls := h.cluster.Calls(); len(a.objects) > 0 || h.topicExists() || len(calls) != 4 {
			t.Errorf("%d Partitions remain after the requests %q", len(a.objects), calls)
		}
	})
	return stages
}

func TestWorkIsLinearInTheNumberOfStandalonePartitions(t *testing.T) {
	const small, large = 200, 2000
	base := workFor(t, small)
	for stage, got := range workFor(t, large) {
		t.Logf("%s: %+v for %d, %+v for %d", stage, base[stage], small, got, large)
		// Twice the proportional share leaves room for the order of events. Quadratic work would be 10 times that share.
		limit := func(n int) int { return 2 * n * large / small }
		if was := base[stage]; got.reconciliations > limit(was.reconciliations) || got.reads > limit(was.reads) || got.writes > limit(was.writes) {
			t.Errorf("%s: the work grows faster than the number of Partitions", stage)
		}
	}
}

// The Partitions arrive, and their reassignments complete, so slowly that the operator can batch nothing.
func TestAChangeOfOnePartitionReconcilesFewOthers(t *testing.T) {
	const n, limit = 200, 20
	synctest.Test(t, func(t *testing.T) {
		a, h := startOperator(t)
		ctx := t.Context()
		for index := range int32(n) {
			a.add(ctx, member(index, func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = nil }))
			if index == 0 {
				_ = a.write(ctx, "t-0", "", func(p *hwv1alpha1.Partition) { p.Spec.ReplicationFactor = new(int32(2)) })
			}
			synctest.Sleep(5 * time.Second)
		}
		expect := func(stage string, factor int) {
			done := a.settle()
			t.Logf("%s: %+v", stage, done)
			if done.reconciliations > limit*n {
				t.Errorf("%s: %d reconciliations for %d Partitions", stage, done.reconciliations, n)
			}
			for _, p := range a.objects {
				if len(p.Status.ISR) != factor || !meta.IsStatusConditionTrue(p.Status.Conditions, hwv1alpha1.PartitionReady) {
					t.Fatalf("%s: %s has the status %+v", stage, p.Name, p.Status)
				}
			}
		}
		expect("add", 2)

		_ = a.write(ctx, "t-0", "", func(p *hwv1alpha1.Partition) { p.Generation, p.Spec.ReplicationFactor = 2, new(int32(3)) })
		for index := range int32(n) {
			synctest.Sleep(5 * time.Second)
			p, _ := h.cluster.Partition("t", index)
			h.cluster.Join("t", index, p.Adding[0])
		}
		expect("raise the replication factor", 3)
	})
}
