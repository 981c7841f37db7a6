package partition

import (
	"errors"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/clustertest"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/ident"
)

var errCrash = errors.New("injected operator crash")

// harness runs the Reconciler for topic t one reconciliation at a time.
type harness struct {
	t          *testing.T
	api        *fakeAPI
	cluster    *clustertest.Cluster
	reconciler *Reconciler
}

func newHarness(t *testing.T) *harness {
	h := &harness{t: t, cluster: clustertest.New(), api: &fakeAPI{
		revisions: [][]hwv1alpha1.Partition{nil},
		set: &resolved.ReplicaSet{
			ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "logs", UID: "set"},
			Spec:       hwv1alpha1.ReplicaSetSpec{Replicas: 3, Quorum: hwv1alpha1.QuorumSpec{Voters: 1}},
		},
		beforeRequest: func() error { return nil },
		onFinalized:   func(*hwv1alpha1.Partition) {},
	}}
	h.cluster.Follow(1000, 1)
	h.cluster.Register(map[ident.NodeID]ident.UUID{0: {1}, 1: {2}, 2: {3}})
	h.restart()
	return h
}

// restart discards the operator's memory.
func (h *harness) restart() {
	cached := fakeClient{api: h.api}
	h.reconciler = &Reconciler{
		Client: cached, apiReader: fakeClient{api: h.api, live: true}, Flapping: DefaultFlapping,
		Events: report.NewEvents(cached), Statuses: report.NewStatuses(hwv1alpha1.KindPartition, cached),
		Clusters: cluster.NewRegistry(h.cluster.Open),
	}
	h.reconciler.Clusters.Ensure(cluster.Target{ReplicaSet: h.api.set.Key(), UID: h.api.set.UID})
}

func (h *harness) reconcile(name string) {
	_, err := h.reconciler.Reconcile(h.t.Context(), ctrl.Request{NamespacedName: client.ObjectKey{Namespace: "n", Name: name}})
	if errors.Is(err, errCrash) {
		h.restart()
	} else if err != nil {
		h.t.Fatal(err)
	}
}

// settle reconciles with a fresh cache until nothing is written any more.
func (h *harness) settle() {
	for range 20 {
		before := len(h.api.revisions)
		for _, p := range h.api.latest() {
			h.api.cached = len(h.api.revisions) - 1
			h.reconcile(p.Name)
		}
		if len(h.api.revisions) == before {
			return
		}
	}
	h.t.Fatal("the reconciler does not converge")
}

func (h *harness) remove(name string) {
	h.api.edit(name, func(p *hwv1alpha1.Partition) { p.DeletionTimestamp = &metav1.Time{Time: time.Unix(100, 0)} })
}

func (h *harness) setPolicy(name string, policy *hwv1alpha1.DeletionPolicy) {
	h.api.edit(name, func(p *hwv1alpha1.Partition) { p.Spec.DeletionPolicy, p.Generation = policy, p.Generation+1 })
}

func (h *harness) topicExists() bool {
	_, found := h.cluster.Partition("t", 0)
	return found
}
