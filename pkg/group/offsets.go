package group

import (
	"cmp"
	"slices"

	"github.com/highwater-io/highwater/pkg/ident"
)

type committedOffset struct {
	offset      int64
	leaderEpoch int32
	metadata    string
	// topicID is absent from records of older formats; see adoptTopicIDs.
	topicID      ident.UUID
	commitMillis int64
	// expireMillis is -1 unless the client chose a retention time, which OffsetCommit allows up to version 4.
	expireMillis int64
}

func (o committedOffset) bytes() int64 { return offsetOverhead + int64(len(o.metadata)) }

func topicBytes(topic string) int64 { return topicOverhead + int64(len(topic)) }

// setOffset applies an offset that is not in a transaction.
func (g *group) setOffset(topic string, partition int32, o committedOffset) {
	supersede(g.pending[partitionName{topic, partition}])
	g.putOffset(topic, partition, o)
}

func (g *group) putOffset(topic string, partition int32, o committedOffset) {
	offsets := g.offsets[topic]
	if offsets == nil {
		offsets = map[int32]*committedOffset{}
		g.offsets[topic] = offsets
		g.usage.offsets += topicBytes(topic)
	}
	if previous := offsets[partition]; previous != nil {
		g.usage.offsets -= previous.bytes()
		*previous = o
	} else {
		offsets[partition] = new(o)
	}
	g.usage.offsets += o.bytes()
}

// unsetOffset reports whether there was an offset, committed or pending.
func (g *group) unsetOffset(topic string, partition int32) bool {
	dropped := g.dropPending(partitionName{topic, partition})
	previous, ok := g.offsets[topic][partition]
	if !ok {
		return dropped
	}
	g.usage.offsets -= previous.bytes()
	if delete(g.offsets[topic], partition); len(g.offsets[topic]) == 0 {
		delete(g.offsets, topic)
		g.usage.offsets -= topicBytes(topic)
	}
	return true
}

// positions returns the offsets that match, sorted by topic and partition.
func (g *group) positions(match func(topic string, o committedOffset) bool) (list []Position) {
	for topic, offsets := range g.offsets {
		for partition, o := range offsets {
			if match(topic, *o) {
				list = append(list, Position{topic, partition, o.offset})
			}
		}
	}
	slices.SortFunc(list, func(a, b Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

func everyOffset(string, committedOffset) bool { return true }

// deleteOffsets deletes the offsets that match and returns their number. Each deletion is a change of its own, because a
// group can have more offsets than fit into a batch.
func (s *Shard) deleteOffsets(g *group, match func(topic string, o committedOffset) bool) int {
	list := g.positions(match)
	for _, p := range list {
		s.eraseOffset(g, p.Topic, p.Partition)
		s.journal.Seal(s.now.Monotonic)
	}
	return len(list)
}

// deleteOrphanedOffsets deletes the offsets of deleted topics, so that a new topic with the same name is read from its start.
func (s *Shard) deleteOrphanedOffsets(g *group) {
	orphaned := func(name string, o committedOffset) bool {
		topic, exists := s.topics.ByName(name)
		return !exists || !o.topicID.IsZero() && o.topicID != topic.ID
	}
	deleted := s.deleteOffsets(g, orphaned)
	if s.deletePending(g, orphaned); deleted > 0 {
		s.observe(OffsetsExpired, g.id, "deleted %d offsets of topics that no longer exist", deleted)
	}
}

// adoptTopicIDs ties offsets from records without a topic id to the current topics. The shard then notices a recreated topic
// even if it never sees the metadata in between.
func (s *Shard) adoptTopicIDs(g *group) {
	for name, offsets := range g.offsets {
		topic, _ := s.topics.ByName(name)
		for _, o := range offsets {
			if o.topicID.IsZero() {
				o.topicID = topic.ID
			}
		}
	}
}

// subscribed returns the topics that the members consume, and false if they are unknown.
func (g *group) subscribed(topics Topics) (map[string]bool, bool) {
	if g.consumer != nil {
		unresolved := g.consumer.selectRegexes(func(r *regex) bool { return !r.stored || r.withheld > 0 })
		return g.consumer.subscribed(), len(unresolved) == 0
	}
	return g.classic.subscribed(topics)
}

// expireOffsets deletes the offsets that have been unused for the retention time (KIP-211), and then the group if nothing
// is left of it. An offset is in use while a member subscribes to its topic, or an open transaction has offsets for that.
func (s *Shard) expireOffsets(g *group) {
	subscribed, known := g.subscribed(s.topics)
	if !known || g.classic != nil && (g.classic.state == statePreparing || g.classic.state == stateCompleting) {
		return
	}
	// Counting from the latest change of the members protects an idle topic's offsets when its last consumer restarts.
	changed := int64(-1)
	if g.consumer != nil && g.empty() {
		changed = g.consumer.epochMillis
	} else if g.empty() {
		changed = g.classic.stateMillis
	}
	pending := map[string]bool{}
	for name := range g.pending {
		pending[name.topic] = true
	}
	deleted := s.deleteOffsets(g, func(topic string, o committedOffset) bool {
		expires := o.expireMillis
		if expires < 0 {
			expires = max(o.commitMillis, changed) + s.cfg.Timing.OffsetRetention.Milliseconds()
		}
		return !subscribed[topic] && !pending[topic] && s.now.WallMillis >= expires
	})
	if deleted > 0 {
		s.observe(OffsetsExpired, g.id, "deleted %d offsets that were unused for their retention time", deleted)
	}
	if g.empty() && len(g.offsets) == 0 && len(g.pending) == 0 && (g.classic == nil || len(g.classic.pending) == 0) {
		s.remove(g)
	}
}
