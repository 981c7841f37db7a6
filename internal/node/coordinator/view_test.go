package coordinator

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

func TestMetadataIsAppliedWhileAShardIsLocked(t *testing.T) {
	withRig(t, func(r *rig) {
		create := func(id ident.UUID) {
			r.publish(&metadata.TopicRecord{Name: "orders", TopicID: id}, &metadata.PartitionRecord{TopicID: id, Replicas: []ident.NodeID{0}, ISR: []ident.NodeID{0}})
		}
		expectOffsets := func(want int) {
			t.Helper()
			got := 0
			r.groups.Each(func(s *group.Shard) {
				for _, g := range s.Summaries() {
					got += len(g.Positions)
				}
			})
			if got != want {
				r.t.Fatalf("got %d offsets, want %d", got, want)
			}
		}
		// The applier would deadlock here if it needed the shard's lock.
		r.groups.Each(func(*group.Shard) { create(ident.UUID{7}) })
		req := &kmsg.OffsetCommitRequest{Version: 9, Group: "g", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "orders", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}}
		r.groups.Each(func(s *group.Shard) {
			s.OffsetCommit(r.groups.runtime.now(), req, func(*kmsg.OffsetCommitResponse, *kerr.Error) {})
		})
		expectOffsets(1)

		// The shard never sees the image without the topic.
		r.groups.Each(func(*group.Shard) {
			r.publish(&metadata.RemoveTopicRecord{TopicID: ident.UUID{7}})
			create(ident.UUID{8})
		})
		expectOffsets(0)
	})
}
