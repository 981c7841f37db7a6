package assignor

import (
	"cmp"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Range gives each subscriber a contiguous range of each topic. Topics with the same subscribers and partition count
// are co-partitioned. Static members come first, by instance id, so that they keep their ranges across restarts.
func Range(topics []Topic, members []Member) [][]ident.TopicPartition {
	assigned := make([][]ident.TopicPartition, len(members))
	subscribers := newSubscribers(topics, members, func(a, b int) int {
		return compareForRange(&members[a], &members[b])
	})
	for t := range topics {
		list, next := subscribers.of(t), int32(0)
		for i, m := range list[:min(len(list), int(topics[t].Partitions))] {
			remaining := int32(len(list) - i)
			for end := next + (topics[t].Partitions-next+remaining-1)/remaining; next < end; next++ {
				assigned[m] = append(assigned[m], ident.TopicPartition{Topic: topics[t].ID, Index: next})
			}
		}
	}
	return assigned
}

func compareForRange(a, b *Member) int {
	switch {
	case a.InstanceID != "" && b.InstanceID == "":
		return -1
	case a.InstanceID == "" && b.InstanceID != "":
		return 1
	}
	return cmp.Or(cmp.Compare(a.InstanceID, b.InstanceID), cmp.Compare(a.ID, b.ID))
}
