package session

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/nodeapi"
)

// latestOffset is the timestamp with which ListOffsets asks for the high watermark.
const latestOffset = -1

// Tails asks the leaders for the tails of partitions, given by topic and index with the floors of nodeapi.RequestTail. The
// result lacks the partitions whose requests failed.
func Tails(ctx context.Context, client *kgo.Client, floors map[string]map[int32]int64) map[string]map[int32]nodeapi.Tail {
	request, tails := kmsg.NewPtrListOffsetsRequest(), map[string]map[int32]nodeapi.Tail{}
	for name, partitions := range floors {
		topic := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index, floor := range partitions {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = index, latestOffset
			nodeapi.RequestTail(&p, floor)
			topic.Partitions = append(topic.Partitions, p)
		}
		request.Topics, tails[name] = append(request.Topics, topic), map[int32]nodeapi.Tail{}
	}
	if len(floors) == 0 {
		return tails
	}
	for _, shard := range client.RequestSharded(ctx, request) {
		if response, ok := shard.Resp.(*kmsg.ListOffsetsResponse); ok && shard.Err == nil {
			for _, topic := range response.Topics {
				for _, p := range topic.Partitions {
					if p.ErrorCode == 0 && tails[topic.Topic] != nil {
						tails[topic.Topic][p.Partition] = nodeapi.TailOf(&p)
					}
				}
			}
		}
	}
	return tails
}
