package volumes

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/fixture"
)

func TestAnUnmarkedPVCIsNotDiscardedIfTheClusterKnowsItsDirectory(t *testing.T) {
	for _, id := range []int32{0, 1000} {
		snap := fixture.Healthy()
		snap.RS.Spec.Storage.StorageClassName = new("new")
		snap.RS.Status.Disruptions = []hwv1alpha1.Disruption{{NodeID: id, Reason: hwv1alpha1.DisruptionVolumeReplacement}}
		node, _ := snap.Node(id)
		c := snap.Claims[id]
		c.Formatted, c.Status.Phase = false, corev1.ClaimBound
		if snap.Claims[id] = c; Discardable(snap, node) {
			t.Errorf("the volume in use by node %d is discardable", id)
		}
		c.DirectoryID = fixture.Directory(7)
		if snap.Claims[id] = c; !Discardable(snap, node) {
			t.Errorf("the unused volume of node %d is not discardable", id)
		}
	}
}
