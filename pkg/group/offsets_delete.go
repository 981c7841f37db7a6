package group

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// deleteOffsets deletes the offsets that match and returns their number. Each deletion is a change of its own, because
// a group can have more offsets than fit into a batch.
func (g *group) deleteOffsets(match func(topic string, o committedOffset) bool) int {
	list := g.offsets.positions(match)
	for _, p := range list {
		g.eraseOffset(p.Topic, p.Partition)
		g.env.journal.Seal(g.env.now.Monotonic)
	}
	return len(list)
}

// deletePending deletes the partitions with a pending offset that matches.
func (g *group) deletePending(match func(topic string, o committedOffset) bool) {
	var names []partitionName
	for name, list := range g.offsets.pending {
		if slices.ContainsFunc(list, func(o pendingOffset) bool { return match(name.topic, o.value) }) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b partitionName) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
	for _, name := range names {
		g.eraseOffset(name.topic, name.partition)
		g.env.journal.Seal(g.env.now.Monotonic)
	}
}

func (g *group) deleteRequested(topics []kmsg.OffsetDeleteRequestTopic) *kmsg.OffsetDeleteResponse {
	subscribed, known := g.protocol.subscribed(g.env.topics)
	resp := kmsg.NewPtrOffsetDeleteResponse()
	for _, t := range topics {
		topic, _ := g.env.topics.ByName(t.Topic)
		results := make([]kmsg.OffsetDeleteResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i].Partition = p.Partition
			switch {
			case p.Partition < 0 || p.Partition >= topic.Partitions:
				results[i].ErrorCode = kerr.UnknownTopicOrPartition.Code
			case !known || subscribed[t.Topic]:
				results[i].ErrorCode = kerr.GroupSubscribedToTopic.Code
			default:
				g.eraseOffset(t.Topic, p.Partition)
				g.env.journal.Seal(g.env.now.Monotonic)
			}
		}
		resp.Topics = append(resp.Topics, kmsg.OffsetDeleteResponseTopic{Topic: t.Topic, Partitions: results})
	}
	return resp
}

// deleteOrphanedOffsets deletes the offsets of deleted topics, so that a new topic with the same name is read from its
// start.
func (g *group) deleteOrphanedOffsets() {
	g.moveOffsets()
	orphaned := func(name string, o committedOffset) bool {
		if isDeletedName(name) {
			return name != storedName(g.env.topics, o.topicID)
		}
		topic, exists := g.env.topics.ByName(name)
		return !exists || o.ofOtherTopic(topic.ID)
	}
	deleted := g.deleteOffsets(orphaned) + g.deleteOrphanedStates()
	g.deletePending(orphaned)
	if deleted > 0 {
		g.observe(OffsetsExpired, "deleted %d offsets of topics that no longer exist", deleted)
	}
}

// expireOffsets deletes the offsets that have been unused for the retention time (KIP-211), and reports whether nothing
// is left of the group. An offset is in use while a member subscribes to its topic, or an open transaction has offsets
// for that. The time that its topic has spent in a backup or deleted does not count.
func (g *group) expireOffsets() (unused bool) {
	subscribed, known := g.protocol.subscribed(g.env.topics)
	members := g.protocol.retention()
	if !known || members.rebalancing {
		return false
	}
	// Counting from the latest change of the members protects an idle topic's offsets when its last consumer restarts.
	changed := int64(-1)
	if g.protocol.empty() {
		changed = members.changedMillis
	}
	pending := map[string]bool{}
	for name := range g.offsets.pending {
		pending[name.topic] = true
	}
	deleted := g.deleteOffsets(func(topic string, o committedOffset) bool {
		now, since, expires := g.env.now.passedMillis(), o.commitMillis, o.expireMillis
		if expires < 0 {
			since = max(since, changed)
			expires = since + g.env.timing.OffsetRetention.Milliseconds()
		}
		if subscribed[topic] || isDeletedName(topic) || pending[topic] || now < expires {
			return false
		}
		return now-g.env.topics.PausedMillis(topic, since, now) >= expires
	})
	if deleted > 0 {
		g.observe(OffsetsExpired, "deleted %d offsets that were unused for their retention time", deleted)
	}
	return g.protocol.empty() && g.offsets.empty() && !members.expectsMembers
}
