package cluster

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// SetQueues replaces a node's blocked queues, and returns the partitions whose entries changed.
func (b *FactBook) SetQueues(node ident.NodeID, list []nodeapi.BlockedQueue) (changed []ident.TopicPartition) {
	blocked := map[ident.TopicPartition]nodeapi.BlockedQueue{}
	for _, q := range list[:min(len(list), nodeapi.MaxBlockedQueues)] {
		blocked[ident.TopicPartition{Topic: q.TopicID, Index: q.Index}] = q
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.queues.replace(node, blocked)
}

// BlockedQueue returns what a node last reported for a partition, which is zero if no queue was blocked there.
// responded is false until the node's first response.
func (b *FactBook) BlockedQueue(id ident.TopicPartition, node ident.NodeID) (q nodeapi.BlockedQueue, responded bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	blocked, responded := b.queues[node]
	return blocked[id], responded
}

// takeQueues notifies about the partitions whose entries changed.
func (l *live) takeQueues(node ident.NodeID, list []nodeapi.BlockedQueue) {
	if refs := l.refsOf(l.facts.SetQueues(node, list)); len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Queues: refs})
	}
}
