package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// shareGroup is a group whose members share partitions (KIP-932). The leaders' locks keep the members apart, so an
// assignment only spreads the load: it is computed when a member needs it, and is neither stored nor revoked.
type shareGroup struct {
	members map[string]*shareMember
	// subscribers has the sorted ids of each topic's members.
	subscribers map[string][]string
	memberBytes int64
	states      shareStates

	// epoch rises whenever an assignment may have changed.
	epoch int32
	// topicsHash summarizes the assigned topics as of the shard's topicsVersion.
	topicsHash    int64
	topicsVersion int
}

type shareMember struct {
	id       string
	metadata record.ShareMemberValue
	// epoch is the last one that the member was sent, and previous the one before. Both are 0 after loading.
	epoch, previous int32
	session         ident.Instant
}

func newShareGroup() *shareGroup {
	return &shareGroup{
		members: map[string]*shareMember{}, subscribers: map[string][]string{}, states: newShareStates(),
		topicsVersion: -1,
	}
}

// shareMemberBytes counts each topic name twice, for the member's list and for subscribers.
func shareMemberBytes(group, id string, v *record.ShareMemberValue) int64 {
	return idBytes(group, id) + int64(len(valueOf(v.RackID))+len(v.ClientID)+len(v.ClientHost)) + 2*nameBytes(v.Topics)
}

// add makes m a member. Its metadata must not change until remove.
func (c *shareGroup) add(g *group, m *shareMember) {
	c.members[m.id] = m
	c.memberBytes += shareMemberBytes(g.id, m.id, &m.metadata)
	for _, topic := range m.metadata.Topics {
		rank, _ := slices.BinarySearch(c.subscribers[topic], m.id)
		c.subscribers[topic] = slices.Insert(c.subscribers[topic], rank, m.id)
	}
}

func (c *shareGroup) remove(g *group, m *shareMember) {
	delete(c.members, m.id)
	c.memberBytes -= shareMemberBytes(g.id, m.id, &m.metadata)
	for _, topic := range m.metadata.Topics {
		rank, _ := slices.BinarySearch(c.subscribers[topic], m.id)
		if c.subscribers[topic] = slices.Delete(c.subscribers[topic], rank, rank+1); len(c.subscribers[topic]) == 0 {
			delete(c.subscribers, topic)
		}
	}
}

func (m *shareMember) extendSession(g *group) (heartbeat time.Duration) {
	config := g.env.shareConfig(g.id)
	m.session = g.wakeAt(g.env.now.Monotonic.Add(config.SessionTimeout))
	return config.HeartbeatInterval
}

// assignment deals each topic's partitions and subscribers to each other in turn, until both lists are used up. Every
// partition so has a member, and every member a partition. The topic's id selects the first partition, so that the
// remainders of different topics go to different members.
func (c *shareGroup) assignment(topics Topics, m *shareMember) (assigned []shareAssignment) {
	for _, name := range m.metadata.Topics {
		topic, _ := topics.ByName(name)
		count, subscribers := int(c.states.counts[topic.ID]), len(c.subscribers[name])
		if count == 0 {
			continue
		}
		rank, _ := slices.BinarySearch(c.subscribers[name], m.id)
		a := shareAssignment{TopicID: topic.ID, Topic: name}
		for turn := (rank + int(topic.ID[15])) % subscribers; turn < max(count, subscribers); turn += subscribers {
			a.Partitions = append(a.Partitions, int32(turn%count))
		}
		assigned = append(assigned, a)
	}
	return assigned
}

type shareAssignment = kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition

func (c *shareGroup) describe(topics Topics, d *kmsg.ShareGroupDescribeResponseGroup) {
	d.GroupState, d.GroupEpoch, d.AssignmentEpoch, d.Assignor = c.listing().GroupState, c.epoch, c.epoch, "simple"
	for _, id := range sortedKeys(c.members) {
		m := c.members[id]
		d.Members = append(d.Members, kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: id, RackID: m.metadata.RackID, MemberEpoch: m.epoch,
			ClientID: m.metadata.ClientID, ClientHost: m.metadata.ClientHost, SubscribedTopicNames: m.metadata.Topics,
			Assignment: kmsg.ShareGroupDescribeResponseGroupMemberAssignment{TopicPartitions: c.assignment(topics, m)},
		})
	}
}

func (c *shareGroup) listing() kmsg.ListGroupsResponseGroup {
	listed := kmsg.ListGroupsResponseGroup{GroupType: "share", ProtocolType: "share", GroupState: stateStable}
	if c.empty() {
		listed.GroupState = stateEmpty
	}
	return listed
}

func (c *shareGroup) size() int   { return len(c.members) }
func (c *shareGroup) empty() bool { return len(c.members) == 0 }

func (c *shareGroup) tick(g *group) {
	before := len(c.members)
	for _, id := range sortedKeys(c.members) {
		if m := c.members[id]; g.passed(m.session) {
			g.observe(MemberExpired, "member %s sent no heartbeat within the session timeout", id)
			c.removeMember(g, m)
		}
	}
	if len(c.members) < before {
		c.membersLeft(g)
	}
}

// retention keeps a group for as long as it has a position, because the records before it may not be processed yet.
func (c *shareGroup) retention() retention {
	return retention{expectsMembers: len(c.states.byPartition) > 0, changedMillis: -1}
}

func (c *shareGroup) bytes(string) (members, derived int64) { return c.memberBytes, c.states.bytes }

// describeBytes counts a run at half its charge, which covers its copies in a response. At the full charge, a group could
// archive more than a response may describe.
func (c *shareGroup) describeBytes(u usage) int64 {
	return 2*u.members + u.derived - int64(c.states.runs)*shareRunBytes/2
}

func (c *shareGroup) shrink() {
	c.members, c.subscribers = rebuilt(c.members), rebuilt(c.subscribers)
	c.states.byPartition, c.states.counts = rebuilt(c.states.byPartition), rebuilt(c.states.counts)
}

// A share group has no offsets, and rejects the requests of the other protocols.

func (*shareGroup) failWaiting(*group, *kerr.Error)           {}
func (*shareGroup) subscribed(Topics) (map[string]bool, bool) { return nil, true }
func (*shareGroup) join(*group, *joinRequest) *kerr.Error     { return kerr.InconsistentGroupProtocol }
func (*shareGroup) leave(*group, string, *string) *kerr.Error { return kerr.UnknownMemberID }

func (*shareGroup) sync(*group, *kmsg.SyncGroupRequest, Reply[kmsg.SyncGroupResponse]) *kerr.Error {
	return kerr.UnknownMemberID
}

func (*shareGroup) heartbeat(*group, Client, *kmsg.HeartbeatRequest) *kerr.Error {
	return kerr.UnknownMemberID
}

func (*shareGroup) asConsumerGroup(g *group) (*consumerGroup, *rejection) {
	return nil, rejectf(kerr.GroupIDNotFound, "Group %s is not a consumer group.", g.id)
}

func (*shareGroup) authorizeCommit(*group, *kmsg.OffsetCommitRequest, []commit, bool) *kerr.Error {
	return kerr.GroupIDNotFound
}

func (*shareGroup) authorizeFetch(*kmsg.OffsetFetchRequestGroup) *kerr.Error { return nil }

// shares reports whether the group is a share group.
func (g *group) shares() bool {
	_, ok := g.protocol.(*shareGroup)
	return ok
}

// asShareGroup returns the group's protocol, or a new one if the group does not exist. It does not switch to it.
func asShareGroup(g *group) (*shareGroup, *rejection) {
	if c, ok := g.protocol.(*shareGroup); ok {
		return c, nil
	}
	if g.exists {
		return nil, rejectf(kerr.GroupIDNotFound, "Group %s is not a share group.", g.id)
	}
	return newShareGroup(), nil
}
