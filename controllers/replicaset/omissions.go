package replicaset

import (
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/findings"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// holdOmissions replaces the spec of snap.RS, in memory, with the one in force, and returns the next status.guarded. It must precede
// every step that reads a guarded field, and follow every write of the ReplicaSet.
func holdOmissions(notes *findings.Log, stored *hwv1alpha1.ReplicaSet, snap observed.Snapshot) *hwv1alpha1.GuardedStatus {
	var committed topicconfig.Get
	if image := snap.State.Image; image != nil {
		committed = image.Config(metadata.ResourceBroker, metadata.ClusterDefault).Get
	}
	result := omission.Hold(stored, recorded(snap), committed)
	snap.RS.Spec = result.Spec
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
