package cluster

import (
	"context"
	"net/url"
	"strconv"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// unreportedTransaction was overdue, and is missing from its leader's report. It may have ended, or the leader may be too new to
// know that it is overdue. The leader's view of the replica decides.
type unreportedTransaction struct {
	first ident.Offset
	ended bool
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

// settleTransactions reads the replicas that a node leads and that a reconciler has passed to TransactionEnded.
func (l *live) settleTransactions(ctx context.Context, n *watchedNode) {
	image := l.State().Image
	if image == nil {
		return
	}
	for _, ref := range refsOf(image, l.facts.unsettledTransactions(image, n.id)) {
		var view nodeapi.Broker
		if n.get(ctx, selectedReplicasRoute, url.Values{"topic": {ref.Topic}, "index": {strconv.Itoa(int(ref.Index))}}, &view) != nil {
			return
		}
		if len(view.Replicas) == 1 && l.facts.SettleTransaction(&view.Replicas[0]) {
			l.notify(Change{ReplicaSet: l.replicaSet, Single: []PartitionRef{ref}})
		}
	}
}
