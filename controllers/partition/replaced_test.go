package partition

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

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
	if after.ClusterID != before.Status.ClusterID {
		t.Errorf("the cluster id changed from %s to %s", before.Status.ClusterID, after.ClusterID)
	}
	for _, condition := range []string{hwv1alpha1.PartitionReady, hwv1alpha1.PartitionInSync, hwv1alpha1.PartitionMinISRSatisfied} {
		c := meta.FindStatusCondition(after.Conditions, condition)
		if c.Status != metav1.ConditionUnknown || !strings.Contains(c.Message, "now runs cluster another") {
			t.Errorf("got %+v, want Unknown with the new cluster's id", c)
		}
	}
}
