package cluster

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

const (
	// transactionInterval is the pause between the queries about a transaction that is no longer reported as overdue.
	transactionInterval = 2 * time.Second
	// maxReplicaBytes limits the response about one replica.
	maxReplicaBytes = 1 << 20
)

// unreportedTransaction was overdue, and is missing from its leader's report. It may have ended, or the leader may be too new to
// know that it is overdue. The leader's view of the replica decides.
type unreportedTransaction struct {
	first ident.Offset
	ended bool
}

// SetTransactions replaces a node's overdue transactions, and returns the partitions whose entries changed.
func (b *FactBook) SetTransactions(node ident.NodeID, list []nodeapi.OverdueTransaction) (changed []ident.TopicPartition) {
	overdue := map[ident.TopicPartition]nodeapi.OverdueTransaction{}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range list[:min(len(list), nodeapi.MaxOverdueTransactions)] {
		overdue[ident.TopicPartition{Topic: t.TopicID, Index: t.Index}] = t
	}
	changed = b.transactions.replace(node, overdue)
	for _, partition := range changed {
		delete(b.unreported, partition)
	}
	return changed
}

// Transaction returns the overdue transaction that a node last reported for a partition.
func (b *FactBook) Transaction(partition ident.TopicPartition, node ident.NodeID) (nodeapi.OverdueTransaction, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t, found := b.transactions[node][partition]
	return t, found
}

// TransactionEnded reports whether a partition's leader has confirmed that the transaction from an offset no longer holds back
// the last stable offset. Until then the leader is queried in the background, and a Change follows.
func (b *FactBook) TransactionEnded(partition ident.TopicPartition, first ident.Offset) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if t, known := b.unreported[partition]; !known || t.first != first {
		b.unreported[partition] = unreportedTransaction{first: first}
	}
	return b.unreported[partition].ended
}

// SettleTransaction takes a view of a replica, and reports whether that has changed the result of TransactionEnded.
func (b *FactBook) SettleTransaction(view *nodeapi.Replica) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	partition := ident.TopicPartition{Topic: view.TopicID, Index: view.Index}
	t, known := b.unreported[partition]
	if !known || t.ended || view.Role != nodeapi.RoleLeader || view.Transaction != nil && view.Transaction.FirstOffset <= t.first {
		return false
	}
	b.unreported[partition] = unreportedTransaction{first: t.first, ended: true}
	return true
}

// unsettledTransactions returns the partitions about which a node must be queried, and forgets deleted ones.
func (b *FactBook) unsettledTransactions(image *metadata.Image, node ident.NodeID) (partitions []ident.TopicPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, t := range b.unreported {
		if p, exists := image.Partition(id); !exists {
			delete(b.unreported, id)
		} else if p.Leader == node && !t.ended {
			partitions = append(partitions, id)
		}
	}
	return partitions
}

// takeTransactions notifies about the partitions whose entries changed.
func (l *live) takeTransactions(node ident.NodeID, list []nodeapi.OverdueTransaction) {
	if refs := l.refsOf(l.facts.SetTransactions(node, list)); len(refs) > 0 {
		l.notify(Change{ReplicaSet: l.replicaSet, Transactions: refs})
	}
}

// settleTransactions reads the replicas that a node leads and that a reconciler has passed to TransactionEnded.
func (l *live) settleTransactions(ctx context.Context, image *metadata.Image, node ident.NodeID, address string) {
	for _, ref := range l.refsOf(l.facts.unsettledTransactions(image, node)) {
		var view nodeapi.Broker
		query := url.Values{"topic": {ref.Topic}, "index": {strconv.Itoa(int(ref.Index))}}
		if err := l.getJSON(ctx, url.URL{Host: address, Path: nodeapi.ReplicasPath, RawQuery: query.Encode()}, maxReplicaBytes, &view); err != nil {
			l.log.V(1).Info("failed to check an overdue transaction", "address", address, "error", err.Error())
			return
		}
		if len(view.Replicas) == 1 && l.facts.SettleTransaction(&view.Replicas[0]) {
			l.notify(Change{ReplicaSet: l.replicaSet, Transactions: []PartitionRef{ref}})
		}
	}
}
