package placement

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Partition is the state of an existing partition.
type Partition struct {
	Replicas []ident.NodeID // without those that are being removed
	Adding   []ident.NodeID
	ISR      []ident.NodeID
	Leader   ident.NodeID
}

// Forget subtracts an assignment from the load.
func (p *Placer) Forget(replicas []ident.NodeID) {
	indexes := p.indexes(replicas)
	p.topic.add(indexes, -1)
	p.cluster.add(indexes, -1)
}

// Change returns the assignment of a partition with another replication factor, and counts it. The load should not
// include the partition. It keeps as many replicas as it can, and at least 1. The result is shorter than factor if there
// are too few brokers.
func (p *Placer) Change(partition Partition, factor int) []ident.NodeID {
	kept := slices.Clone(partition.Replicas)
	for len(kept) > max(factor, 1) {
		i := p.mostDispensable(partition, kept)
		kept = slices.Delete(kept, i, i+1)
	}
	replicas := p.addFollowers(p.indexes(kept), factor, replicaCount)
	if len(replicas) != len(partition.Replicas) {
		p.chooseSuccessor(replicas, successorRules{
			measure: replicaCount,
			mayReplace: func(broker, follower int) bool {
				id, replaced := p.brokers[broker].ID, p.brokers[follower].ID
				return !slices.Contains(kept, replaced) ||
					slices.Contains(partition.Replicas, id) && p.standing(partition, id) == p.standing(partition, replaced)
			},
			tieBreak: func(b int) (int, int) { return boolInt(!slices.Contains(replicas, b)), slices.Index(replicas, b) },
		})
	}
	return p.commit(replicas, slices.DeleteFunc(kept, func(id ident.NodeID) bool { return p.index(id) != unlisted }))
}

// mostDispensable returns the position of the replica to remove: by standing, then the one that shares its rack with
// the most others, then the one on the fullest broker.
func (p *Placer) mostDispensable(partition Partition, replicas []ident.NodeID) (position int) {
	indexes := p.indexes(replicas)
	var highest cost
	for i, b := range indexes {
		c := p.standing(partition, replicas[i])
		if b != unlisted {
			c[4], c[5], c[6] = p.inRackOf(b, indexes), p.topic.replicas[b], p.cluster.replicas[b]
		}
		if i == 0 || slices.Compare(c[:], highest[:]) >= 0 {
			position, highest = i, c
		}
	}
	return position
}

// standing is highest for a replica without data, then for one on an unlisted or unavailable broker, then for one that
// is out of sync. It is lowest for the leader, followed by the preferred leader.
func (p *Placer) standing(partition Partition, id ident.NodeID) cost {
	outOfSync, availability, role := !slices.Contains(partition.ISR, id), 2, 2
	if b := p.index(id); b != unlisted {
		availability = boolInt(!p.brokers[b].Live)
	}
	switch id {
	case partition.Leader:
		role = 0
	case partition.Replicas[0]:
		role = 1
	}
	return cost{boolInt(outOfSync && slices.Contains(partition.Adding, id)), availability, boolInt(outOfSync), role}
}

func (p *Placer) index(id ident.NodeID) int {
	return slices.IndexFunc(p.brokers, func(b Broker) bool { return b.ID == id })
}

func (p *Placer) indexes(ids []ident.NodeID) []int {
	indexes := make([]int, len(ids))
	for i, id := range ids {
		indexes[i] = p.index(id)
	}
	return indexes
}
