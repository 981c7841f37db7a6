package partition

import (
	"testing"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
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
