package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetFetch replies with a group's offsets for the requested partitions, or with all of them if req.Topics is nil. It
// waits until they are committed, so that it never reports an offset that a failover could take away.
func (s *Shard) OffsetFetch(now Time, req *kmsg.OffsetFetchRequestGroup, reply Reply[kmsg.OffsetFetchResponseGroup]) {
	s.fetchOffsets(now, req, false, reply)
}

// StableOffsetFetch is OffsetFetch with RequireStable: a partition for which an open transaction has an offset gets
// UNSTABLE_OFFSET_COMMIT (KIP-447).
//
// It responds only after a write has proved that the shard is not deposed. A member can join at the new coordinator and then reach the
// old one. It would process the input again from an old offset, and its valid generation would let it commit the duplicates.
func (s *Shard) StableOffsetFetch(now Time, req *kmsg.OffsetFetchRequestGroup, reply Reply[kmsg.OffsetFetchResponseGroup]) {
	s.fetchOffsets(now, req, true, reply)
}

// Commit is a group's offset in a partition. LeaderEpoch is -1 if its client sent none.
type Commit struct {
	Offset      int64
	LeaderEpoch int32
	Metadata    string
	AtMillis    int64
}

// LatestCommit returns false if a group has no offset in a partition, or its latest offsets are not replicated yet.
func (s *Shard) LatestCommit(id, topic string, partition int32) (Commit, bool) {
	g := s.groups[id]
	if g == nil || !s.journal.IsCommitted(g.offsetsWritten) || g.offsets[topic][partition] == nil {
		return Commit{}, false
	}
	o := g.offsets[topic][partition]
	return Commit{o.offset, o.leaderEpoch, o.metadata, o.commitMillis}, true
}

// HasMembers reports whether a group accepts offsets only from its members.
func (s *Shard) HasMembers(id string) bool {
	g := s.groups[id]
	return g != nil && !g.empty()
}

func (s *Shard) fetchOffsets(now Time, req *kmsg.OffsetFetchRequestGroup, stable bool, reply Reply[kmsg.OffsetFetchResponseGroup]) {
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
			last.Partitions = append(last.Partitions, g.fetched(p.Topic, p.Partition, stable))
		}
	}
	for _, t := range req.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, partition := range t.Partitions {
			topic.Partitions = append(topic.Partitions, g.fetched(t.Topic, partition, stable))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	written := g.offsetsWritten
	if stable {
		written = s.journal.Barrier(now.Monotonic, barrierKey)
		s.charge()
	}
	respond(s, written, retriedOnTimeout(reply), resp)
}

// retriedOnTimeout replaces the error after a timeout with the one that the most clients retry. Java consumers before 3.9 throw
// an exception for COORDINATOR_NOT_AVAILABLE (KAFKA-17267). After that error or NOT_COORDINATOR, librdkafka does not start to
// fetch the partitions until they are assigned again.
func retriedOnTimeout(reply Reply[kmsg.OffsetFetchResponseGroup]) Reply[kmsg.OffsetFetchResponseGroup] {
	return func(resp *kmsg.OffsetFetchResponseGroup, code *kerr.Error) {
		if code == kerr.CoordinatorNotAvailable {
			code = kerr.CoordinatorLoadInProgress
		}
		reply(resp, code)
	}
}

func (g *group) fetched(topic string, partition int32, stable bool) kmsg.OffsetFetchResponseGroupTopicPartition {
	o, code := g.offsets[topic][partition], int16(0)
	if stable && len(g.pending[partitionName{topic, partition}]) > 0 {
		o, code = nil, kerr.UnstableOffsetCommit.Code
	}
	if o == nil {
		o = &committedOffset{offset: -1, leaderEpoch: -1}
	}
	return kmsg.OffsetFetchResponseGroupTopicPartition{
		Partition: partition, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: kmsg.StringPtr(o.metadata), ErrorCode: code,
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
