package setup

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/highwater-io/highwater/controllers/caches"
	"github.com/highwater-io/highwater/controllers/specs"
)

// child returns an object of a kind with the operator's labels and about size bytes.
func child(kind client.Object, namespace, name string, size int) client.Object {
	object := reflect.New(reflect.TypeOf(kind).Elem()).Interface().(client.Object)
	object.SetNamespace(namespace)
	object.SetName(name)
	object.SetResourceVersion("1")
	object.SetLabels(map[string]string{"app.kubernetes.io/managed-by": specs.ManagedBy, specs.LabelReplicaSet: "logs"})
	object.SetAnnotations(map[string]string{"padding": strings.Repeat("x", size)})
	return object
}

func TestNoCachedKindHoldsLargeOrUnrelatedObjects(t *testing.T) {
	options := CacheOptions(nil)
	for kind := range options.ByObject {
		synctest.Test(t, func(t *testing.T) {
			events := watch.NewFake()
			informer := options.NewInformer(&toolscache.ListWatch{
				WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return events, nil },
			}, kind, 0, nil)
			go informer.RunWithContext(t.Context())
			unrelated, end := child(kind, "n", "unrelated", 1), child(kind, "", "", 0)
			unrelated.SetLabels(managedLabels())
			end.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
			events.Add(child(kind, "n", "small", 1000))
			large := child(kind, "n", "large", 1<<20)
			large.SetDeletionTimestamp(new(metav1.Now()))
			events.Add(large)
			events.Add(unrelated)
			events.Action(watch.Bookmark, end)
			events.Add(child(kind, "n", "relabelled", 1))
			relabelled := child(kind, "n", "relabelled", 1)
			relabelled.SetLabels(managedLabels())
			events.Modify(relabelled)
			synctest.Wait()

			got := map[string]int{}
			for _, item := range informer.GetStore().List() {
				object := item.(client.Object)
				if deleted := object.GetDeletionTimestamp() != nil; deleted != (object.GetName() == "large") {
					t.Errorf("%T %s: being deleted is %t", kind, object.GetName(), deleted)
				}
				got[object.GetName()+"/"+object.GetLabels()[specs.LabelReplicaSet]] = len(object.GetAnnotations()["padding"])
			}
			if want := map[string]int{"small/logs": 1000, "large/logs": 0}; !reflect.DeepEqual(got, want) {
				t.Errorf("%T: the cache has the paddings %v, want %v", kind, got, want)
			}
		})
	}
}

// A program may add its own controllers to a manager that has these options.
func TestOtherKindsAreCachedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := watch.NewFake()
		informer := CacheOptions(nil).NewInformer(&toolscache.ListWatch{
			WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return events, nil },
		}, &corev1.Node{}, 0, nil)
		go informer.RunWithContext(t.Context())
		events.Add(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker"}})
		events.Action(watch.Bookmark, &corev1.Node{ObjectMeta: metav1.ObjectMeta{
			ResourceVersion: "1", Annotations: map[string]string{metav1.InitialEventsAnnotationKey: "true"},
		}})
		synctest.Wait()
		if got := informer.GetStore().ListKeys(); !slices.Equal(got, []string{"worker"}) {
			t.Errorf("the cache has %v, want the Node", got)
		}
	})
}

// configMaps is an API server or a cache.
type configMaps struct {
	client.Client
	items []corev1.ConfigMap
	// largestPage is the most items that one list returned.
	largestPage int
}

func (c *configMaps) add(namespace string, count, size int) {
	for i := range count {
		c.items = append(c.items, *child(&corev1.ConfigMap{}, namespace, fmt.Sprint(i), size).(*corev1.ConfigMap))
	}
}

func (c *configMaps) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	i := slices.IndexFunc(c.items, func(m corev1.ConfigMap) bool { return client.ObjectKeyFromObject(&m) == key })
	if i < 0 {
		return apierrors.NewNotFound(corev1.Resource("configmaps"), key.Name)
	}
	c.items[i].DeepCopyInto(into.(*corev1.ConfigMap))
	return nil
}

func (c *configMaps) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	*into.(*corev1.ConfigMapList) = *c.page(*(&client.ListOptions{}).ApplyOptions(options).AsListOptions())
	return nil
}

// page ignores the limit at resource version 0, as the API server does.
func (c *configMaps) page(options metav1.ListOptions) *corev1.ConfigMapList {
	start, _ := strconv.Atoi(options.Continue)
	list := &corev1.ConfigMapList{Items: c.items[start:]}
	if limit := int(options.Limit); limit > 0 && limit < len(list.Items) && options.ResourceVersion != "0" {
		list.Items, list.Continue = list.Items[:limit], strconv.Itoa(start+limit)
	}
	c.largestPage = max(c.largestPage, len(list.Items))
	return list.DeepCopy()
}

// cached returns what an informer stores after a list.
func (c *configMaps) cached(t *testing.T, account *caches.Account) *configMaps {
	t.Helper()
	source := account.Filter(&toolscache.ListWatch{
		ListWithContextFunc: func(_ context.Context, options metav1.ListOptions) (runtime.Object, error) {
			return c.page(options), nil
		},
	})
	list, err := toolscache.ToListerWatcherWithContext(source).ListWithContext(t.Context(), metav1.ListOptions{ResourceVersion: "0", Limit: 500})
	if err != nil || meta.LenList(list) != len(c.items) {
		t.Fatalf("listed %d of %d objects: %v", meta.LenList(list), len(c.items), err)
	}
	return &configMaps{items: list.(*corev1.ConfigMapList).Items}
}

func TestTheBudgetBoundsEachNamespaceAndTheirSum(t *testing.T) {
	var server configMaps
	for _, namespace := range []string{"a", "b", "c", "d", "e"} {
		server.add(namespace, 20, 9000)
	}
	account := caches.NewBudget(4 * 28000).NewAccount()
	for range 2 { // A relist starts afresh.
		whole := map[string]int{}
		for _, m := range server.cached(t, account).items {
			if !caches.IsSummary(&m) {
				whole[m.Namespace]++
			}
		}
		if want := map[string]int{"a": 3, "b": 3, "c": 3, "d": 3}; !reflect.DeepEqual(whole, want) || server.largestPage != 16 {
			t.Errorf("got whole objects %v from pages of %d, want %v from pages of 16", whole, server.largestPage, want)
		}
	}
}

func TestReadsCompleteSummariesWithinALimit(t *testing.T) {
	var server configMaps
	server.add("n", 20, 1<<20)
	read := func() (c caches.BoundedClient) {
		return caches.BoundedClient{Client: server.cached(t, caches.NewBudget(1<<30).NewAccount()), Live: &server}
	}
	var list corev1.ConfigMapList
	cache, live := read(), caches.Reader{Reader: &server}
	for _, reader := range []client.Reader{cache, live} {
		if err := reader.List(t.Context(), &list); err != nil || !reflect.DeepEqual(list.Items, server.items) {
			t.Errorf("%T: the list differs from the API server's: %v", reader, err)
		}
	}
	var one corev1.ConfigMap
	if err := cache.Get(t.Context(), client.ObjectKey{Namespace: "n", Name: "0"}, &one); err != nil || !reflect.DeepEqual(one, server.items[0]) {
		t.Errorf("the object differs from the API server's: %v", err)
	}
	server.items[0].ResourceVersion = "2"
	if err := cache.List(t.Context(), &list); !apierrors.IsConflict(err) {
		t.Errorf("got %v for an outdated summary, want a conflict", err)
	}
	server.add("m", 20, 1<<20)
	for _, reader := range []client.Reader{read(), live} {
		if err := reader.List(t.Context(), &list); !strings.Contains(fmt.Sprint(err), "exceed 32 MiB") || server.largestPage != 16 {
			t.Errorf("%T: got %v from pages of %d, want the limit", reader, err, server.largestPage)
		}
	}
}
