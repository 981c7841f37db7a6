package volumes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/replicaset/internal/observed"
)

// Status returns status.volumes, against which the API server validates a change of the storage settings.
func Status(snap observed.Snapshot) *hwv1alpha1.VolumesStatus {
	return &hwv1alpha1.VolumesStatus{BrokerSize: smallestSize(snap, true), VoterSize: smallestSize(snap, false)}
}

// SizeOf returns the capacity of a PVC, or its request if that is less: storage may round a capacity up.
func SizeOf(c observed.Claim) resource.Quantity {
	requested := c.Spec.Resources.Requests[corev1.ResourceStorage]
	if capacity, known := c.Status.Capacity[corev1.ResourceStorage]; known && capacity.Cmp(requested) < 0 {
		return capacity
	}
	return requested
}

// smallestSize returns "" if no broker, or no dedicated voter, has a volume.
func smallestSize(snap observed.Snapshot, brokers bool) string {
	var sizes []resource.Quantity
	for _, node := range snap.Nodes {
		if c, has := snap.Claims[node.ID]; has && node.Role.HoldsData() == brokers && !c.NeverProvisioned() {
			sizes = append(sizes, SizeOf(c))
		}
	}
	if len(sizes) == 0 {
		return ""
	}
	smallest := slices.MinFunc(sizes, func(a, b resource.Quantity) int { return a.Cmp(b) })
	return smallest.String()
}
