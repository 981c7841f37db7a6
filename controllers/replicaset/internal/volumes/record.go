package volumes

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/omission"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// annotationTenants is the copy of status.tenants on a PVC.
const annotationTenants = "replication.highwater.dev/tenants"

// Record has the parts of the next status that the volumes' records depend on. The PVCs keep a copy, because the status is
// deleted with the ReplicaSet.
type Record struct {
	Guarded *hwv1alpha1.GuardedStatus
	Tenants []hwv1alpha1.TenantStatus
	Bucket  *hwv1alpha1.Bucket
	Restore *hwv1alpha1.RestoreStatus
}

// Write copies the record to the PVCs, in the order of their IDs. It returns the PVCs as they are afterwards.
func (r Record) Write(ctx context.Context, api *kube.API, snap observed.Snapshot) (map[int32]observed.Claim, error) {
	copies := map[string]string{}
	// This waits for the first status.guarded, so that an interrupted adoption finds the predecessor's settings again.
	if snap.RS.Status.Guarded != nil {
		copies[observed.AnnotationGuarded] = omission.ForAnnotation(r.Guarded.Settings)
	}
	if len(r.Tenants) > 0 {
		text, _ := json.Marshal(r.Tenants) // API types always encode.
		copies[annotationTenants] = string(text)
	}
	edit := func(annotations map[string]string) {
		maps.Copy(annotations, copies)
		setLocations(annotations, r.Bucket, r.Restore)
	}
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

// RecordedSettings returns status.guarded.settings, or the PVCs' copy while the ReplicaSet adopts them.
func RecordedSettings(snap observed.Snapshot) string {
	if stored := snap.RS.Status.Guarded; stored != nil {
		return stored.Settings
	}
	return inherited(snap, observed.AnnotationGuarded)
}

// RecordedTenants does the same for status.tenants.
func RecordedTenants(snap observed.Snapshot) (tenants []hwv1alpha1.TenantStatus) {
	if json.Unmarshal([]byte(inherited(snap, annotationTenants)), &tenants) != nil {
		return snap.RS.Status.Tenants
	}
	return tenants
}

// inherited returns the latest copy in an annotation, or "". It trusts the PVCs only until the ReplicaSet has adopted them,
// because more people may edit those than its status.
func inherited(snap observed.Snapshot, annotation string) string {
	if snap.RS.Status.ClusterID != "" {
		return ""
	}
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) { // The lowest ID is annotated first.
		if text := snap.Claims[id].Annotations[annotation]; text != "" {
			return text
		}
	}
	return ""
}
