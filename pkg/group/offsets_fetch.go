package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (t *offsetTable) fetch(
	req *kmsg.OffsetFetchRequestGroup, topics Topics, stable bool,
) *kmsg.OffsetFetchResponseGroup {
	resp := &kmsg.OffsetFetchResponseGroup{Group: req.Group}
	if req.Topics == nil {
		for _, p := range t.positions(visibleOffset) {
			if len(resp.Topics) == 0 || resp.Topics[len(resp.Topics)-1].Topic != p.Topic {
				current, _ := topics.ByName(p.Topic)
				topic := kmsg.OffsetFetchResponseGroupTopic{Topic: p.Topic, TopicID: current.ID}
				resp.Topics = append(resp.Topics, topic)
			}
			last := &resp.Topics[len(resp.Topics)-1]
			last.Partitions = append(last.Partitions, t.fetched(last, p.Partition, stable))
		}
	}
	for _, requested := range req.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: requested.Topic, TopicID: requested.TopicID}
		for _, partition := range requested.Partitions {
			topic.Partitions = append(topic.Partitions, t.fetched(&topic, partition, stable))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (t *offsetTable) fetched(
	topic *kmsg.OffsetFetchResponseGroupTopic, partition int32, stable bool,
) kmsg.OffsetFetchResponseGroupTopicPartition {
	o, code := t.committed[topic.Topic][partition], int16(0)
	if stable && len(t.pending[partitionName{topic.Topic, partition}]) > 0 {
		o, code = nil, kerr.UnstableOffsetCommit.Code
	}
	// The broker can know a recreated topic before the shard has dropped the offsets of the old one.
	if o == nil || isDeletedName(topic.Topic) || o.ofOtherTopic(topic.TopicID) {
		o = &committedOffset{offset: -1, leaderEpoch: -1}
	}
	return kmsg.OffsetFetchResponseGroupTopicPartition{
		Partition: partition, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: kmsg.StringPtr(o.metadata),
		ErrorCode: code,
	}
}
