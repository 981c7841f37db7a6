package coordinator

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/group"
)

// CommitRestored commits those of one group's offsets for whose partitions it has none. The check and the commit are atomic.
func (g *Groups) CommitRestored(ctx context.Context, topic string, offsets []nodeapi.RestoredOffset) (nodeapi.RestoredCommit, error) {
	var result nodeapi.RestoredCommit
	id, done := offsets[0].Group, make(chan *kerr.Error, 1)
	code := g.Do(id, func(s *group.Shard, now group.Time) {
		absent := kmsg.OffsetCommitRequestTopic{Topic: topic}
		for _, o := range offsets {
			switch own, replicated := s.LatestCommit(id, topic, o.Partition); {
			case replicated:
				result.Differs = result.Differs || own.Offset != int64(o.Offset)
			case s.HasCommit(id, topic, o.Partition):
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
		request := kmsg.NewPtrOffsetCommitRequest()
		request.Version, request.Group, request.Topics = request.MaxVersion(), id, []kmsg.OffsetCommitRequestTopic{absent}
		s.OffsetCommit(now, request, func(response *kmsg.OffsetCommitResponse, code *kerr.Error) {
			if code == nil {
				for _, p := range response.Topics[0].Partitions {
					code = cmp.Or(code, kerr.TypedErrorForCode(p.ErrorCode))
				}
			}
			done <- code
		})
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
