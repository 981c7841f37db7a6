package group

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// Positions are a consumer group's committed offsets or a share group's start offsets, for a Mirror or a restore that
// copies them from another cluster. The value is valid for as long as its shard is locked.
type Positions struct {
	shard *Shard
	id    string
	share bool
}

// Positions returns false if the id belongs to a group of the other type. The group need not exist.
func (s *Shard) Positions(id string, share bool) (Positions, bool) {
	g := s.groups.byID[id]
	return Positions{s, id, share}, g == nil || g.shares() == share
}

// Latest is Shard.LatestCommit. The LeaderEpoch of a start offset is -1 unless a consumer has used it.
func (p Positions) Latest(topic string, partition int32) (Commit, bool) {
	if !p.share {
		return p.shard.LatestCommit(p.id, topic, partition)
	}
	// Only a reset has to be replicated. A busy group always has acknowledgements in flight.
	start, exists := p.start(topic, partition)
	return start, exists && p.shard.env.journal.IsCommitted(p.shard.groups.byID[p.id].written)
}

// Has is Shard.HasCommit.
func (p Positions) Has(topic string, partition int32) bool {
	if !p.share {
		return p.shard.HasCommit(p.id, topic, partition)
	}
	_, exists := p.start(topic, partition)
	return exists
}

func (p Positions) start(name string, partition int32) (Commit, bool) {
	c, ok := protocolOf[*shareGroup](p.shard.groups.byID[p.id])
	if !ok {
		return Commit{}, false
	}
	topic, _ := p.shard.env.topics.ByName(name)
	s, exists := c.states.byPartition[ident.TopicPartition{Topic: topic.ID, Index: partition}]
	return Commit{Offset: int64(s.Start), LeaderEpoch: int32(s.LeaderEpoch), AtMillis: s.atMillis}, exists && s.Start >= 0
}

// Store sets positions of a group without members, and creates the group if necessary. It passes the first error to
// done, or nil once the positions are replicated.
func (p Positions) Store(now Time, topics []kmsg.OffsetCommitRequestTopic, done func(*kerr.Error)) {
	if p.share {
		p.storeStarts(now, topics, func(_ *struct{}, code *kerr.Error) { done(code) })
		return
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Version, request.Group, request.Topics = request.MaxVersion(), p.id, topics
	p.shard.OffsetCommit(now, request, func(response *kmsg.OffsetCommitResponse, code *kerr.Error) {
		for i := 0; code == nil && i < len(response.Topics); i++ {
			for _, result := range response.Topics[i].Partitions {
				code = cmp.Or(code, kerr.TypedErrorForCode(result.ErrorCode))
			}
		}
		done(code)
	})
}

// storeStarts differs from AlterShareOffsets in that it gives the topics' other partitions no state. A later call can
// so tell them from the group's own, and cover starts the rest at 0 instead of at share.auto.offset.reset.
func (p Positions) storeStarts(now Time, topics []kmsg.OffsetCommitRequestTopic, reply Reply[struct{}]) {
	s := p.shard
	g := s.begin(now, Client{}, p.id)
	c, rejected := changeableShareGroup(g)
	if rejected != nil {
		reject(s.env, reply, rejected.code)
		return
	}
	var growth int64
	for _, t := range topics {
		topic, _ := s.env.topics.ByName(t.Topic)
		for _, start := range t.Partitions {
			if start.Partition < 0 || start.Partition >= topic.Partitions {
				reject(s.env, reply, kerr.UnknownTopicOrPartition)
				return
			}
			if _, exists := g.shareState(ident.TopicPartition{Topic: topic.ID, Index: start.Partition}); !exists {
				growth += shareStateOverhead
			}
		}
	}
	if growth > 0 && !g.offsetsFit(growth, true) {
		reject(s.env, reply, kerr.InvalidCommitOffsetSize)
		return
	}
	if !g.exists && growth > 0 {
		g.exists, g.protocol = true, c
		c.storeEpoch(g)
	}
	for _, t := range topics {
		topic, _ := s.env.topics.ByName(t.Topic)
		for _, start := range t.Partitions {
			c.reset(g, ident.TopicPartition{Topic: topic.ID, Index: start.Partition}, ident.Offset(max(start.Offset, 0)))
		}
	}
	respond(s.env, g.written, reply, &struct{}{})
	s.groups.settle(g)
}

// hasShareStates reports whether g is a share group with a state in a topic, which a subscription creates.
func (g *group) hasShareStates(topic Topic) bool {
	c, ok := protocolOf[*shareGroup](g)
	return ok && c.states.counts[topic.ID] > 0
}
