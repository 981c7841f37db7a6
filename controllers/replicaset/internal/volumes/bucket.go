package volumes

import (
	"fmt"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/resolved"
)

// setLocations records the locations that a volume depends on. It keeps what a recreated ReplicaSet does not know yet.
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
