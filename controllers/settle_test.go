package controllers_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/specs"
)

var jitter = flag.Duration("jitter", 0, "delay 1 in 10 cache updates and reconciliations by up to this long, to expose specs that assume timing")

func delayRandomly() {
	if *jitter > 0 && rand.IntN(10) == 0 {
		time.Sleep(rand.N(*jitter)) //nolint:forbidigo // The delay is the injected fault.
	}
}

// objectName identifies an object within its namespace.
type objectName struct{ kind, name string }

func nameOf(object runtime.Object, name string) objectName {
	return objectName{fmt.Sprintf("%T", object), name}
}

var setName = nameOf(&hwv1alpha1.ReplicaSet{}, "logs")

// reconcileKey identifies what one reconciliation works on.
type reconcileKey struct {
	namespace string
	objectName
}

// operator is the client of the suite's manager.
var operator = &observedClient{running: map[types.UID]bool{}, finished: map[reconcileKey]int{}, hooks: map[reconcileKey]func(context.Context){}}

// observedClient records reconciliations. Each one starts by reading its object, and its context ends with it.
type observedClient struct {
	client.Client

	mu      sync.Mutex
	started int
	running map[types.UID]bool
	// finished has, for each object, the value of started at the start of its last finished reconciliation.
	finished map[reconcileKey]int
	hooks    map[reconcileKey]func(context.Context)
	// markers counts the lookups of markerTopic.
	markers atomic.Int64
}

// markerTopic has no objects.
const markerTopic = "no such topic"

// awaitEnqueued waits until the Partitions that earlier metadata changes affect are in the work queue. A ReplicaSet's
// changes are handled in order, but the first marker may be merged with them.
func (f *fixture) awaitEnqueued() {
	GinkgoHelper()
	for range 2 {
		before := operator.markers.Load()
		clusters.notify(cluster.Change{ReplicaSet: client.ObjectKey{Namespace: f.namespace, Name: setName.name}, Topics: []string{markerTopic}})
		Eventually(operator.markers.Load).Should(BeNumerically(">", before))
	}
}

func (c *observedClient) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if id := controller.ReconcileIDFromContext(ctx); id != "" {
		c.observe(ctx, id, reconcileKey{key.Namespace, nameOf(object, key.Name)})
	}
	return c.Client.Get(ctx, key, object, options...)
}

func (c *observedClient) observe(ctx context.Context, id types.UID, key reconcileKey) {
	c.mu.Lock()
	if c.running[id] {
		c.mu.Unlock()
		return
	}
	c.started++
	c.running[id] = true
	number, hook := c.started, c.hooks[key]
	c.mu.Unlock()
	context.AfterFunc(ctx, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.running, id)
		c.finished[key] = max(c.finished[key], number)
	})
	delayRandomly()
	if hook != nil {
		hook(ctx)
	}
}

// fromNow returns a function that reports whether a reconciliation has started after this call and has finished.
func (c *observedClient) fromNow() func(reconcileKey) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.started
	return func(key reconcileKey) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.finished[key] > now
	}
}

// beforeReconcile runs hook at the start of every later reconciliation of a Partition. The hook may block it.
func (f *fixture) beforeReconcile(partition string, hook func(context.Context)) {
	operator.mu.Lock()
	defer operator.mu.Unlock()
	operator.hooks[reconcileKey{f.namespace, nameOf(&hwv1alpha1.Partition{}, partition)}] = hook
}

// watched returns the resource versions of the namespace's objects that the operator caches.
func (f *fixture) watched(ctx context.Context, from client.Reader) map[objectName]string {
	GinkgoHelper()
	all := map[objectName]string{}
	add := func(list client.ObjectList, options ...client.ListOption) {
		GinkgoHelper()
		Expect(from.List(ctx, list, append(options, client.InNamespace(f.namespace))...)).To(Succeed())
		Expect(meta.EachListItem(list, func(item runtime.Object) error {
			object := item.(client.Object)
			all[nameOf(object, object.GetName())] = object.GetResourceVersion()
			return nil
		})).To(Succeed())
	}
	add(&hwv1alpha1.ReplicaSetList{})
	add(&hwv1alpha1.PartitionList{})
	for _, list := range []client.ObjectList{
		&corev1.PodList{}, &corev1.PersistentVolumeClaimList{}, &corev1.ServiceList{}, &corev1.ConfigMapList{}, &policyv1.PodDisruptionBudgetList{},
	} {
		add(list, client.MatchingLabels{"app.kubernetes.io/managed-by": specs.ManagedBy})
	}
	return all
}

// reconcile makes the operator reconcile the ReplicaSet and each Partition in its cache, and waits for that.
func (f *fixture) reconcile(ctx context.Context) {
	GinkgoHelper()
	reconciled := operator.fromNow()
	clusters.notify(cluster.Change{ReplicaSet: client.ObjectKey{Namespace: f.namespace, Name: setName.name}, Everything: true})
	Eventually(func() []objectName {
		var partitions hwv1alpha1.PartitionList
		Expect(operator.List(ctx, &partitions, client.InNamespace(f.namespace))).To(Succeed())
		names := []objectName{setName}
		for _, p := range partitions.Items {
			names = append(names, nameOf(&p, p.Name))
		}
		return slices.DeleteFunc(names, func(name objectName) bool { return reconciled(reconcileKey{f.namespace, name}) })
	}).WithPolling(5*time.Millisecond).Should(BeEmpty(), "these objects were not reconciled")
}

// settle waits until the operator has seen every change and has nothing left to do: with a current cache, it has
// reconciled everything twice without changing an object or the cluster. Only work that waits for a timer can remain.
//
// Use it to assert that something does not happen, and between changes that the operator must see in order. To assert
// that something happens, use Eventually: settle triggers reconciliations, which would hide a missing watch.
func (f *fixture) settle(ctx context.Context) {
	GinkgoHelper()
	if !clusters.canNotify() { // The first spec of a shard may start no cluster of its own.
		newFixture(ctx).start(ctx, func(*hwv1alpha1.ReplicaSet) {})
	}
	Eventually(func(g Gomega) {
		notifications, cached := f.cluster.Notifications(), f.watched(ctx, operator)
		f.reconcile(ctx)
		f.reconcile(ctx)
		g.Expect(f.watched(ctx, api)).To(Equal(cached))
		g.Expect(f.cluster.Notifications()).To(Equal(notifications))
	}).Should(Succeed(), "the operator does not settle")
}

// silent asserts that something makes a settled operator write nothing, except to the given objects.
func (f *fixture) silent(ctx context.Context, something func(), except ...objectName) {
	GinkgoHelper()
	versions := func() map[objectName]string {
		f.settle(ctx)
		all := f.watched(ctx, api)
		for _, event := range f.allEvents(ctx) {
			all[nameOf(&event, event.Name)] = event.Note
		}
		maps.DeleteFunc(all, func(name objectName, _ string) bool { return slices.Contains(except, name) })
		return all
	}
	before := versions()
	something()
	Expect(versions()).To(Equal(before))
}

// restartOperator makes the operator lose its knowledge of the cluster, and lets it settle in that state.
func (f *fixture) restartOperator(ctx context.Context) {
	GinkgoHelper()
	f.cluster.StartOperator(func() { f.settle(ctx) })
}

// restartOperatorSilently asserts that a restart of the operator writes nothing.
func (f *fixture) restartOperatorSilently(ctx context.Context) {
	GinkgoHelper()
	f.silent(ctx, func() { f.restartOperator(ctx) })
}
