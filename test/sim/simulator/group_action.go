package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// groupTopics are the topics that the groups consume. They exist only in metadata, and the last is created late.
var groupTopics = []string{"a", "b", "c"}

// groupActions is what happens to the applications, by weight.
var groupActions = []choice[func(s *groupSim, d Dice, m *groupMember)]{
	{14, "", func(_ *groupSim, _ Dice, m *groupMember) { m.leaving = true }},
	{8, "", func(_ *groupSim, _ Dice, m *groupMember) { m.exit("it crashed") }},
	{12, "", func(_ *groupSim, d Dice, m *groupMember) { m.pause(d.Between(groupSession/2, 3*groupSession)) }},
	{6, "", func(s *groupSim, d Dice, m *groupMember) { s.isolateMember(d, m) }},
	{6, "", func(s *groupSim, d Dice, m *groupMember) {
		m.stuckUntil = s.w.Now().Add(d.Between(0, 2*groupRebalance))
	}},
	{8, "", func(s *groupSim, _ Dice, m *groupMember) { s.replaceMember(m) }},
	{8, "", func(s *groupSim, d Dice, m *groupMember) { s.resubscribe(d, m) }},
	{6, "", func(s *groupSim, d Dice, _ *groupMember) { s.growTopic(d) }},
	{4, "", func(_ *groupSim, _ Dice, m *groupMember) { m.commitAsOutsider() }},
	{4, "", func(s *groupSim, _ Dice, m *groupMember) { s.evict(m) }},
	{3, "", func(s *groupSim, d Dice, m *groupMember) { s.fillMemory(d, m.app.log, groupSession) }},
}

// act plays a planned proposal: a request to the controller, or something that happens to a member.
func (s *groupSim) act(e plannedEvent) {
	d := e.dice
	if d.Chance(200) {
		s.request(e)
		return
	}
	if app := s.apps[d.IntN(len(s.apps))]; len(app.members) > 0 {
		choose(d, groupActions, nil)(s, d, app.members[d.IntN(len(app.members))])
	}
}

// isolateMember drops a member's requests or the responses to it for a while.
func (s *groupSim) isolateMember(d Dice, m *groupMember) {
	responses, length := d.Chance(500), d.Between(groupHeartbeat, 2*groupSession)
	s.w.Trace("%s is isolated for %v; only responses are lost: %v", m.name, length, responses)
	for _, n := range s.nodes {
		from, to := m.address, n.id
		if responses {
			from, to = to, from
		}
		s.clients.Cut(from, to)
		s.w.After(length, func() { s.clients.Mend(from, to) })
	}
}

// replaceMember starts a second process for an instance while the first one still runs.
func (s *groupSim) replaceMember(m *groupMember) {
	if m.slot.process == m {
		m.slot.process = nil
		s.startMember(m.app, m.slot)
	}
}

// evict has an administrator remove a running member: a static one by its instance id, and others by their member id.
func (s *groupSim) evict(m *groupMember) {
	member := kmsg.LeaveGroupRequestMember{InstanceID: m.slot.instance}
	if member.InstanceID == nil {
		member.MemberID = m.id
	}
	req := &kmsg.LeaveGroupRequest{Version: 5, Group: m.app.id, Members: []kmsg.LeaveGroupRequestMember{member}}
	s.w.Trace("an administrator removes %s (%s)", m.name, m.id)
	groupCall[kmsg.LeaveGroupResponse]{
		name: "LeaveGroup", timeout: time.Second, unordered: true,
		serve: func(c *shard, now group.Time, reply group.Reply[kmsg.LeaveGroupResponse]) {
			c.groups().LeaveGroup(now, req, reply)
		},
		done: func(resp *kmsg.LeaveGroupResponse, code *kerr.Error, _ groupGrant) {
			if code == nil && resp.Members[0].ErrorCode == 0 {
				s.tally.Evictions++
			}
		},
	}.send(m)
}

// resubscribe changes the topics of a dynamic member. A static classic member that restarts with other topics causes no
// rebalance (KIP-345), so its group would never consume them.
func (s *groupSim) resubscribe(d Dice, m *groupMember) {
	if m.slot.instance == nil {
		s.tally.Resubscriptions++
		m.topics = drawSubscription(d)
		s.w.Trace("%s subscribes to %v", m.name, m.topics)
	}
}

func drawSubscription(d Dice) []string {
	if d.Chance(600) {
		return groupTopics
	}
	i := d.IntN(len(groupTopics))
	return slices.Delete(slices.Clone(groupTopics), i, i+1)
}

func newGroupTopic(name string, d Dice) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: int32(1 + d.IntN(4)), ReplicationFactor: 1}}
	return req
}

// growTopic creates a topic or adds partitions to it.
func (s *groupSim) growTopic(d Dice) {
	name := groupTopics[d.IntN(len(groupTopics))]
	var req kmsg.Request = newGroupTopic(name, d)
	if topic, exists := s.image.Topic(name); exists {
		req = &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: int32(topic.NumPartitions() + 1 + d.IntN(2))}}}
	}
	s.w.Trace("topic %s is to grow", name)
	before := countPartitions(s.image)
	s.ask(d, req, func(kmsg.Response) {})
	s.w.After(time.Second, func() {
		if countPartitions(s.image) > before {
			s.tally.TopicChanges++
		}
	})
}

// groupPartition is a partition that a group consumes.
type groupPartition struct {
	topic string
	index int32
}

// partitionsOf returns the partitions of those of the topics that exist.
func partitionsOf(image *metadata.Image, topics []string) (list []groupPartition) {
	for _, name := range topics {
		if topic, exists := image.Topic(name); exists {
			for i := range topic.NumPartitions() {
				list = append(list, groupPartition{name, int32(i)})
			}
		}
	}
	return list
}

func countPartitions(image *metadata.Image) int { return len(partitionsOf(image, groupTopics)) }
