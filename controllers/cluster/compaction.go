package cluster

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// compactionReport has one node's compaction problems. It outlasts the node's connection.
type compactionReport struct {
	// received is false until the node has responded. Until then, problems has only entries restored from statuses.
	received bool
	problems map[ident.TopicPartition]nodefact.CompactionProblem
}

// SetCompaction replaces a node's compaction problems, and returns the partitions whose entries changed.
func (b *FactBook) SetCompaction(node ident.NodeID, list []nodefact.CompactionProblem) (changed []ident.TopicPartition) {
	problems := map[ident.TopicPartition]nodefact.CompactionProblem{}
	for _, p := range list[:min(len(list), nodefact.MaxCompactionProblems)] {
		problems[ident.TopicPartition{Topic: p.TopicID, Index: p.Index}] = p
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.compaction[node].problems
	b.compaction[node] = compactionReport{received: true, problems: problems}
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

// RestoreCompaction records a problem that a Partition's status shows, unless the node has responded since the operator
// started. The problem then lasts until the node's first response, for which SetCompaction returns its partition.
func (b *FactBook) RestoreCompaction(node ident.NodeID, p nodefact.CompactionProblem) {
	b.mu.Lock()
	defer b.mu.Unlock()
	report := b.compaction[node]
	if report.received {
		return
	}
	if report.problems == nil {
		report.problems = map[ident.TopicPartition]nodefact.CompactionProblem{}
		b.compaction[node] = report
	}
	report.problems[ident.TopicPartition{Topic: p.TopicID, Index: p.Index}] = p
}

// Compaction returns the problem that a node last reported for its replica of a partition.
func (b *FactBook) Compaction(partition ident.TopicPartition, node ident.NodeID) (nodefact.CompactionProblem, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, found := b.compaction[node].problems[partition]
	return p, found
}

// takeCompaction notifies about the partitions whose entries changed. It skips a topic that is not in the image yet,
// because the topic's arrival causes a notification.
func (l *live) takeCompaction(node ident.NodeID, list []nodefact.CompactionProblem) {
	changed := l.facts.SetCompaction(node, list)
	image := l.State().Image
	if image == nil {
		return
	}
	var refs []PartitionRef
	for _, partition := range changed {
		if topic, found := image.TopicByID(partition.Topic); found {
			refs = append(refs, PartitionRef{Topic: topic.Name, Index: partition.Index})
		}
	}
	if len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Compaction: refs})
	}
}
