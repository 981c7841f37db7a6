package group

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

// partitions is a sorted set. Its methods never modify it, so sets can share memory.
type partitions []ident.TopicPartition

// newPartitions sorts a list in place and removes duplicates. The result can have spare capacity.
func newPartitions(list []ident.TopicPartition) partitions {
	slices.SortFunc(list, ident.TopicPartition.Compare)
	return slices.Compact(list)
}

func (s partitions) has(p ident.TopicPartition) bool {
	_, found := slices.BinarySearchFunc(s, p, ident.TopicPartition.Compare)
	return found
}

func (s partitions) overlaps(other partitions) bool { return slices.ContainsFunc(s, other.has) }

// split separates the partitions that match from the rest.
func (s partitions) split(match func(ident.TopicPartition) bool) (matching, rest partitions) {
	for _, p := range s {
		if match(p) {
			matching = append(matching, p)
		} else {
			rest = append(rest, p)
		}
	}
	return matching, rest
}

func (s partitions) within(other partitions) bool {
	return !slices.ContainsFunc(s, func(p ident.TopicPartition) bool { return !other.has(p) })
}

func (s partitions) union(other partitions) partitions {
	return newPartitions(slices.Concat(s, other))
}
