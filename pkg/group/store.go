package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/kafka/journal"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// store adds a record about a group's members to the current change.
func (s *Shard) store(g *group, kind record.Type, name string, value []byte) {
	g.written = s.journal.Add(journal.Record{Key: record.Key{Type: kind, Group: g.id, Name: name}.Encode(), Value: value})
	g.usage.stale = true
}

func (s *Shard) erase(g *group, kind record.Type, name string) { s.store(g, kind, name, nil) }

// storeClassic stores a leader only along with its assignment. A group that has members and no leader rebalances when it is
// loaded.
func (s *Shard) storeClassic(g *group) {
	c := g.classic
	v := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: c.protocolType, Generation: c.generation, CurrentStateTimestamp: c.stateMillis,
	}
	if c.state == stateStable {
		v.Leader = nullIfEmpty(c.leader)
	}
	for _, m := range c.sorted() {
		v.Protocol = &c.protocol
		v.Members = append(v.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost,
			RebalanceTimeoutMillis: m.rebalanceTimeoutMillis, SessionTimeoutMillis: m.sessionTimeoutMillis,
			Subscription: m.subscription(c.protocol), Assignment: m.assignment,
		})
	}
	s.store(g, record.ClassicGroup, "", v.AppendTo(nil))
}

func (s *Shard) storeGroupEpoch(g *group) {
	c := g.consumer
	c.epochMillis = s.now.WallMillis
	s.store(g, record.GroupEpoch, "", record.Encode(&record.GroupEpochValue{Epoch: c.epoch, MetadataHash: c.topicsHash}))
}

func (s *Shard) storeAssignmentEpoch(g *group) {
	s.store(g, record.AssignmentEpoch, "", record.Encode(&record.AssignmentEpochValue{Epoch: g.consumer.assignmentEpoch}))
}

func (s *Shard) storeMember(g *group, m *consumerMember) {
	s.store(g, record.Member, m.id, record.Encode(&m.metadata))
}

func (s *Shard) storeTarget(g *group, m *consumerMember) {
	s.store(g, record.TargetAssignment, m.id, record.Encode(&record.TargetAssignmentValue{Partitions: m.target}))
}

func (s *Shard) storeCurrent(g *group, m *consumerMember) {
	s.store(g, record.CurrentAssignment, m.id, record.Encode(&m.current))
}

// eraseMember writes tombstones in the order that Kafka's loader requires, as does eraseMembership.
func (s *Shard) eraseMember(g *group, id string) {
	s.erase(g, record.CurrentAssignment, id)
	s.erase(g, record.TargetAssignment, id)
	s.erase(g, record.Member, id)
}

// eraseMembership deletes all of a group's records except its offsets.
func (s *Shard) eraseMembership(g *group) {
	c := g.consumer
	if c == nil {
		s.erase(g, record.ClassicGroup, "")
		return
	}
	for _, m := range c.sorted() {
		s.eraseMember(g, m.id)
	}
	for _, expression := range slices.Sorted(maps.Keys(c.regexes)) {
		if c.regexes[expression].stored {
			s.erase(g, record.Regex, expression)
		}
	}
	s.erase(g, record.AssignmentEpoch, "")
	s.erase(g, record.PartitionMetadata, "")
	s.erase(g, record.GroupEpoch, "")
}

func offsetKey(group, topic string, partition int32) []byte {
	return record.Key{Type: record.Offset, Group: group, Name: topic, Partition: partition}.Encode()
}

// barrierKey belongs to no offset, because every topic has a name. Kafka's coordinator ignores its tombstone too.
var barrierKey = offsetKey("", "", 0)

// journalOffsets adds the records of offsets to the current change, and returns the sequence of the last.
func (s *Shard) journalOffsets(g *group, commits []commit) (last journal.Sequence) {
	tags := g.ownerTags()
	for _, c := range commits {
		o := c.value
		v := kmsg.OffsetCommitValue{
			Version: 4, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: o.metadata, CommitTimestamp: o.commitMillis, TopicID: o.topicID,
			UnknownTags: tags,
		}
		if o.expireMillis >= 0 {
			v.Version, v.ExpireTimestamp = 1, o.expireMillis // the only version with this field; it has no tags
		}
		last = s.journal.Add(journal.Record{Key: offsetKey(g.id, c.topic, c.partition), Value: v.AppendTo(nil)})
	}
	return last
}

func (s *Shard) eraseOffset(g *group, topic string, partition int32) {
	if g.unsetOffset(topic, partition) {
		g.offsetsWritten = s.journal.Add(journal.Record{Key: offsetKey(g.id, topic, partition)})
	}
}
