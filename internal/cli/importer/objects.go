package importer

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
)

// manyPartitions is the size of a cluster above which a broker's failure takes about a minute to reach all Partitions.
const manyPartitions = 5000

// choosePartitionObjects sets the requested value, or None for large clusters. It goes on the ReplicaSet if that is
// imported too, so that later Topics follow it.
func choosePartitionObjects(sets []*hwv1alpha1.ReplicaSet, topics []*hwv1alpha1.Topic,
	requested hwv1alpha1.PartitionObjects, r *report) {
	byCluster := map[types.NamespacedName][]*hwv1alpha1.Topic{}
	var clusters []types.NamespacedName
	for _, set := range sets {
		clusters = append(clusters, types.NamespacedName{Namespace: set.Namespace, Name: set.Name})
	}
	for _, t := range topics {
		if byCluster[t.ReplicaSetKey()] = append(byCluster[t.ReplicaSetKey()], t); !slices.Contains(clusters,
			t.ReplicaSetKey()) {
			clusters = append(clusters, t.ReplicaSetKey())
		}
	}
	for i, key := range clusters {
		partitions, chosen := 0, requested
		for _, t := range byCluster[key] {
			partitions += int(t.Spec.Partitions)
		}
		if partitions > manyPartitions {
			chosen = cmp.Or(requested, hwv1alpha1.PartitionObjectsNone)
		}
		where := "spec.partitionObjects of each Topic"
		switch {
		case chosen == "":
			continue
		case i < len(sets):
			where, sets[i].Spec.Defaults = "spec.defaults.partitionObjects", cmp.Or(sets[i].Spec.Defaults,
				&hwv1alpha1.Defaults{})
			sets[i].Spec.Defaults.PartitionObjects = chosen
		default:
			for _, t := range byCluster[key] {
				t.Spec.PartitionObjects = chosen
			}
		}
		if requested == "" {
			r.add(note, "ReplicaSet "+key.Name, "set %s to None, because the topics have %d partitions, more than %d. "+
				"Each Topic then reports its own partitions; pass --partition-objects=All for a Partition object for "+
				"each",
				where, partitions, manyPartitions)
		}
	}
}
