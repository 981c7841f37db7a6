package cluster

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// SetCompaction replaces a node's compaction problems, and returns the partitions whose entries changed.
func (b *FactBook) SetCompaction(node ident.NodeID, list []nodeapi.CompactionProblem) (changed []ident.TopicPartition) {
	problems := map[ident.TopicPartition]nodeapi.CompactionProblem{}
	for _, p := range list[:min(len(list), nodeapi.MaxCompactionProblems)] {
		problems[ident.TopicPartition{Topic: p.TopicID, Index: p.Index}] = p
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.compactionReported[node] = true
	return b.compaction.replace(node, problems)
}

// RestoreCompaction records a problem that a Partition's status shows, unless the node has responded since the operator
// started. The problem then lasts until the node's first response, for which SetCompaction returns its partition.
func (b *FactBook) RestoreCompaction(node ident.NodeID, p nodeapi.CompactionProblem) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.compactionReported[node] {
		return
	}
	if b.compaction[node] == nil {
		b.compaction[node] = map[ident.TopicPartition]nodeapi.CompactionProblem{}
	}
	b.compaction[node][ident.TopicPartition{Topic: p.TopicID, Index: p.Index}] = p
}

// Compaction returns the problem that a node last reported for its replica of a partition.
func (b *FactBook) Compaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.CompactionProblem, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p, found := b.compaction[node][partition]
	return p, found
}

// takeCompaction notifies about the partitions whose entries changed.
func (l *live) takeCompaction(node ident.NodeID, list []nodeapi.CompactionProblem) {
	if refs := l.refsOf(l.facts.SetCompaction(node, list)); len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Compaction: refs})
	}
}
