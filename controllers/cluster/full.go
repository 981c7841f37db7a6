package cluster

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// SetFull replaces a node's full partitions, and returns the partitions whose entries changed.
func (b *FactBook) SetFull(node ident.NodeID, list []nodeapi.FullPartition) (changed []ident.TopicPartition) {
	limits := map[ident.TopicPartition]int64{}
	for _, p := range list[:min(len(list), nodeapi.MaxFullPartitions)] {
		limits[ident.TopicPartition{Topic: p.TopicID, Index: p.Index}] = p.LimitBytes
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.full.replace(node, limits)
}

// ReachedLimit returns the size limit at which a node last reported a partition as full, or 0. responded is false until
// the node's first response.
func (b *FactBook) ReachedLimit(id ident.TopicPartition, node ident.NodeID) (bytes int64, responded bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	limits, responded := b.full[node]
	return limits[id], responded
}

// takeFull notifies about the partitions whose entries changed.
func (l *live) takeFull(node ident.NodeID, list []nodeapi.FullPartition) {
	if refs := l.refsOf(l.facts.SetFull(node, list)); len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Full: refs})
	}
}
