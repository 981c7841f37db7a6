package group

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// SharePosition is a share group's position in one partition. Its start offset is -1 until its first fetch.
type SharePosition struct {
	Topic     Topic
	Partition int32
	// State must not be modified.
	share.State
	// Archive may include records that the log has deleted.
	Archive share.Archive
}

// SharePositions returns the positions of a share group, sorted by topic id and partition. They may not be committed yet.
func (s *Shard) SharePositions(id string) (positions []SharePosition) {
	c, ok := protocolOf[*shareGroup](s.groups.byID[id])
	if !ok {
		return nil
	}
	for _, first := range slices.CompactFunc(c.states.sorted(), func(a, b ident.TopicPartition) bool { return a.Topic == b.Topic }) {
		topic, _ := s.env.topics.ByID(first.Topic)
		for index := range topic.Partitions {
			// A partition that was added while the group had no members has no state yet, and will start at 0.
			state := c.states.byPartition[ident.TopicPartition{Topic: topic.ID, Index: index}]
			positions = append(positions, SharePosition{topic, index, state.State, state.archive})
		}
	}
	return positions
}

// changeableShareGroup returns a share group whose positions an administrator may change. It need not exist.
func changeableShareGroup(g *group) (*shareGroup, *rejection) {
	c, rejected := asShareGroup(g)
	switch {
	case g.id == "" || len(g.id) > MaxIDBytes:
		return nil, rejectf(kerr.InvalidGroupID, "GroupId must have 1 to %d bytes.", MaxIDBytes)
	case rejected != nil:
		return nil, rejected
	case !c.empty():
		return nil, rejectf(kerr.NonEmptyGroup, "Group %s has members; stop them first.", g.id)
	case g.env.busy():
		return nil, busyRejection
	}
	return c, nil
}

// AlterShareOffsets sets start offsets of a share group without members, and creates the group if necessary. It forgets
// all deliveries in those partitions.
func (s *Shard) AlterShareOffsets(
	now Time, client Client, req *kmsg.AlterShareGroupOffsetsRequest, reply Reply[kmsg.AlterShareGroupOffsetsResponse],
) {
	g := s.begin(now, client, req.GroupID)
	names := make([]string, len(req.Topics))
	var written int
	for i, t := range req.Topics {
		names[i] = t.Topic
		written += len(t.Partitions) * (offsetRecordBytes + len(g.id))
	}
	topics := existingTopics(s.env.topics, sortedNames(names))
	c, rejected := changeableShareGroup(g)
	switch {
	case rejected != nil:
	case written > MaxChangeBytes:
		rejected = rejectf(kerr.InvalidRequest, "The offsets exceed %d bytes; set fewer at a time.", MaxChangeBytes)
	case !g.offsetsFit(c.states.missingBytes(topics), true):
		rejected = fullRejection
	}
	if rejected != nil {
		respond(s.env, 0, reply, &kmsg.AlterShareGroupOffsetsResponse{
			ErrorCode: rejected.code.Code, ErrorMessage: &rejected.message,
		})
		return
	}
	if len(topics) > 0 {
		g.exists, g.protocol = true, c
		c.bumpEpoch(g)
		c.cover(g, topics, ident.UnknownOffset)
	}
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	for _, t := range req.Topics {
		topic, _ := s.env.topics.ByName(t.Topic)
		result := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic, TopicID: topic.ID}
		for _, p := range t.Partitions {
			outcome := kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition}
			if p.Partition < 0 || p.Partition >= topic.Partitions {
				outcome.ErrorCode = kerr.UnknownTopicOrPartition.Code
			} else {
				start := max(ident.Offset(p.StartOffset), ident.UnknownOffset)
				c.reset(g, ident.TopicPartition{Topic: topic.ID, Index: p.Partition}, start)
			}
			result.Partitions = append(result.Partitions, outcome)
		}
		resp.Topics = append(resp.Topics, result)
	}
	respond(s.env, g.written, reply, resp)
	s.groups.settle(g)
}

// RemoveRedriven removes records from a share group's archives, and replies once that is committed.
func (s *Shard) RemoveRedriven(now Time, id string, records []share.Archived, reply Reply[kmsg.AlterShareGroupOffsetsResponse]) {
	s.env.now = now
	g := s.groups.find(id)
	c, ok := protocolOf[*shareGroup](g)
	switch {
	case !ok:
		reject(s.env, reply, kerr.GroupIDNotFound)
		return
	case s.env.busy():
		reject(s.env, reply, kerr.CoordinatorNotAvailable)
		return
	}
	offsets := map[ident.TopicPartition][]ident.Offset{}
	for _, r := range records {
		offsets[r.TopicPartition] = append(offsets[r.TopicPartition], r.Offset)
	}
	for _, id := range slices.SortedFunc(maps.Keys(offsets), ident.TopicPartition.Compare) {
		if state, exists := c.states.byPartition[id]; exists {
			previous := state.archive
			state.archive = g.fitArchive(previous, previous.Without(offsets[id]))
			g.journalArchive(id, previous, state.archive)
			c.states.set(id, state)
			g.settle()
		}
	}
	respond(s.env, g.offsetsWritten, reply, kmsg.NewPtrAlterShareGroupOffsetsResponse())
}

// DeleteShareOffsets makes a share group without members forget topics.
func (s *Shard) DeleteShareOffsets(
	now Time, req *kmsg.DeleteShareGroupOffsetsRequest, reply Reply[kmsg.DeleteShareGroupOffsetsResponse],
) {
	s.env.now = now
	g := s.groups.find(req.GroupID)
	c, rejected := changeableShareGroup(g)
	if rejected == nil && !g.exists {
		rejected = rejectf(kerr.GroupIDNotFound, "Group %s does not exist.", g.id)
	}
	if rejected != nil {
		respond(s.env, 0, reply, &kmsg.DeleteShareGroupOffsetsResponse{
			ErrorCode: rejected.code.Code, ErrorMessage: &rejected.message,
		})
		return
	}
	resp, selected := kmsg.NewPtrDeleteShareGroupOffsetsResponse(), map[ident.UUID]bool{}
	for _, t := range req.Topics {
		topic, _ := s.env.topics.ByName(t.Topic)
		result := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic, TopicID: topic.ID}
		if selected[topic.ID] = true; c.states.counts[topic.ID] == 0 {
			result.ErrorCode = kerr.UnknownTopicOrPartition.Code
			result.ErrorMessage = new("The group has no offsets in this topic.")
		}
		resp.Topics = append(resp.Topics, result)
	}
	c.deleteStates(g, func(topic ident.UUID) bool { return selected[topic] })
	respond(s.env, g.offsetsWritten, reply, resp)
	g.settle()
}
