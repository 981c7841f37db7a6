package replicaset

import (
	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/volumes"
)

// resolve replaces the spec of snap.RS with the one that also follows from the PVCs and the metadata, and returns the next
// status.guarded.
func resolve(notes *findings.Log, stored *hwv1alpha1.ReplicaSet, snap *observed.Snapshot) *hwv1alpha1.GuardedStatus {
	result := omission.Resolve(stored, volumes.RecordedSettings(*snap), snap.State.Image)
	snap.RS.Spec, snap.ReleasedConfigs, snap.SuspendsCompaction = result.ReplicaSet.Spec, result.Released, result.SuspendsCompaction
	for _, held := range result.Held {
		notes.Report(hwv1alpha1.ReasonOmissionHeld, "", "%s", held)
	}
	return result.Status
}
