package partition

import (
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/report"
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

// slowQueue blocks in Add until the request is received from added.
type slowQueue struct {
	queue
	added chan reconcile.Request
}

func (q slowQueue) Add(request reconcile.Request) { q.added <- request }

// workQueue gives r the queue that SetUp would, and returns it as the workers see it.
func workQueue(t *testing.T, r *Reconciler) queue {
	t.Helper()
	r.requests = r.newQueue()
	work := r.requests.Options().NewQueue("", workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	t.Cleanup(work.ShutDown)
	return work
}

func TestWorkersWaitWhileAMassChangeIsRanked(t *testing.T) {
	for partitions, waits := range map[int]bool{massChange: false, massChange + 1: true} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t)
			p := member(0, nil)
			h.api.add(p)
			h.settle()
			r, q := h.reconciler, slowQueue{added: make(chan reconcile.Request)}
			work, done := workQueue(t, r), make(chan struct{})
			h.cluster.ISR("t", 0, 0, 0)
			r.enqueueChange(t.Context(), cluster.Change{ReplicaSet: p.ReplicaSetKey(), Topics: []string{"t"}, Partitions: partitions}, q)
			synctest.Wait()
			go func() {
				defer close(done)
				work.Add(requestFor(&p))
				request, _ := work.Get()
				h.reconcile(request.Name)
			}()
			synctest.Wait()
			if written := len(h.api.latest()[0].Status.ISR) == 1; written == waits {
				t.Errorf("%d changed partitions: status written %t, want %t", partitions, written, !waits)
			}
			<-q.added
			<-done
		})
	}
}

func TestWorkersYieldToTheirReplicaSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, p := newHarness(t), member(0, nil)
		h.api.add(p)
		h.settle()
		r, began := h.reconciler, time.Now()
		r.Precedence = &report.Precedence{}
		work := workQueue(t, r)
		r.Precedence.Changed(p.ReplicaSetKey(), 2000)
		work.Add(requestFor(&p))
		if work.Get(); time.Since(began) != 500*time.Millisecond {
			t.Errorf("the worker waited %s, want 500ms", time.Since(began))
		}
	})
}

func TestReplicaSetHandlerDoesNotWaitForTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, p := newHarness(t), member(0, nil)
		h.api.add(p)
		h.settle()
		r, q := h.reconciler, slowQueue{added: make(chan reconcile.Request)}
		r.requests = r.newQueue()
		r.ofReplicaSet().Create(t.Context(), event.CreateEvent{Object: h.api.set.Object()}, q)
		if got := <-q.added; got != requestFor(&p) {
			t.Errorf("enqueued %v, want %v", got, requestFor(&p))
		}
		for synctest.Wait(); len(r.dispatcher.busy) > 0; synctest.Wait() {
			<-q.added // The fake client returns the Partition for every part of the index.
		}
	})
}
