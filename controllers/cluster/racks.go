package cluster

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/resolved"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Racks has the rack of each node for which it is known.
type Racks map[int32]string

// RacksOf returns the racks that the brokers have registered. If the voters have no racks, it returns the zones that
// Kubernetes has copied to the pods' labels instead. image may be nil.
func RacksOf(rs *resolved.ReplicaSet, image *metadata.Image, pods map[int32]*corev1.Pod) Racks {
	racks, byRack := Racks{}, rs.Spec.Rack != nil && rs.Spec.Quorum.Mode == hwv1alpha1.QuorumCombined
	for id, pod := range pods {
		if zone := pod.Labels[corev1.LabelTopologyZone]; zone != "" && !byRack {
			racks[id] = zone
		}
	}
	if image != nil && byRack {
		for broker := range image.Brokers() {
			if broker.Rack != nil && *broker.Rack != "" {
				racks[int32(broker.ID)] = *broker.Rack
			}
		}
	}
	return racks
}

// Majority describes the rack that has a majority of the voters, or returns "". It also returns "" if there is only one
// voter or one rack, where surviving a rack's failure is not intended.
func (r Racks) Majority(voters []int32) string {
	names := slices.Compact(slices.Sorted(maps.Values(r)))
	if len(voters) < 2 || len(names) < 2 {
		return ""
	}
	for _, name := range names {
		inRack := slices.DeleteFunc(slices.Clone(voters), func(id int32) bool { return r[id] != name })
		if len(inRack) > len(voters)/2 {
			return fmt.Sprintf("rack %s has %d of the %d voters, so its failure stops the metadata quorum", name, len(inRack), len(voters))
		}
	}
	return ""
}
