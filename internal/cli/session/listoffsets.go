package session

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The timestamps for which ListOffsets returns the log start offset and the high watermark.
const (
	LogStart = -2
	LogEnd   = latestOffset
)

// ListOffsets returns the first offset at or after a timestamp, by topic and partition, or -1 where there is none. Unlike
// kadm, it queries only the given partitions, with 1 request to each leader, and fails if it lacks any of them.
func ListOffsets(ctx context.Context, client *kgo.Client, partitions kadm.TopicsSet, timestamp int64) (map[string]map[int32]int64, error) {
	request, offsets := kmsg.NewPtrListOffsetsRequest(), map[string]map[int32]int64{}
	for name, indexes := range partitions {
		topic := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index := range indexes {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = index, timestamp
			topic.Partitions = append(topic.Partitions, p)
		}
		request.Topics, offsets[name] = append(request.Topics, topic), map[int32]int64{}
	}
	if len(partitions) == 0 {
		return offsets, nil
	}
	for _, shard := range client.RequestSharded(ctx, request) {
		if shard.Err != nil {
			return nil, fmt.Errorf("list offsets: %w", shard.Err)
		}
		for _, topic := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, fmt.Errorf("list the offsets of %s/%d: %w", topic.Topic, p.Partition, err)
				}
				offsets[topic.Topic][p.Partition] = p.Offset
			}
		}
	}
	return offsets, nil
}
