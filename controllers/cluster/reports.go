package cluster

import "github.com/highwater-io/highwater/pkg/ident"

// nodeReports has one kind of lasting problem with replicas, which each node lists in full with every response. A node's
// entries outlast its connection. FactBook's mutex guards it.
type nodeReports[T comparable] map[ident.NodeID]nodeReport[T]

type nodeReport[T comparable] struct {
	// received is false until the node has responded. Until then, problems has only entries restored from statuses.
	received bool
	problems map[ident.TopicPartition]T
}

// replace stores a node's problems, and returns the partitions whose entries changed.
func (r nodeReports[T]) replace(node ident.NodeID, problems map[ident.TopicPartition]T) (changed []ident.TopicPartition) {
	before := r[node].problems
	r[node] = nodeReport[T]{received: true, problems: problems}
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

// restore adds a problem unless the node has responded.
func (r nodeReports[T]) restore(node ident.NodeID, partition ident.TopicPartition, problem T) {
	report := r[node]
	if report.received {
		return
	}
	if report.problems == nil {
		report.problems = map[ident.TopicPartition]T{}
		r[node] = report
	}
	report.problems[partition] = problem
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
