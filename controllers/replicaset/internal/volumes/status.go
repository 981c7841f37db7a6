package volumes

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
	"github.com/highwater-io/highwater/controllers/specs"
)

// Status returns status.volumes, against which the API server validates a change of the storage settings.
func Status(snap observed.Snapshot) *hwv1alpha1.VolumesStatus {
	return &hwv1alpha1.VolumesStatus{BrokerSize: smallestSize(snap, true), VoterSize: smallestSize(snap, false)}
}

// smallestSize returns "" if no broker, or no dedicated voter, has a volume.
func smallestSize(snap observed.Snapshot, brokers bool) string {
	var sizes []resource.Quantity
	for _, node := range snap.Nodes {
		if c, has := snap.Claims[node.ID]; has && node.Role.HoldsData() == brokers && !c.NeverProvisioned() {
			sizes = append(sizes, specs.ClaimCapacity(c.PersistentVolumeClaim))
		}
	}
	if len(sizes) == 0 {
		return ""
	}
	smallest := slices.MinFunc(sizes, func(a, b resource.Quantity) int { return a.Cmp(b) })
	return smallest.String()
}
