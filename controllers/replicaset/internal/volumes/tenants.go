package volumes

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/kube"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// annotationTenants is the copy of status.tenants on a PVC.
const annotationTenants = "replication.highwater.dev/tenants"

// RecordTenants copies status.tenants to the PVCs, which keep the tenants' records after the ReplicaSet is deleted. It
// returns the PVCs as they are afterwards.
func RecordTenants(ctx context.Context, api *kube.API, snap observed.Snapshot, tenants []hwv1alpha1.TenantStatus) (map[int32]observed.Claim, error) {
	var text []byte
	if len(tenants) > 0 {
		text, _ = json.Marshal(tenants) // API types always encode.
	}
	snap.Claims = maps.Clone(snap.Claims)
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) {
		if c := snap.Claims[id]; c.Annotations[annotationTenants] == string(text) || !c.DeletionTimestamp.IsZero() {
			continue
		}
		if err := annotateClaim(ctx, api, snap, id, func(annotations map[string]string) { annotations[annotationTenants] = string(text) }); err != nil {
			return nil, err
		}
	}
	return snap.Claims, nil
}

// RecordedTenants returns status.tenants, or the PVCs' copy while the ReplicaSet adopts them.
func RecordedTenants(snap observed.Snapshot) []hwv1alpha1.TenantStatus {
	if snap.RS.Status.ClusterID != "" {
		return snap.RS.Status.Tenants
	}
	for _, id := range slices.Sorted(maps.Keys(snap.Claims)) { // The lowest id is annotated first.
		var tenants []hwv1alpha1.TenantStatus
		if json.Unmarshal([]byte(snap.Claims[id].Annotations[annotationTenants]), &tenants) == nil {
			return tenants
		}
	}
	return nil
}
