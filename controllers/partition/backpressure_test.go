package partition

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/internal/fairqueue"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/internal/testkit/virtualtime"
)

// versionedWriter returns the new resourceVersion, as the API server does.
type versionedWriter struct{ fakeStatusWriter }

func (w versionedWriter) Status() client.SubResourceWriter { return w }

func (w versionedWriter) Apply(ctx context.Context, applied runtime.ApplyConfiguration, options ...client.SubResourceApplyOption) error {
	err := w.fakeStatusWriter.Apply(ctx, applied, options...)
	object, stored := applied.(client.Object), w.api.latest()
	object.SetResourceVersion(stored[indexOf(stored, object.GetName())].ResourceVersion)
	return err
}

func TestWorkersWaitWhileTheWatchIsFarBehind(t *testing.T) {
	for name, end := range map[string]func(*harness){
		"the watch catches up": func(h *harness) { h.api.cached = len(h.api.revisions) - 1 },
		"the writes expire":    func(*harness) { virtualtime.Sleep(unseenExpiry) },
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t)
			for index := range int32(maxUnseenWrites) {
				h.api.add(member(index, nil))
			}
			h.settle()
			r := h.reconciler
			r.Statuses = report.NewStatuses(hwv1alpha1.KindPartition, versionedWriter{fakeStatusWriter{api: h.api}})
			all, work := h.api.latest(), workQueue(t, r)
			expectWait := func(when string, want time.Duration) {
				t.Helper()
				began := time.Now()
				work.Add(requestFor(&all[0]))
				request, _ := work.Get()
				if work.Done(request); time.Since(began) != want {
					t.Errorf("%s, a worker waited %s, want %s", when, time.Since(began), want)
				}
			}
			for _, p := range all { // The harness's cache does not advance.
				expectWait("with few unseen writes", 0)
				h.cluster.ISR("t", p.Spec.Index, 0, 0)
				h.reconcile(p.Name)
			}
			expectWait("while the watch is interrupted", watchPatience)
			if _, rank := r.classify(requestFor(&all[0])); rank != fairqueue.Recheck {
				t.Errorf("a Partition that waits for the watch has rank %d, so it would delay those that can be written", rank)
			}
			end(h)
			expectWait("after "+name, 0)
			if len(r.unseen.all) > 0 {
				t.Errorf("after %s: remembered %v", name, r.unseen.all)
			}
		})
	}
}

func TestWritesForANamespaceWithoutAGrantDoNotDelayTheReplicaSet(t *testing.T) {
	h, p := newHarness(t), member(0, nil)
	p.Spec.ReplicaSetRef.Namespace, h.api.set.Namespace = "kafka", "kafka"
	h.api.add(p)
	h.settle()
	queued, _ := h.reconciler.classify(requestFor(&p))
	if unseen := h.reconciler.unseen.all; len(unseen) != 1 || len(unseen[queued]) == 0 || queued == p.ReplicaSetKey() {
		t.Errorf("the Partition is queued under %v, and its writes are counted as %v", queued, unseen)
	}
}
