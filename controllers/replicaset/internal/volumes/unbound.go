package volumes

import (
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/report"
	"github.com/highwater-io/highwater/controllers/specs"
)

// warnOfOutdatedClaims reports the PVCs that still wait for a StorageClass or a larger size that the spec has since
// dropped. Kubernetes allows no change of an unbound PVC.
func warnOfOutdatedClaims(notes *findings.Log, snap observed.Snapshot) {
	for _, node := range snap.Nodes {
		c, has := snap.Claims[node.ID]
		if !has || !c.DeletionTimestamp.IsZero() || !c.NeverProvisioned() || Discardable(snap, node) {
			continue
		}
		if specs.ClaimMismatches(snap.RS, node, c.PersistentVolumeClaim) {
			message := fmt.Sprintf("PVC %s has no volume and requests the size or storage class of an earlier spec: "+
				"if it stays Pending, delete it and pod %s, and the operator recreates both", c.Name, specs.PodName(snap.RS, node.ID))
			notes.Report(hwv1alpha1.ReasonCreating, "", "%s", message)
			notes.Emit(report.Event{
				Reason: hwv1alpha1.EventSpecNotApplied, Warning: true, Key: fmt.Sprintf("%s/%d", c.UID, snap.RS.Generation), Message: message,
			})
		}
	}
}
