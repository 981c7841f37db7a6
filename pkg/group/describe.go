package group

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// Listing and describing do not wait for writes, so they keep working while a partition is below min ISR.

func (g *group) state() string {
	if g.consumer != nil {
		return g.consumer.state()
	}
	return g.classic.state
}

func (g *group) protocolType() string {
	if g.consumer != nil {
		return consumerProtocolType
	}
	return g.classic.protocolType
}

func (g *group) size() int {
	if g.consumer != nil {
		return len(g.consumer.members)
	}
	return len(g.classic.members)
}

// ListGroups returns all groups, sorted by id.
func (s *Shard) ListGroups() []kmsg.ListGroupsResponseGroup {
	return slices.SortedFunc(s.Listed(), func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
}

// Listed yields the entries of ListGroups in no particular order, so that a caller can filter them before it takes memory.
func (s *Shard) Listed() iter.Seq[kmsg.ListGroupsResponseGroup] {
	return func(yield func(kmsg.ListGroupsResponseGroup) bool) {
		for id, g := range s.groups {
			listed := kmsg.ListGroupsResponseGroup{Group: id, ProtocolType: g.protocolType(), GroupState: g.state(), GroupType: "classic"}
			if g.consumer != nil {
				listed.GroupType = "consumer"
			}
			if !yield(listed) {
				return
			}
		}
	}
}

// ListedBytes estimates the memory of one entry of ListGroups.
func ListedBytes(g kmsg.ListGroupsResponseGroup) int64 {
	const listedBytes = 128
	return listedBytes + int64(len(g.Group)+len(g.ProtocolType))
}

// ListBytes estimates the memory of the result of ListGroups.
func (s *Shard) ListBytes() (total int64) {
	for g := range s.Listed() {
		total += ListedBytes(g)
	}
	return total
}

// DescribeBytes estimates the memory of a group's description.
func (s *Shard) DescribeBytes(id string) int64 {
	switch g := s.groups[id]; {
	case g == nil:
		return 0
	case g.consumer != nil:
		return g.usage.members + g.usage.derived + g.consumer.subscriptions.encodedBytes
	default:
		return g.usage.members
	}
}

func notFound(g *group, id, kind string) *string {
	if g == nil {
		return kmsg.StringPtr(fmt.Sprintf("Group %.1024s not found.", id))
	}
	return kmsg.StringPtr(fmt.Sprintf("Group %s is not a %s group.", id, kind))
}

// DescribeGroup describes a classic group for a version of DescribeGroups. Any other group is Dead, which is an error from
// version 6 on (KIP-1043).
func (s *Shard) DescribeGroup(id string, version int16) kmsg.DescribeGroupsResponseGroup {
	d := kmsg.NewDescribeGroupsResponseGroup()
	d.Group, d.State = id, stateDead
	g := s.groups[id]
	if g == nil || g.classic == nil {
		if version >= 6 {
			d.ErrorCode, d.ErrorMessage = kerr.GroupIDNotFound.Code, notFound(g, id, "classic")
		}
		return d
	}
	c := g.classic
	d.State, d.ProtocolType = c.state, c.protocolType
	for _, m := range c.sorted() {
		member := kmsg.DescribeGroupsResponseGroupMember{
			MemberID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost, MemberAssignment: m.assignment,
		}
		if c.state == stateStable {
			d.Protocol, member.ProtocolMetadata = c.protocol, m.subscription(c.protocol)
		}
		d.Members = append(d.Members, member)
	}
	return d
}

// DescribeConsumerGroup describes a consumer group for ConsumerGroupDescribe.
func (s *Shard) DescribeConsumerGroup(id string) kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group = id
	g := s.groups[id]
	if id == "" {
		d.ErrorCode = kerr.InvalidGroupID.Code
		return d
	}
	if g == nil || g.consumer == nil {
		d.ErrorCode, d.ErrorMessage = kerr.GroupIDNotFound.Code, notFound(g, id, "consumer")
		return d
	}
	c := g.consumer
	d.State, d.Epoch, d.AssignmentEpoch, d.AssignorName = c.state(), c.epoch, c.assignmentEpoch, c.assignor()
	if len(c.members) == 0 {
		d.AssignmentEpoch = c.epoch // no assignment is pending
	}
	for _, m := range c.sorted() {
		v := &m.metadata
		member := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.id, InstanceID: v.InstanceID, RackID: v.RackID, MemberEpoch: m.current.Epoch, ClientID: v.ClientID, ClientHost: v.ClientHost,
			SubscribedTopics: v.Topics, SubscribedTopicRegex: kmsg.StringPtr(v.Regex),
			Assignment: s.describePartitions(m.held()), TargetAssignment: s.describePartitions(m.target),
		}
		if !m.classic() {
			member.MemberType = 1 // KIP-1099
		}
		d.Members = append(d.Members, member)
	}
	return d
}

func (s *Shard) describePartitions(set partitions) (a kmsg.Assignment) {
	for _, t := range record.ByTopic(set) {
		if topic, exists := s.topics.ByID(t.Topic); exists {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{TopicID: t.Topic, Topic: topic.Name, Partitions: t.Partitions})
		}
	}
	return a
}

// Position is a group's committed offset in one partition.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
}

// Summary describes a group for monitoring.
type Summary struct {
	Group, State string
	Members      int
	// Positions are sorted by topic and partition.
	Positions []Position
}

// Summaries describes all groups, in no particular order.
func (s *Shard) Summaries() []Summary {
	all := make([]Summary, 0, len(s.groups))
	for _, g := range s.groups {
		all = append(all, Summary{Group: g.id, State: g.state(), Members: g.size(), Positions: g.positions(everyOffset)})
	}
	return all
}
