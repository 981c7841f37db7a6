package volumes

import (
	"context"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// RecordGuarded copies the guarded settings to the PVCs, because the status is deleted with the ReplicaSet. It returns the
// PVCs as they are afterwards.
//
// It waits for the first status.guarded, so that an interrupted adoption finds the predecessor's record again.
func RecordGuarded(ctx context.Context, api *kube.API, snap observed.Snapshot, guarded *hwv1alpha1.GuardedStatus) (map[int32]observed.Claim, error) {
	if snap.RS.Status.Guarded == nil {
		return snap.Claims, nil
	}
	settings := omission.ForAnnotation(guarded.Settings)
	snap.Claims = maps.Clone(snap.Claims)
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) {
		if c := snap.Claims[id]; c.Annotations[observed.AnnotationGuarded] == settings || !c.DeletionTimestamp.IsZero() {
			continue
		}
		if err := annotateClaim(ctx, api, snap, id, func(annotations map[string]string) { annotations[observed.AnnotationGuarded] = settings }); err != nil {
			return nil, err
		}
	}
	return snap.Claims, nil
}
