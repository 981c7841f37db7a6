package controllers_test

import (
	"context"
	"reflect"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/setup"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// testCache reads from the API server. It has no Partitions, and no children either if it is stale.
type testCache struct {
	client.Client
	stale bool
}

func (c testCache) Get(ctx context.Context, key client.ObjectKey, object client.Object, options ...client.GetOption) error {
	if _, isSet := object.(*hwv1alpha1.ReplicaSet); c.stale && !isSet {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	return c.Client.Get(ctx, key, object, options...)
}

func (c testCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if _, isPartitions := list.(*hwv1alpha1.PartitionList); c.stale || isPartitions {
		return nil
	}
	return c.Client.List(ctx, list, options...)
}

// reconciler returns a function that reconciles the ReplicaSet once, independently of the suite's manager.
func (f *fixture) reconciler(ctx context.Context, cache testCache) func() (reconcile.Result, error) {
	key := client.ObjectKey{Namespace: f.namespace, Name: "logs"}
	r := &replicaset.Reconciler{
		Client: cache, Live: api, Clusters: cluster.NewRegistry(f.cluster.Open), DefaultImage: operatorImage, Pace: pace,
		Events: report.NewEvents(api), Statuses: report.NewStatuses(hwv1alpha1.KindReplicaSet, api),
	}
	DeferCleanup(r.Clusters.Close, key)
	return func() (reconcile.Result, error) { return r.Reconcile(ctx, reconcile.Request{NamespacedName: key}) }
}

var _ = Describe("The reconcile loop", func() {
	var f *fixture
	BeforeEach(func(ctx SpecContext) { f = newFixture(ctx) })

	It("changes no child and warns of nothing while its cache lacks the children that it created", func(ctx SpecContext) {
		rs := f.set(nil)
		Expect(api.Create(ctx, rs)).To(Succeed())
		f.eventuallyPods(ctx, specs.Nodes(omission.InForce(rs)))
		reconcileOnce := f.reconciler(ctx, testCache{Client: api, stale: true})
		f.silent(ctx, func() {
			for range 3 {
				Expect(reconcileOnce()).Error().NotTo(HaveOccurred())
			}
		}, setName)

		Expect(f.allEvents(ctx)).NotTo(ContainElement(HaveField("Type", corev1.EventTypeWarning)))
	})

	It("returns to a settled ReplicaSet only to check its certificates", func(ctx SpecContext) {
		f.start(ctx, nil)
		f.topic("a", []int32{0, 1, 2}, []int32{1, 2, 0}, []int32{2, 0, 1})
		reconcileOnce := f.reconciler(ctx, testCache{Client: api})
		f.silent(ctx, func() {
			for range 3 {
				Expect(reconcileOnce()).To(Equal(reconcile.Result{RequeueAfter: 30 * time.Second}))
			}
		})
	})

	It("serves a ReplicaSet while several other clusters cannot confirm their metadata", func(ctx SpecContext) {
		single := func(rs *hwv1alpha1.ReplicaSet) {
			rs.Spec.Replicas, rs.Spec.Quorum = 1, hwv1alpha1.QuorumSpec{Voters: 1, Mode: hwv1alpha1.QuorumCombined}
		}
		f.start(ctx, single)
		var stuck []*fixture
		for range 5 {
			other := newFixture(ctx)
			other.start(ctx, single)
			stuck = append(stuck, other)
		}
		for _, other := range stuck {
			DeferCleanup(other.cluster.Lag())
			other.cluster.Commit(&metadata.NoOpRecord{})
			other.edit(ctx, newImage)
		}
		for _, other := range stuck {
			other.eventuallyProgress(ctx, hwv1alpha1.ReasonRollBlocked, "no current metadata")
		}

		f.cluster.Fence(0, true)
		f.eventuallySet(ctx, hwv1alpha1.ReplicaSetReplicasAvailable, metav1.ConditionFalse, hwv1alpha1.ReasonNodesFenced)
	})

	It("caches only the children that the operator manages", func(ctx SpecContext) {
		f.start(ctx, nil)
		for _, child := range append(f.children(ctx), f.claim(ctx, 0)) {
			Expect(api.Get(ctx, client.ObjectKeyFromObject(child), child)).To(Succeed())
			var selector labels.Selector
			for kind, options := range setup.CacheOptions(nil).ByObject {
				if reflect.TypeOf(kind) == reflect.TypeOf(child) {
					selector = options.Label
				}
			}
			Expect(selector).NotTo(BeNil(), "every %T is cached", child)
			Expect(selector.Matches(labels.Set(child.GetLabels()))).To(BeTrue(), child.GetName())
			Expect(selector.Matches(labels.Set{"app.kubernetes.io/managed-by": "Helm"})).To(BeFalse())
			Expect(selector.Matches(labels.Set{})).To(BeFalse())
		}
	})
})
