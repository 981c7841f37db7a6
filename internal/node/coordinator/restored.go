package coordinator

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// CommitRestored commits those of one group's offsets for whose partitions it has none. The check and the commit are atomic.
func (g *Groups) CommitRestored(ctx context.Context, topic string, offsets []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error) {
	var result nodeapi.RestoredCommit
	id, done := offsets[0].Group, make(chan *kerr.Error, 1)
	code := g.Do(id, func(s *group.Shard, now group.Time) {
		positions, sameType := s.Positions(id, offsets[0].Share)
		if result.Incompatible = !sameType; result.Incompatible {
			done <- nil
			return
		}
		absent := kmsg.OffsetCommitRequestTopic{Topic: topic}
		for _, o := range offsets {
			switch own, replicated := positions.Latest(topic, o.Partition); {
			case replicated:
				result.Differs = result.Differs || own.Offset != int64(o.Offset)
			case positions.Has(topic, o.Partition):
				done <- kerr.UnstableOffsetCommit
				return
			default: // The source's leader epochs mean nothing in the new topic.
				absent.Partitions = append(absent.Partitions, kmsg.OffsetCommitRequestTopicPartition{
					Partition: o.Partition, Offset: int64(o.Offset), LeaderEpoch: -1, Metadata: &o.Metadata,
				})
			}
		}
		result.Active = len(absent.Partitions) > 0 && s.HasMembers(id)
		if result.Active || len(absent.Partitions) == 0 {
			done <- nil
			return
		}
		positions.Store(now, []kmsg.OffsetCommitRequestTopic{absent}, func(code *kerr.Error) { done <- code })
	})
	if code == nil {
		select {
		case code = <-done:
		case <-ctx.Done():
			return nodeapi.RestoredCommit{}, ctx.Err()
		}
	}
	if code != nil {
		return nodeapi.RestoredCommit{}, code
	}
	return result, nil
}
