package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/kafka/journal"
)

func offsetKey(group, topic string, partition int32) []byte {
	return record.Key{Type: record.Offset, Group: group, Name: topic, Partition: partition}.Encode()
}

// barrierKey belongs to no offset, because every topic has a name. Kafka's coordinator ignores its tombstone too.
var barrierKey = offsetKey("", "", 0)

// journalOffsets adds the records of offsets to the current change, and returns the sequence of the last.
func (g *group) journalOffsets(commits []commit) (last journal.Sequence) {
	tags := g.ownerTags()
	for _, c := range commits {
		o := c.value
		v := kmsg.OffsetCommitValue{
			Version: 4, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: o.metadata,
			CommitTimestamp: o.commitMillis, TopicID: o.topicID,
			UnknownTags: tags,
		}
		if o.expireMillis >= 0 {
			v.Version, v.ExpireTimestamp = 1, o.expireMillis // the only version with this field; it has no tags
		}
		last = g.env.journal.Add(journal.Record{Key: offsetKey(g.id, c.topic, c.partition), Value: v.AppendTo(nil)})
	}
	return last
}

func (g *group) eraseOffset(topic string, partition int32) {
	if g.offsets.unsetOffset(topic, partition) {
		g.offsetsWritten = g.env.journal.Add(journal.Record{Key: offsetKey(g.id, topic, partition)})
	}
}
