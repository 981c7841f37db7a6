package partition

import (
	"testing"
	"testing/synctest"

	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
)

func TestOutagesRankFirstUntilTheStatusShowsThem(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*harness)
		want   fairqueue.Rank
	}{
		"nothing":       {func(*harness) {}, fairqueue.Recheck},
		"spec":          {func(h *harness) { h.setPolicy("t-0", ptr(hwv1alpha1.DeletionDelete)) }, fairqueue.Changed},
		"ISR":           {func(h *harness) { h.cluster.ISR("t", 0, 0, 0, 1) }, fairqueue.Changed},
		"under min ISR": {func(h *harness) { h.cluster.ISR("t", 0, 0, 0) }, fairqueue.Critical},
		"offline":       {func(h *harness) { h.cluster.ISR("t", 0, -1, 0, 1) }, fairqueue.Critical},
	} {
		h := newHarness(t)
		h.api.add(withSpec(t, 0, "minInSyncReplicas: 2"))
		h.settle()
		c.change(h)
		if got := queueRank(&h.api.latest()[0], h.cluster.Image()); got != c.want {
			t.Errorf("%s: rank %d, want %d", name, got, c.want)
		}
		h.settle()
		if got := queueRank(&h.api.latest()[0], h.cluster.Image()); got != fairqueue.Recheck {
			t.Errorf("%s: rank %d after the write", name, got)
		}
	}
}

// slowQueue blocks in Add until proceed is closed.
type slowQueue struct {
	queue
	proceed chan struct{}
}

func (q slowQueue) Add(reconcile.Request) { <-q.proceed }

func TestWorkersWaitWhileAMassChangeIsRanked(t *testing.T) {
	for partitions, waits := range map[int]bool{massChange: false, massChange + 1: true} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t)
			p := member(0, nil)
			h.api.add(p)
			h.settle()
			r, q := h.reconciler, slowQueue{proceed: make(chan struct{})}
			r.requests = fairqueue.New(workersPerReplicaSet, r.classify)
			r.requests.Push(requestFor(&p))
			request, done := r.requests.Pop(), make(chan struct{})
			h.cluster.ISR("t", 0, 0, 0)
			r.enqueueChange(t.Context(), cluster.Change{ReplicaSet: replicaSetKey(&p), Topics: []string{"t"}, Partitions: partitions}, q)
			synctest.Wait()
			go func() {
				defer close(done)
				h.reconcile(request.Name)
			}()
			synctest.Wait()
			if written := len(h.api.latest()[0].Status.ISR) == 1; written == waits {
				t.Errorf("%d changed partitions: status written %t, want %t", partitions, written, !waits)
			}
			close(q.proceed)
			<-done
		})
	}
}
