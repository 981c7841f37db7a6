package cluster

import "github.com/highwater-io/highwater/pkg/ident"

// nodeReports has one kind of lasting problem with replicas, which each node lists in full with every response. A node's
// entries outlast its connection. FactBook's mutex guards it.
type nodeReports[T comparable] map[ident.NodeID]map[ident.TopicPartition]T

// replace stores a node's problems, and returns the partitions whose entries changed.
func (r nodeReports[T]) replace(node ident.NodeID, problems map[ident.TopicPartition]T) (changed []ident.TopicPartition) {
	before := r[node]
	r[node] = problems
	for partition, p := range problems {
		if before[partition] != p {
			changed = append(changed, partition)
		}
	}
	for partition := range before {
		if _, remains := problems[partition]; !remains {
			changed = append(changed, partition)
		}
	}
	return changed
}

// refsOf names partitions. It skips a topic that is not in the image yet, because the topic's arrival causes a notification.
func (l *live) refsOf(partitions []ident.TopicPartition) (refs []PartitionRef) {
	image := l.State().Image
	if image == nil {
		return nil
	}
	for _, partition := range partitions {
		if topic, found := image.TopicByID(partition.Topic); found {
			refs = append(refs, PartitionRef{Topic: topic.Name, Index: partition.Index})
		}
	}
	return refs
}
