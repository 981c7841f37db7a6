package source

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// The timestamps with which ListOffsets returns the ends of a log.
const (
	Earliest = -2
	Latest   = -1
)

// LastFetchWithNames is the last version of Fetch that needs no topic id.
const LastFetchWithNames = 12

// Partition reads one partition from its leader.
type Partition struct {
	Conn        *Conn
	Topic       string
	Index       int32
	LeaderEpoch int32
}

// Offset returns the offset for Earliest or Latest.
func (p Partition) Offset(ctx context.Context, timestamp int64) (offset ident.Offset, _ *nodeapi.MirrorProblem) {
	request, code := kmsg.NewPtrListOffsetsRequest(), kerr.UnknownServerError.Code
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
		{Partition: p.Index, CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: timestamp},
	}}}
	problem := Do(ctx, p.Conn, request, func(r *kmsg.ListOffsetsResponse) {
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 && r.Topics[0].Topic == p.Topic && r.Topics[0].Partitions[0].Partition == p.Index {
			offset, code = ident.Offset(r.Topics[0].Partitions[0].Offset), r.Topics[0].Partitions[0].ErrorCode
		}
	})
	return offset, cmp.Or(problem, ProblemOf(code, "a read of the partition"))
}

// Read passes the batches from an offset on to use.
func (p Partition) Read(ctx context.Context, from ident.Offset, maxBytes int32, use func(batches []byte)) *nodeapi.MirrorProblem {
	request, partition, code := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition(), kerr.UnknownServerError.Code
	partition.Partition, partition.CurrentLeaderEpoch, partition.FetchOffset, partition.PartitionMaxBytes = p.Index, p.LeaderEpoch, int64(from), maxBytes
	request.Version, request.MaxBytes = LastFetchWithNames, maxBytes
	request.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	problem := Do(ctx, p.Conn, request, func(r *kmsg.FetchResponse) {
		if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 && r.Topics[0].Topic == p.Topic && r.Topics[0].Partitions[0].Partition == p.Index {
			if code = r.Topics[0].Partitions[0].ErrorCode; code == 0 {
				use(r.Topics[0].Partitions[0].RecordBatches)
			}
		}
	})
	return cmp.Or(problem, ProblemOf(code, "a read of the partition"))
}
