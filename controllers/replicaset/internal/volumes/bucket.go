package volumes

import (
	"context"
	"fmt"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// RecordBucket copies to the PVCs the locations that their records depend on, because the status is deleted with the
// ReplicaSet. bucket and restore are those of the next status. It returns the PVCs as they are afterwards.
func RecordBucket(ctx context.Context, api *kube.API, snap observed.Snapshot, bucket *hwv1alpha1.Bucket, restore *hwv1alpha1.RestoreStatus) (map[int32]observed.Claim, error) {
	if bucket == nil && restore == nil {
		return snap.Claims, nil
	}
	edit := func(annotations map[string]string) { setLocations(annotations, bucket, restore) }
	snap.Claims = maps.Clone(snap.Claims)
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) {
		c := snap.Claims[id]
		wanted := maps.Clone(c.Annotations)
		if edit(wanted); maps.Equal(wanted, c.Annotations) || !c.DeletionTimestamp.IsZero() {
			continue
		}
		if err := annotateClaim(ctx, api, snap, id, edit); err != nil {
			return nil, err
		}
	}
	return snap.Claims, nil
}

// setLocations keeps what a recreated ReplicaSet does not know yet.
func setLocations(annotations map[string]string, bucket *hwv1alpha1.Bucket, restore *hwv1alpha1.RestoreStatus) {
	if bucket != nil {
		annotations[observed.AnnotationBucket] = bucket.Location()
	}
	switch {
	case restore == nil || restore.BackupTime == nil:
	case restore.CompletedAt == nil:
		annotations[observed.AnnotationRestoreSource] = restore.From.Location()
	default:
		delete(annotations, observed.AnnotationRestoreSource)
	}
}

// checkLocations returns an error unless the nodes of rs get the bucket and the source that a volume depends on.
func checkLocations(rs *resolved.ReplicaSet, c observed.Claim) error {
	spec := rs.Spec.TieredStorage
	if owned := c.Annotations[observed.AnnotationBucket]; owned != "" && (spec == nil || spec.Location() != owned) {
		return fmt.Errorf("PVC %s belongs to a cluster whose bucket is %s: to continue that cluster, set spec.tieredStorage to that location, "+
			"without a new restore; to start or restore another, use another ReplicaSet name", c.Name, owned)
	}
	if source := c.Annotations[observed.AnnotationRestoreSource]; source != "" && (spec.Source() == nil || spec.Source().Location() != source) {
		return fmt.Errorf("PVC %s belongs to a cluster that has not completed its restore from %s: recreate the ReplicaSet with that location in "+
			"spec.tieredStorage.restore.from; PVCs that it has not adopted are kept", c.Name, source)
	}
	return nil
}
