package group

import (
	"cmp"
	"slices"
	"strings"

	"github.com/highwater-io/highwater/pkg/ident"
)

// While the deletion of a topic can be undone, its offsets are stored under a name that no topic can have. Clients do
// not see them there, and a new topic with the old name does not overwrite them. They return with the topic's id, under
// any name.

const deletedPrefix = "deleted:"

func isDeletedName(topic string) bool { return strings.HasPrefix(topic, deletedPrefix) }

// visibleOffset matches the offsets that clients and metrics see.
func visibleOffset(topic string, _ committedOffset) bool { return !isDeletedName(topic) }

// storedName returns the name under which the offsets of a topic belong, or "" if they are to be deleted.
func storedName(topics Topics, id ident.UUID) string {
	if topic, exists := topics.ByID(id); exists {
		return topic.Name
	}
	if topics.Restorable(id) {
		return deletedPrefix + id.String()
	}
	return ""
}

// moveOffsets copies the offsets of deleted and restored topics to their storedName. deleteOrphanedOffsets then deletes
// the originals.
func (g *group) moveOffsets() {
	misplaced := func(name string, o committedOffset) bool {
		to := storedName(g.env.topics, o.topicID)
		return to != "" && to != name
	}
	for _, p := range g.offsets.positions(misplaced) {
		o := *g.offsets.committed[p.Topic][p.Partition]
		to := storedName(g.env.topics, o.topicID)
		if there := g.offsets.committed[to][p.Partition]; there != nil && there.topicID == o.topicID {
			continue // It is a copy, or newer.
		}
		o.expireMillis = -1 // A record with an expiry has no topic id.
		g.offsetsWritten = g.journalOffsets([]commit{{topic: to, partition: p.Partition, value: o}})
		g.env.journal.Seal(g.env.now.Monotonic)
		g.offsets.setOffset(to, p.Partition, o)
	}
	var names []partitionName
	for name := range g.offsets.pending {
		names = append(names, name)
	}
	slices.SortFunc(names, func(a, b partitionName) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
	for _, name := range names {
		for _, o := range slices.Clone(g.offsets.pending[name]) {
			if o.superseded || !misplaced(name.topic, o.value) {
				continue
			}
			to := storedName(g.env.topics, o.value.topicID)
			g.journalOffsets([]commit{{topic: to, partition: name.partition, value: o.value}})
			g.env.journal.SealTransactional(g.env.now.Monotonic, o.producer.id, o.producer.epoch)
			g.offsets.addPending(o.producer, partitionName{to, name.partition}, o.value)
		}
	}
}
