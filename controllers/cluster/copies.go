package cluster

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// copies is what nodes told of copies that come and of copies that go. It is the part of a FactBook that its lock guards.
type copies struct {
	progress map[replicaKey]int // percent
	deleted  map[replicaKey]int32
	settled  map[ident.NodeID]settled
	// awaited are copies that somebody asked for and of which nobody knows yet that they are gone, with the metadata
	// offset as of which that is to be known.
	awaited map[replicaKey]ident.Offset
}

// settled is what a node has still to delete as of an offset of the metadata.
type settled struct {
	asOf ident.Offset
	left []nodeapi.Leftover
}

func newCopies() copies {
	return copies{map[replicaKey]int{}, map[replicaKey]int32{}, map[ident.NodeID]settled{}, map[replicaKey]ident.Offset{}}
}

func (c copies) add(node ident.NodeID, f nodeapi.Fact) bool {
	tp := ident.TopicPartition{Topic: f.TopicID, Index: f.Index}
	switch f.Kind {
	case nodeapi.ReplicaCopying:
		key := replicaKey{tp, f.Replica}
		before, known := c.progress[key]
		makeRoom(c.progress, key) // it costs a message its percentage
		c.progress[key] = f.Percent
		return !known || before != f.Percent
	case nodeapi.ReplicaDeleted:
		key := replicaKey{tp, node}
		delete(c.progress, key)
		makeRoom(c.deleted, key) // what a node has still to delete says so too
		c.deleted[key] = max(c.deleted[key], f.PartitionEpoch)
		return true
	}
	return false
}

// makeRoom drops some other key when one more would be too many.
func makeRoom[V any](m map[replicaKey]V, key replicaKey) {
	if _, known := m[key]; known || len(m) < maxPartitions {
		return
	}
	for other := range m {
		delete(m, other)
		return
	}
}

// Copied is how much of the leader's log a replica that is being added has, in percent, as the leader told last.
func (b *FactBook) Copied(partition ident.TopicPartition, replica ident.NodeID) (percent int, known bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	percent, known = b.copies.progress[replicaKey{partition, replica}]
	return percent, known
}

// Deleted says whether a node's copy of a partition is gone from its disk: the node told that it deleted one after the
// partition epoch at which it had a replica last, or that it has none, as of metadata that says that it is to have none.
// Who is told that it is not hears of a change.
func (b *FactBook) Deleted(partition ident.TopicPartition, node ident.NodeID, lastEpoch int32, asOf ident.Offset) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	key := replicaKey{partition, node}
	epoch, told := b.copies.deleted[key]
	if told && epoch > lastEpoch || b.copies.settled[node].without(partition, asOf) {
		delete(b.copies.awaited, key)
		return true
	}
	if len(b.copies.awaited) < maxPartitions {
		b.copies.awaited[key] = asOf
	}
	return false
}

func (s settled) without(partition ident.TopicPartition, asOf ident.Offset) bool {
	return s.asOf >= asOf && s.asOf > 0 && !slices.Contains(s.left, nodeapi.Leftover{TopicID: partition.Topic, Index: partition.Index})
}

// Settled notes what a node has still to delete, as of an offset of the metadata, and returns the partitions of which
// somebody waits to hear that their copy there is gone. An offset of 0 says nothing.
func (b *FactBook) Settled(node ident.NodeID, asOf ident.Offset, left []nodeapi.Leftover) (gone []ident.TopicPartition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := settled{asOf, left}
	b.copies.settled[node] = s
	for key, since := range b.copies.awaited {
		if key.node == node && s.without(key.TopicPartition, since) {
			gone = append(gone, key.TopicPartition)
			delete(b.copies.awaited, key)
		}
	}
	return gone
}
