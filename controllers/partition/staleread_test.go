package partition

import (
	"context"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/topicplan"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// advancingCache catches up with the API server just before a list.
type advancingCache struct{ fakeClient }

func (c advancingCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	c.api.cached = len(c.api.revisions) - 1
	return c.fakeClient.List(ctx, list, options...)
}

func TestInvalidEditDuringAReconciliationIsNotApplied(t *testing.T) {
	h := newHarness(t)
	p := member(0, func(p *hwv1alpha1.Partition) { p.Spec.MinInSyncReplicas = new(int32(2)) })
	h.api.add(p)
	h.settle()
	h.api.edit(p.Name, func(p *hwv1alpha1.Partition) {
		p.Spec.MinInSyncReplicas, p.Spec.Config = new(int32(3)), map[string]hwv1alpha1.ConfigValue{topicconfig.MinInsyncReplicas: "1"}
	})
	h.reconciler.Client = advancingCache{fakeClient{api: h.api}}
	h.reconcile(p.Name)
	if got := topicplan.CommittedConfigs(h.reconciler.image(p.ReplicaSetKey()), "t")[topicconfig.MinInsyncReplicas]; got != "2" {
		t.Errorf("min.insync.replicas is %q, want 2", got)
	}
}
