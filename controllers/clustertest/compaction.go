package clustertest

import (
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ReportCompaction replaces a node's compaction problems, which must all be of one topic.
func (c *Cluster) ReportCompaction(node ident.NodeID, topic string, problems ...nodeapi.CompactionProblem) {
	for i := range problems {
		problems[i].TopicID = c.TopicID(topic)
	}
	var refs []cluster.PartitionRef
	c.mu.Lock()
	for _, partition := range c.facts.SetCompaction(node, problems) {
		refs = append(refs, cluster.PartitionRef{Topic: topic, Index: partition.Index})
	}
	c.mu.Unlock()
	c.broadcast(cluster.Change{Compaction: refs})
}
