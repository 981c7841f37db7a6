package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/share"
)

// ConfigureShareGroups sets the sources of the share groups' configs, which otherwise have Kafka's defaults, and of the
// current metadata. Call it before Activate.
func (s *Shard) ConfigureShareGroups(configOf func(group string) share.Config, image func() *metadata.Image) {
	s.env.shareConfig, s.env.image = configOf, image
}

// ShareGroupHeartbeat joins, updates or removes a member of a share group.
func (s *Shard) ShareGroupHeartbeat(
	now Time, client Client, req *kmsg.ShareGroupHeartbeatRequest, reply Reply[kmsg.ShareGroupHeartbeatResponse],
) {
	g := s.begin(now, client, req.GroupID)
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	rejected := validateShareHeartbeat(req)
	if rejected == nil {
		rejected = shareHeartbeat(g, client, req, resp)
	}
	if rejected != nil {
		respond(s.env, 0, reply, &kmsg.ShareGroupHeartbeatResponse{
			ErrorCode: rejected.code.Code, ErrorMessage: &rejected.message,
		})
	} else {
		respond(s.env, g.written, reply, resp)
	}
	s.groups.settle(g)
}

// DescribeShareGroup describes a share group for ShareGroupDescribe.
func (s *Shard) DescribeShareGroup(id string) kmsg.ShareGroupDescribeResponseGroup {
	d := kmsg.NewShareGroupDescribeResponseGroup()
	d.GroupID = id
	g := s.groups.byID[id]
	switch c, ok := protocolOf[*shareGroup](g); {
	case id == "":
		d.ErrorCode = kerr.InvalidGroupID.Code
	case !ok:
		d.ErrorCode, d.ErrorMessage = kerr.GroupIDNotFound.Code, notFound(g, id, "share")
	default:
		c.describe(s.env.topics, &d)
	}
	return d
}

// ReadShareStates replies to the leader of some partitions with a group's states, once those are committed. A partition
// without one gets UNKNOWN_TOPIC_OR_PARTITION: only a member or an administrator can create it.
func (s *Shard) ReadShareStates(
	now Time, req *kmsg.ReadShareGroupStateRequest, reply Reply[kmsg.ReadShareGroupStateResponse],
) {
	s.env.now = now
	g := s.groups.find(req.GroupID)
	resp := kmsg.NewPtrReadShareGroupStateResponse()
	for _, t := range req.Topics {
		results := make([]share.ReadResult, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i] = share.ReadResult{Partition: p.Partition, ErrorCode: kerr.UnknownTopicOrPartition.Code}
			if state, exists := g.shareState(ident.TopicPartition{Topic: t.TopicID, Index: p.Partition}); exists {
				results[i] = state.ReadResult(p.Partition)
			}
		}
		resp.Topics = append(resp.Topics, kmsg.ReadShareGroupStateResponseTopic{TopicID: t.TopicID, Partitions: results})
	}
	respond(s.env, g.offsetsWritten, reply, resp)
}

// WriteShareStates stores a leader's states and replies once they are committed. A write that does not continue the
// stored state gets FENCED_STATE_EPOCH, and one that needs too much memory GROUP_MAX_SIZE_REACHED.
func (s *Shard) WriteShareStates(
	now Time, req *kmsg.WriteShareGroupStateRequest, reply Reply[kmsg.WriteShareGroupStateResponse],
) {
	s.env.now = now
	if s.env.busy() {
		reject(s.env, reply, kerr.CoordinatorNotAvailable)
		return
	}
	g := s.groups.find(req.GroupID)
	resp := kmsg.NewPtrWriteShareGroupStateResponse()
	for _, t := range req.Topics {
		results := make([]kmsg.WriteShareGroupStateResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			results[i].Partition, results[i].ErrorCode = p.Partition, errorCode(g.writeShareState(t.TopicID, p))
		}
		resp.Topics = append(resp.Topics, kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID, Partitions: results})
	}
	respond(s.env, g.offsetsWritten, reply, resp)
}

// ShareReminders lists the share groups' pending dead letters, in no particular order.
func (s *Shard) ShareReminders() (reminders []share.Reminder) {
	for _, g := range s.groups.byID {
		c, ok := protocolOf[*shareGroup](g)
		if !ok {
			continue
		}
		r := share.Reminder{Group: g.id, Owner: g.owner()}
		for id, state := range c.states.byPartition {
			if state.HasLetters() {
				r.Partitions = append(r.Partitions, id)
			}
		}
		if len(r.Partitions) > 0 {
			reminders = append(reminders, r)
		}
	}
	return reminders
}

func (g *group) shareState(id ident.TopicPartition) (share.State, bool) {
	if c, ok := protocolOf[*shareGroup](g); ok {
		s, exists := c.states.byPartition[id]
		return s.State, exists
	}
	return share.State{}, false
}

func (g *group) writeShareState(topic ident.UUID, entry share.WriteEntry) *kerr.Error {
	id := ident.TopicPartition{Topic: topic, Index: entry.Partition}
	write, err := share.ParseWrite(entry)
	if err != nil {
		return kerr.InvalidRequest
	}
	next := write.State
	stored, exists := g.shareState(id)
	switch store, err := stored.Admit(next, g.env.leaderEpoch(id)); {
	case !exists || err != nil:
		return kerr.FencedStateEpoch
	case !store:
		return nil
	}
	c := g.protocol.(*shareGroup)
	previous := c.states.byPartition[id]
	// The offsets from next.End on belong to other records, if the log has been truncated or restored.
	archive := previous.archive.With(write.Archived, g.env.now.WallMillis).Within(write.LogStart, next.End())
	successor := previous.followedBy(next)
	successor.archive = g.fitArchive(previous.archive, archive)
	if successor.update != nil && !g.topicsWouldFit(successor.bytes()-previous.bytes()) {
		successor = storedState{State: next, archive: successor.archive} // A snapshot needs less memory.
	}
	if !g.topicsFit(successor.bytes() - previous.bytes()) {
		return kerr.GroupMaxSizeReached
	}
	c.storeState(g, id, successor)
	g.settle()
	return nil
}

func (e *env) leaderEpoch(id ident.TopicPartition) ident.Epoch {
	if p, exists := e.image().Partition(id); exists {
		return p.LeaderEpoch
	}
	return ident.UnknownEpoch
}
