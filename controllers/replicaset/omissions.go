package replicaset

import (
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// resolve replaces the spec of snap.RS with the one that also follows from the PVCs and the metadata, and returns the next
// status.guarded.
func resolve(notes *findings.Log, stored *hwv1alpha1.ReplicaSet, snap *observed.Snapshot) *hwv1alpha1.GuardedStatus {
	result := omission.Resolve(stored, recorded(*snap), snap.State.Image)
	snap.RS.Spec, snap.ReleasedConfigs = result.ReplicaSet.Spec, result.Released
	for _, held := range result.Held {
		notes.Report(hwv1alpha1.ReasonOmissionHeld, "", "%s", held)
	}
	return result.Status
}

// recorded trusts the PVCs only until the ReplicaSet has adopted them, because more people may edit those than its status.
func recorded(snap observed.Snapshot) string {
	if stored := snap.RS.Status.Guarded; stored != nil {
		return stored.Settings
	}
	if snap.RS.Status.ClusterID != "" {
		return ""
	}
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) { // The lowest id is annotated first.
		if settings := snap.Claims[id].Annotations[observed.AnnotationGuarded]; settings != "" {
			return settings
		}
	}
	return ""
}
