package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (t *offsetTable) fetch(req *kmsg.OffsetFetchRequestGroup, stable bool) *kmsg.OffsetFetchResponseGroup {
	resp := &kmsg.OffsetFetchResponseGroup{Group: req.Group}
	if req.Topics == nil {
		for _, p := range t.positions(everyOffset) {
			if len(resp.Topics) == 0 || resp.Topics[len(resp.Topics)-1].Topic != p.Topic {
				resp.Topics = append(resp.Topics, kmsg.OffsetFetchResponseGroupTopic{Topic: p.Topic})
			}
			last := &resp.Topics[len(resp.Topics)-1]
			last.Partitions = append(last.Partitions, t.fetched(p.Topic, p.Partition, stable))
		}
	}
	for _, requested := range req.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: requested.Topic}
		for _, partition := range requested.Partitions {
			topic.Partitions = append(topic.Partitions, t.fetched(requested.Topic, partition, stable))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (t *offsetTable) fetched(topic string, partition int32, stable bool) kmsg.OffsetFetchResponseGroupTopicPartition {
	o, code := t.committed[topic][partition], int16(0)
	if stable && len(t.pending[partitionName{topic, partition}]) > 0 {
		o, code = nil, kerr.UnstableOffsetCommit.Code
	}
	if o == nil {
		o = &committedOffset{offset: -1, leaderEpoch: -1}
	}
	return kmsg.OffsetFetchResponseGroupTopicPartition{
		Partition: partition, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: kmsg.StringPtr(o.metadata),
		ErrorCode: code,
	}
}
