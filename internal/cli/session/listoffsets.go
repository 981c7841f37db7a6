package session

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// The timestamps for which ListOffsets returns the log start offset and the high watermark.
const (
	LogStart = -2
	LogEnd   = -1
)

// ListOffsets returns the first offset at or after a timestamp, by topic and partition, or -1 where there is none. Unlike
// kadm, it queries only the given partitions, and fails if it lacks any of them.
func ListOffsets(ctx context.Context, client *kgo.Client, partitions kadm.TopicsSet, timestamp int64) (map[string]map[int32]int64, error) {
	offsets, err := queryLeaders(ctx, client, partitions,
		func(p *kmsg.ListOffsetsRequestTopicPartition, _ struct{}) { p.Timestamp = timestamp },
		func(p *kmsg.ListOffsetsResponseTopicPartition) int64 { return p.Offset })
	if err != nil {
		return nil, err
	}
	return offsets, nil
}

// Tails returns the tails of partitions, given by topic and index with the floors of nodeapi.RequestTail. The result lacks
// the partitions whose requests failed.
func Tails(ctx context.Context, client *kgo.Client, floors map[string]map[int32]int64) map[string]map[int32]nodeapi.Tail {
	tails, _ := queryLeaders(ctx, client, floors, func(p *kmsg.ListOffsetsRequestTopicPartition, floor int64) {
		p.Timestamp = LogEnd
		nodeapi.RequestTail(p, floor)
	}, nodeapi.TailOf)
	return tails
}

// queryLeaders sends 1 ListOffsets request to each leader. It returns the partitions that succeeded, and the first error.
func queryLeaders[Query, Result any](
	ctx context.Context, client *kgo.Client, queries map[string]map[int32]Query,
	encode func(*kmsg.ListOffsetsRequestTopicPartition, Query), decode func(*kmsg.ListOffsetsResponseTopicPartition) Result,
) (results map[string]map[int32]Result, first error) {
	request, results := kmsg.NewPtrListOffsetsRequest(), map[string]map[int32]Result{}
	for name, partitions := range queries {
		topic := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index, query := range partitions {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition = index
			encode(&p, query)
			topic.Partitions = append(topic.Partitions, p)
		}
		request.Topics, results[name] = append(request.Topics, topic), map[int32]Result{}
	}
	if len(queries) == 0 {
		return results, nil
	}
	for _, shard := range client.RequestSharded(ctx, request) {
		if shard.Err != nil {
			first = cmp.Or(first, fmt.Errorf("list offsets: %w", shard.Err))
			continue
		}
		for _, topic := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					first = cmp.Or(first, fmt.Errorf("list the offsets of %s/%d: %w", topic.Topic, p.Partition, err))
				} else if results[topic.Topic] != nil {
					results[topic.Topic][p.Partition] = decode(&p)
				}
			}
		}
	}
	return results, first
}
