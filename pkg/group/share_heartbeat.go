package group

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// maxShareMemberIDBytes is Kafka's limit, the length of a UUID.
const maxShareMemberIDBytes = 36

func validateShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) *rejection {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch {
	case blank(&req.MemberID) || len(req.MemberID) > maxShareMemberIDBytes:
		return rejectf(kerr.InvalidRequest, "MemberId must have 1 to %d bytes.", maxShareMemberIDBytes)
	case blank(&req.GroupID) || len(req.GroupID) > MaxIDBytes:
		return rejectf(kerr.InvalidRequest, "GroupId must have 1 to %d bytes.", MaxIDBytes)
	case blank(req.RackID):
		return rejectf(kerr.InvalidRequest, "RackId must not be empty; use null for no rack.")
	case req.MemberEpoch == joinEpoch && len(req.SubscribedTopicNames) == 0:
		return rejectf(kerr.InvalidRequest, "SubscribedTopicNames must be set when joining.")
	case req.MemberEpoch < leaveEpoch:
		return rejectf(kerr.InvalidRequest, "MemberEpoch %d is invalid.", req.MemberEpoch)
	}
	return nil
}

// shareHeartbeat joins, updates or removes a member.
func shareHeartbeat(
	g *group, client Client, req *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse,
) *rejection {
	c, rejected := asShareGroup(g)
	if rejected != nil {
		return rejected
	}
	resp.MemberID = &req.MemberID
	m := c.members[req.MemberID]
	switch {
	case req.MemberEpoch == joinEpoch:
	case !g.exists:
		return rejectf(kerr.GroupIDNotFound, "Group %s does not exist.", g.id)
	case m == nil:
		return rejectf(kerr.UnknownMemberID, "Member %s is not in group %s.", req.MemberID, g.id)
	case req.MemberEpoch == leaveEpoch:
		c.removeMember(g, m)
		c.membersLeft(g)
		resp.MemberEpoch = leaveEpoch
		return nil
	case m.epoch != 0 && req.MemberEpoch != m.epoch && req.MemberEpoch != m.previous:
		return rejectf(kerr.FencedMemberEpoch,
			"Member epoch %d is not the current one, %d; rejoin.", req.MemberEpoch, m.epoch)
	}
	if m, rejected = c.update(g, m, req.MemberID, shareMetadata(m, client, req)); rejected != nil {
		return rejected
	}
	if c.topicsVersion != g.env.topicsVersion && !g.env.busy() {
		c.refresh(g, false)
	}
	if m.epoch != c.epoch {
		m.epoch, m.previous = c.epoch, req.MemberEpoch
	}
	resp.MemberEpoch, resp.HeartbeatIntervalMillis = m.epoch, int32(m.extendSession(g).Milliseconds())
	if req.MemberEpoch != m.epoch || req.SubscribedTopicNames != nil {
		resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for _, a := range c.assignment(g.env.topics, m) {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: a.TopicID, Partitions: a.Partitions})
		}
	}
	return nil
}

// shareMetadata applies a heartbeat to the metadata of a member, which may be nil. A null field means no change.
func shareMetadata(m *shareMember, client Client, req *kmsg.ShareGroupHeartbeatRequest) (v record.ShareMemberValue) {
	if m != nil {
		v = m.metadata
	}
	v.ClientID, v.ClientHost = client.ID, client.Host
	if req.RackID != nil {
		v.RackID = req.RackID
	}
	if req.SubscribedTopicNames != nil {
		v.Topics = sortedNames(req.SubscribedTopicNames)
	}
	return v
}

// update stores a member's metadata if it has changed. previous is nil for a new member.
func (c *shareGroup) update(
	g *group, previous *shareMember, id string, metadata record.ShareMemberValue,
) (*shareMember, *rejection) {
	encoded, growth := record.Encode(&metadata), shareMemberBytes(g.id, id, &metadata)
	if previous != nil {
		if bytes.Equal(encoded, record.Encode(&previous.metadata)) {
			return previous, nil
		}
		growth -= shareMemberBytes(g.id, id, &previous.metadata)
	}
	switch limit := g.env.shareConfig(g.id).MaxMembers; {
	case g.env.busy():
		return nil, busyRejection
	case previous == nil && len(c.members) >= limit:
		g.observe(LimitReached, "the share group has the maximum of %d members; raise group.share.max.size", limit)
		return nil, rejectf(kerr.GroupMaxSizeReached, "The group has %d members; raise group.share.max.size.", limit)
	case !g.memberFits(growth, c.states.missingBytes(existingTopics(g.env.topics, metadata.Topics))):
		return nil, fullRejection
	}
	g.exists, g.protocol = true, c
	m := &shareMember{id: id, metadata: metadata}
	newlySubscribed := slices.DeleteFunc(slices.Clone(metadata.Topics), func(name string) bool {
		return len(c.subscribers[name]) > 0
	})
	if previous != nil {
		c.remove(g, previous)
	}
	c.add(g, m)
	g.store(record.ShareMember, id, encoded)
	c.bumpEpoch(g) // in the same change, because only this record makes a share group
	c.cover(g, existingTopics(g.env.topics, newlySubscribed), ident.UnknownOffset)
	c.refresh(g, true)
	return m, nil
}

// refresh gives the subscribed topics' new partitions their state, and starts an epoch if the topics have changed,
// unless one has just begun. Partitions that do not fit stay unassigned, and each heartbeat tries again.
func (c *shareGroup) refresh(g *group, begun bool) {
	topics := existingTopics(g.env.topics, sortedKeys(c.subscribers))
	if !g.topicsFit(c.states.missingBytes(topics)) {
		return
	}
	c.cover(g, topics, 0) // A topic without states was created after the subscription, and so were all its records.
	c.topicsVersion = g.env.topicsVersion
	if hash := hashTopics(topics); hash != c.topicsHash {
		c.topicsHash = hash
		if !begun {
			c.epoch++
		}
		c.storeEpoch(g)
	}
}

func (c *shareGroup) removeMember(g *group, m *shareMember) {
	if c.topicsVersion != g.env.topicsVersion {
		c.refresh(g, true) // The member may be the last subscriber of a topic that was created since its last heartbeat.
	}
	c.remove(g, m)
	g.erase(record.ShareMember, m.id)
}

func (c *shareGroup) membersLeft(g *group) { c.bumpEpoch(g) }

func (c *shareGroup) bumpEpoch(g *group) {
	c.epoch++
	c.storeEpoch(g)
	g.observe(Rebalanced, "epoch %d has %d members", c.epoch, len(c.members))
}

func existingTopics(topics Topics, names []string) (existing []Topic) {
	for _, name := range names {
		if topic, exists := topics.ByName(name); exists {
			existing = append(existing, topic)
		}
	}
	return existing
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
