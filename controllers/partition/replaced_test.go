package partition

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/cluster"
)

func TestPartitionOfAReplacedClusterDoesNotStayReady(t *testing.T) {
	h := newHarness(t)
	h.api.add(member(0, nil))
	h.settle()
	before := h.api.latest()[0]
	if !meta.IsStatusConditionTrue(before.Status.Conditions, hwv1alpha1.PartitionReady) {
		t.Fatalf("not ready in the first cluster: %+v", before.Status)
	}
	f := facts{p: before.DeepCopy(), clusterID: "another", state: cluster.State{Image: image(0, nil), Reach: cluster.Following}}
	if err := h.reconciler.reportReplaced(t.Context(), f, h.api.latest()); err != nil {
		t.Fatal(err)
	}
	after := h.api.latest()[0].Status
	ready := meta.FindStatusCondition(after.Conditions, hwv1alpha1.PartitionReady)
	if ready.Reason != hwv1alpha1.ReasonMetadataUnavailable || after.ClusterID != before.Status.ClusterID {
		t.Errorf("got %+v in cluster %s, want MetadataUnavailable in %s", ready, after.ClusterID, before.Status.ClusterID)
	}
}
