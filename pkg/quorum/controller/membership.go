package controller

import (
	"maps"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// This file finds a broker's partitions by reading all of them. That is needed for a broker that changes its state or is slow,
// and for balancing leaders. Each affects a large share of the partitions, for which an index would cost more to update than a search does.

// isInSync reports whether a broker leads a partition or is in its ISR. ident.NoNode leads those without a leader.
func isInSync(p *metadata.Partition, id ident.NodeID) bool {
	return p.Leader == id || slices.Contains(p.ISR, id)
}

// partitionsWhere returns the matching partitions, sorted by topic ID and index.
func (s *state) partitionsWhere(matches func(*metadata.Partition) bool) (found []ident.TopicPartition) {
	for tp, p := range s.image.Partitions() {
		if matches(p) {
			found = append(found, tp)
		}
	}
	return found
}

func (s *state) inSyncOn(id ident.NodeID) []ident.TopicPartition {
	return s.partitionsWhere(func(p *metadata.Partition) bool { return isInSync(p, id) })
}

// electableOn adds to inSyncOn the partitions for which the broker is in the ELR or was the last leader.
func (s *state) electableOn(id ident.NodeID) []ident.TopicPartition {
	return s.partitionsWhere(func(p *metadata.Partition) bool {
		return isInSync(p, id) || slices.Contains(p.ELR, id) || slices.Contains(p.LastKnownELR, id)
	})
}

func (s *state) leaderless() []ident.TopicPartition { return s.inSyncOn(ident.NoNode) }

func (s *state) leadsAny(id ident.NodeID) bool {
	for _, p := range s.image.Partitions() {
		if p.Leader == id {
			return true
		}
	}
	return false
}

// electableBrokers returns, in order, the brokers that match for one of their electableOn partitions.
func (s *state) electableBrokers(matches func(ident.NodeID, *metadata.Partition) bool) []ident.NodeID {
	found := map[ident.NodeID]struct{}{}
	for _, p := range s.image.Partitions() {
		for _, ids := range [...][]ident.NodeID{{p.Leader}, p.ISR, p.ELR, p.LastKnownELR} {
			for _, id := range ids {
				if id != ident.NoNode && matches(id, p) {
					found[id] = struct{}{}
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}
