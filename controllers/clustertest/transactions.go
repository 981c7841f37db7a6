package clustertest

import (
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// ReportTransactions replaces a node's overdue transactions, which must all be of one topic.
func (c *Cluster) ReportTransactions(node ident.NodeID, topic string, overdue ...nodeapi.OverdueTransaction) {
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

// EndTransaction has a partition's leader respond that it has no transaction, and reports whether a reconciler was waiting for that.
func (c *Cluster) EndTransaction(topic string, index int32) bool {
	view := &nodeapi.Replica{TopicID: c.TopicID(topic), Index: index, Role: nodeapi.RoleLeader}
	c.mu.Lock()
	awaited := c.facts.SettleTransaction(view)
	c.mu.Unlock()
	c.broadcast(cluster.Change{Transactions: []cluster.PartitionRef{{Topic: topic, Index: index}}})
	return awaited
}
