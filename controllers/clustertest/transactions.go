package clustertest

import (
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// ReportTransactions replaces a node's overdue transactions, which must all be of one topic.
func (c *Cluster) ReportTransactions(node ident.NodeID, topic string, overdue ...nodefact.OverdueTransaction) {
	for i := range overdue {
		overdue[i].TopicID = c.TopicID(topic)
	}
	var refs []cluster.PartitionRef
	c.mu.Lock()
	for _, partition := range c.facts.SetTransactions(node, overdue) {
		refs = append(refs, cluster.PartitionRef{Topic: topic, Index: partition.Index})
	}
	c.mu.Unlock()
	c.broadcast(cluster.Change{Transactions: refs})
}
