package source

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// lastFetchWithNames is the last version of Fetch that needs no topic id.
const lastFetchWithNames = 12

// maxThrottle limits the pause that a source can demand.
const maxThrottle = 30 * time.Second

// Partition is one partition of a request to its leader. Only Fetch uses TopicID, which may be zero, Offset and MaxBytes.
type Partition struct {
	Topic              string
	TopicID            ident.UUID
	Index, LeaderEpoch int32
	Offset             ident.Offset
	MaxBytes           int32
}

type partitionKey struct {
	topic string
	id    ident.UUID
	index int32
}

// ReadProblem returns nil for the error code 0 of a partition.
func ReadProblem(code int16) *nodeapi.MirrorProblem {
	return ProblemOf(code, "a read of the partition")
}

// Listed is the result of ListOffsets for one partition.
type Listed struct {
	Offset ident.Offset
	Code   int16
}

// ListBounds returns the log start offset and the high watermark of each partition. It requests the start first, so that it is
// never beyond the end.
func ListBounds(ctx context.Context, c *Conn, partitions []Partition) (starts, ends []Listed, problem *nodeapi.MirrorProblem) {
	const earliest, latest = -2, -1
	if starts, problem = listOffsets(ctx, c, partitions, earliest); problem == nil {
		ends, problem = listOffsets(ctx, c, partitions, latest)
	}
	return starts, ends, problem
}

func listOffsets(ctx context.Context, c *Conn, partitions []Partition, timestamp int64) ([]Listed, *nodeapi.MirrorProblem) {
	request, topics := kmsg.NewPtrListOffsetsRequest(), map[string]int{}
	results, positions := make([]Listed, len(partitions)), make(map[partitionKey]int, len(partitions))
	for i, p := range partitions {
		if _, listed := topics[p.Topic]; !listed {
			topics[p.Topic] = len(request.Topics)
			request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		topic := &request.Topics[topics[p.Topic]]
		topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Index, CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: timestamp})
		results[i].Code, positions[partitionKey{topic: p.Topic, index: p.Index}] = kerr.UnknownServerError.Code, i
	}
	return results, Do(ctx, c, request, func(r *kmsg.ListOffsetsResponse) {
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				if i, requested := positions[partitionKey{topic: topic.Topic, index: p.Partition}]; requested {
					results[i] = Listed{ident.Offset(p.Offset), p.ErrorCode}
				}
			}
		}
	})
}

// Fetch passes the response for each partition to use at most once, with its position. The source fills the response in the
// order of the partitions. If it omits one, Fetch returns a problem, or the throttle time to wait before the next fetch.
func Fetch(ctx context.Context, c *Conn, partitions []Partition, maxBytes int32, maxWait time.Duration, use func(int, *kmsg.FetchResponseTopicPartition),
) (throttle time.Duration, _ *nodeapi.MirrorProblem) {
	request, pending := kmsg.NewPtrFetchRequest(), make(map[partitionKey]int, 2*len(partitions))
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes = int32(maxWait.Milliseconds()), 1, maxBytes
	for i, p := range partitions {
		if n := len(request.Topics); n == 0 || request.Topics[n-1].Topic != p.Topic {
			request.Topics = append(request.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.TopicID})
		}
		entry, topic := kmsg.NewFetchRequestTopicPartition(), &request.Topics[len(request.Topics)-1]
		entry.Partition, entry.CurrentLeaderEpoch, entry.FetchOffset, entry.PartitionMaxBytes = p.Index, p.LeaderEpoch, int64(p.Offset), p.MaxBytes
		if topic.Partitions = append(topic.Partitions, entry); p.TopicID.IsZero() {
			request.Version = lastFetchWithNames
		} else {
			pending[partitionKey{id: p.TopicID, index: p.Index}] = i
		}
		pending[partitionKey{topic: p.Topic, index: p.Index}] = i
	}
	var rejected *nodeapi.MirrorProblem
	problem := Do(ctx, c, request, func(r *kmsg.FetchResponse) {
		if rejected = ProblemOf(r.ErrorCode, "a fetch"); rejected != nil {
			return
		}
		omitted := len(partitions)
		for _, topic := range r.Topics {
			for i, p := range topic.Partitions {
				key := partitionKey{topic.Topic, topic.TopicID, p.Partition}
				if position, requested := pending[key]; requested {
					delete(pending, key)
					omitted--
					use(position, &topic.Partitions[i])
				}
			}
		}
		// Without a fetch session, Kafka omits partitions only from a throttled response, which is empty (KIP-219).
		if omitted > 0 && r.ThrottleMillis > 0 {
			throttle = min(time.Duration(r.ThrottleMillis)*time.Millisecond, maxThrottle)
		} else if omitted > 0 {
			rejected = nodeapi.Problemf(nodeapi.MirrorInvalid, "the response of %s to Fetch omits the partition; check that broker and any proxy in front of it", c.address)
		}
	})
	return throttle, cmp.Or(problem, rejected)
}
