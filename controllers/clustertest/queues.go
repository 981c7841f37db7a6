package clustertest

import (
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ReportQueues replaces a node's blocked queues, which must all be of one topic.
func (c *Cluster) ReportQueues(node ident.NodeID, topic string, blocked ...nodeapi.BlockedQueue) {
	for i := range blocked {
		blocked[i].TopicID = c.TopicID(topic)
	}
	var refs []cluster.PartitionRef
	c.mu.Lock()
	for _, partition := range c.facts.SetQueues(node, blocked) {
		refs = append(refs, cluster.PartitionRef{Topic: topic, Index: partition.Index})
	}
	c.mu.Unlock()
	c.broadcast(cluster.Change{Queues: refs})
}
