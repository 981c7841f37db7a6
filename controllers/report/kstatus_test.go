package report_test

import (
	"slices"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/report"
)

// A new reason of Progressing is in progress until it is added here and to the stalling reasons.
func TestAReplicaSetStallsOnlyWhenAUserMustAct(t *testing.T) {
	stalls := []string{
		hwv1alpha1.ReasonResourceRejected, hwv1alpha1.ReasonRollStalled, hwv1alpha1.ReasonRollbackRefused, hwv1alpha1.ReasonFullRestartRequired,
		hwv1alpha1.ReasonScaleDownBlocked, hwv1alpha1.ReasonVolumeExpansionRefused,
		hwv1alpha1.ReasonVolumeIdentityMismatch, hwv1alpha1.ReasonVolumeLost, hwv1alpha1.ReasonNameTaken, hwv1alpha1.ReasonInvalidSpec,
		hwv1alpha1.ReasonPodStalled, hwv1alpha1.ReasonVolumeReplacementBlocked, hwv1alpha1.ReasonForeignBucket,
		hwv1alpha1.ReasonRouteNotAccepted, hwv1alpha1.ReasonOmissionHeld, hwv1alpha1.ReasonOutsideGrant,
	}
	for _, row := range hwv1alpha1.ConditionTable {
		if row.Kind != hwv1alpha1.KindReplicaSet || row.Type != hwv1alpha1.ReplicaSetReady && row.Type != hwv1alpha1.ReplicaSetProgressing {
			continue
		}
		c := report.NewConditions(row.Kind, 1, nil, earlier)
		c.Set(row.Type, row.Status, row.Reason, "details")
		c.SummarizeReplicaSet()
		wantStalled := slices.Contains(stalls, row.Reason)
		wantReconciling := !wantStalled && row.Type == hwv1alpha1.ReplicaSetProgressing && row.Status == metav1.ConditionTrue
		stalled, reconciling := c.Get(hwv1alpha1.ConditionStalled), c.Get(hwv1alpha1.ConditionReconciling)
		if (stalled.Status == metav1.ConditionTrue) != wantStalled || (reconciling.Status == metav1.ConditionTrue) != wantReconciling {
			t.Errorf("%v: Stalled=%s, Reconciling=%s", row, stalled.Status, reconciling.Status)
		}
		if wantStalled && stalled.Message != row.Reason+": details" {
			t.Errorf("%v: message %q", row, stalled.Message)
		}
	}
}
