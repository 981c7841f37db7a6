package cluster

import (
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodefact"
)

// SetTransactions replaces a node's overdue transactions, and returns the partitions whose entries changed.
func (b *FactBook) SetTransactions(node ident.NodeID, list []nodefact.OverdueTransaction) (changed []ident.TopicPartition) {
	overdue := map[ident.TopicPartition]nodefact.OverdueTransaction{}
	for _, t := range list[:min(len(list), nodefact.MaxOverdueTransactions)] {
		overdue[ident.TopicPartition{Topic: t.TopicID, Index: t.Index}] = t
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.transactions.replace(node, overdue)
}

// RestoreTransaction is RestoreCompaction for an overdue transaction.
func (b *FactBook) RestoreTransaction(node ident.NodeID, t nodefact.OverdueTransaction) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.transactions.restore(node, ident.TopicPartition{Topic: t.TopicID, Index: t.Index}, t)
}

// Transaction returns the overdue transaction that a node last reported for its replica of a partition.
func (b *FactBook) Transaction(partition ident.TopicPartition, node ident.NodeID) (nodefact.OverdueTransaction, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t, found := b.transactions[node].problems[partition]
	return t, found
}

// takeTransactions notifies about the partitions whose entries changed.
func (l *live) takeTransactions(node ident.NodeID, list []nodefact.OverdueTransaction) {
	if refs := l.refsOf(l.facts.SetTransactions(node, list)); len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Transactions: refs})
	}
}
