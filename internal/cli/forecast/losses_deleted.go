package forecast

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/kafka/deletedtopic"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// compareDeletedTopics adds the deleted topics of which a partition loses its best replicas, because their brokers are
// removed or get new volumes. The operator neither copies those replicas nor waits for them.
func (l *losses) compareDeletedTopics(old, image *metadata.Image) {
	keepsVolume := func(id ident.NodeID) bool {
		before, _ := old.Broker(id)
		after, registered := image.Broker(id)
		return registered && slices.Equal(before.LogDirs, after.LogDirs)
	}
	for _, t := range deletedtopic.All(old) {
		held := t.Held(old)
		var lost []int32
		for index, p := range t.Assignment(old) {
			// A broker that has yet to report probably has its replica.
			unreported := slices.DeleteFunc(p.InSync, func(id ident.NodeID) bool { return !slices.Contains(held.Needed, id) })
			holders := slices.Concat(held.Partitions[index].ISR, unreported)
			if len(holders) > 0 && !slices.ContainsFunc(holders, keepsVolume) {
				lost = append(lost, int32(index))
			}
		}
		l.add(len(lost) > 0, RecordsDeleted, "the deletion of topic %s (id %s) can no longer be undone completely, because the replicas of %s are discarded",
			t.Name, t.ID, deletedtopic.List("partition", lost))
	}
}
