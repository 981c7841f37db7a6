package clustertest

import (
	"github.com/highwater-io/highwater/controllers/cluster"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// EditReport has a node send its last report with an edit.
func (c *Cluster) EditReport(node ident.NodeID, edit func(*nodeapi.Report)) {
	c.mu.Lock()
	report := c.facts.Report(node)
	edit(&report)
	change, changed := c.facts.SetReport(node, report).In(c.image)
	c.mu.Unlock()
	if changed {
		c.broadcast(change)
	}
}

// ReportCompaction replaces a node's compaction problems, which must all be of one topic.
func (c *Cluster) ReportCompaction(node ident.NodeID, topic string, problems ...nodeapi.CompactionProblem) {
	for i := range problems {
		problems[i].TopicID = c.TopicID(topic)
	}
	c.EditReport(node, func(r *nodeapi.Report) { r.Compaction = problems })
}

// ReportQueues replaces a node's blocked queues, which must all be of one topic.
func (c *Cluster) ReportQueues(node ident.NodeID, topic string, blocked ...nodeapi.BlockedQueue) {
	for i := range blocked {
		blocked[i].TopicID = c.TopicID(topic)
	}
	c.EditReport(node, func(r *nodeapi.Report) { r.Queues = blocked })
}

// ReportTransactions replaces a node's overdue transactions, which must all be of one topic.
func (c *Cluster) ReportTransactions(node ident.NodeID, topic string, overdue ...nodeapi.OverdueTransaction) {
	for i := range overdue {
		overdue[i].TopicID = c.TopicID(topic)
	}
	c.EditReport(node, func(r *nodeapi.Report) { r.Transactions = overdue })
}

// EndTransaction has a partition's leader respond that it has no transaction, and reports whether a reconciler was waiting for that.
func (c *Cluster) EndTransaction(topic string, index int32) bool {
	view := &nodeapi.Replica{TopicID: c.TopicID(topic), Index: index, Role: nodeapi.RoleLeader}
	c.mu.Lock()
	awaited := c.facts.SettleTransaction(view)
	c.mu.Unlock()
	c.broadcast(cluster.Change{Single: []cluster.PartitionRef{{Topic: topic, Index: index}}})
	return awaited
}

// Settle lets a node tell that it has looked through its disk, and what it has still to delete.
func (c *Cluster) Settle(node ident.NodeID, left ...nodeapi.Leftover) {
	c.mu.Lock()
	gone := c.facts.Settled(node, max(c.offset, 1), left)
	var topics []string
	for _, partition := range gone {
		if t, found := c.image.TopicByID(partition.Topic); found {
			topics = append(topics, t.Name)
		}
	}
	c.mu.Unlock()
	c.tell(topics, false)
}
