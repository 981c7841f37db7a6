package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetFetch replies with a group's offsets for the requested partitions, or with all of them if req.Topics is nil. It
// waits until they are committed, so that it never reports an offset that a failover could take away.
func (s *Shard) OffsetFetch(now Time, req *kmsg.OffsetFetchRequestGroup, reply Reply[kmsg.OffsetFetchResponseGroup]) {
	s.now = now
	g := s.groups[req.Group]
	if g == nil {
		g = &group{offsetsWritten: s.removed}
	}
	if g.consumer != nil && (req.MemberID != nil || req.MemberEpoch >= 0) {
		if code := g.consumer.checkEpoch(valueOf(req.MemberID), req.MemberEpoch); code != nil {
			reject(s, reply, code)
			return
		}
	}
	resp := &kmsg.OffsetFetchResponseGroup{Group: req.Group}
	if req.Topics == nil {
		for _, p := range g.positions(everyOffset) {
			if len(resp.Topics) == 0 || resp.Topics[len(resp.Topics)-1].Topic != p.Topic {
				resp.Topics = append(resp.Topics, kmsg.OffsetFetchResponseGroupTopic{Topic: p.Topic})
			}
			last := &resp.Topics[len(resp.Topics)-1]
			last.Partitions = append(last.Partitions, fetched(p.Partition, g.offsets[p.Topic][p.Partition]))
		}
	}
	for _, t := range req.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, partition := range t.Partitions {
			o, ok := g.offsets[t.Topic][partition]
			if !ok {
				o = &committedOffset{offset: -1, leaderEpoch: -1}
			}
			topic.Partitions = append(topic.Partitions, fetched(partition, o))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	respond(s, g.offsetsWritten, reply, resp)
}

func fetched(partition int32, o *committedOffset) kmsg.OffsetFetchResponseGroupTopicPartition {
	return kmsg.OffsetFetchResponseGroupTopicPartition{
		Partition: partition, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: kmsg.StringPtr(o.metadata),
	}
}

// OffsetFetchBytes estimates the memory that the stored offsets add to the response of OffsetFetch.
func (s *Shard) OffsetFetchBytes(req *kmsg.OffsetFetchRequestGroup) (total int64) {
	g := s.groups[req.Group]
	if g == nil {
		return 0
	}
	if req.Topics == nil {
		return g.usage.offsets
	}
	for _, t := range req.Topics {
		for _, partition := range t.Partitions {
			if o := g.offsets[t.Topic][partition]; o != nil {
				total += int64(len(o.metadata))
			}
		}
	}
	return total
}
