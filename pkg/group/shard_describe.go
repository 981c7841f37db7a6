package group

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/share"
)

// Listing and describing do not wait for writes, so they keep working while a partition is below min ISR.

// ListGroups returns all groups, sorted by id.
func (s *Shard) ListGroups() []kmsg.ListGroupsResponseGroup {
	return slices.SortedFunc(s.Listed(), func(a, b kmsg.ListGroupsResponseGroup) int {
		return strings.Compare(a.Group, b.Group)
	})
}

// Listed yields the entries of ListGroups in no particular order, so that a caller can filter them before it takes
// memory.
func (s *Shard) Listed() iter.Seq[kmsg.ListGroupsResponseGroup] {
	return func(yield func(kmsg.ListGroupsResponseGroup) bool) {
		for id, g := range s.groups.byID {
			listed := g.protocol.listing()
			listed.Group = id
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

// Readers yields the groups of any type that subscribe to a topic or have offsets in it, in no particular order. It includes
// consumers whose subscription is not known yet, such as with an unresolved regex.
func (s *Shard) Readers(name string) iter.Seq[string] {
	topic, _ := s.env.topics.ByName(name)
	reads := func(g *group) bool {
		if len(g.offsets.committed[name]) > 0 || g.hasShareStates(topic) {
			return true
		}
		if c, ok := protocolOf[*classicGroup](g); ok && c.protocolType != consumerProtocolType {
			return false // Its members, such as Connect's workers, have no subscriptions.
		}
		subscribed, known := g.protocol.subscribed(s.env.topics)
		return !known || subscribed[name]
	}
	return func(yield func(string) bool) {
		for id, g := range s.groups.byID {
			if reads(g) && !yield(id) {
				return
			}
		}
	}
}

// DescribeBytes estimates the memory of a group's description.
func (s *Shard) DescribeBytes(id string) int64 {
	g := s.groups.byID[id]
	if g == nil {
		return 0
	}
	return g.protocol.describeBytes(g.usage)
}

// protocolOf returns the protocol of a group that may be nil, if it has type P.
func protocolOf[P protocol](g *group) (p P, ok bool) {
	if g != nil {
		p, ok = g.protocol.(P)
	}
	return p, ok
}

func notFound(g *group, id, kind string) *string {
	if g == nil {
		return kmsg.StringPtr(fmt.Sprintf("Group %.1024s not found.", id))
	}
	return kmsg.StringPtr(fmt.Sprintf("Group %s is not a %s group.", id, kind))
}

// DescribeGroup describes a classic group for a version of DescribeGroups. Any other group is Dead, which is an error
// from version 6 on (KIP-1043).
func (s *Shard) DescribeGroup(id string, version int16) kmsg.DescribeGroupsResponseGroup {
	d := kmsg.NewDescribeGroupsResponseGroup()
	d.Group, d.State = id, stateDead
	g := s.groups.byID[id]
	c, ok := protocolOf[*classicGroup](g)
	if !ok {
		if version >= 6 {
			d.ErrorCode = kerr.GroupIDNotFound.Code
			d.ErrorMessage = notFound(g, id, "classic")
		}
		return d
	}
	c.describe(&d)
	return d
}

// DescribeConsumerGroup describes a consumer group for ConsumerGroupDescribe.
func (s *Shard) DescribeConsumerGroup(id string) kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group = id
	g := s.groups.byID[id]
	if id == "" {
		d.ErrorCode = kerr.InvalidGroupID.Code
		return d
	}
	c, ok := protocolOf[*consumerGroup](g)
	if !ok {
		d.ErrorCode = kerr.GroupIDNotFound.Code
		d.ErrorMessage = notFound(g, id, "consumer")
		return d
	}
	c.describe(s.env.topics, &d)
	return d
}

// Position is a group's committed offset in one partition.
type Position struct {
	Topic     string
	Partition int32
	Offset    int64
	// Share is set for a share group, whose Offset is its progress if no record has been deleted.
	Share *share.State
	// Archive may include records that the log has deleted.
	Archive share.Archive
}

// From returns the offset from which the lag counts in a log that begins at logStart.
func (p Position) From(logStart int64) int64 {
	if p.Share != nil {
		return int64(p.Share.Progress(ident.Offset(logStart)))
	}
	return max(p.Offset, logStart)
}

// Lag counts the offsets from logStart up to end that the group has not processed.
func (p Position) Lag(logStart, end int64) int64 {
	if p.Share != nil {
		return p.Share.Unfinished(ident.Offset(logStart), ident.Offset(end))
	}
	return max(end-p.From(logStart), 0)
}

// First returns the first offset that the group has not processed.
func (p Position) First() int64 {
	if p.Share != nil {
		return int64(p.Share.Start)
	}
	return p.Offset
}

// Summary describes a group for monitoring.
type Summary struct {
	Group, State string
	Members      int
	// Positions are sorted by topic and partition. Those of a share group are in the order of SharePositions.
	Positions []Position
}

// Summaries describes all groups, in no particular order.
func (s *Shard) Summaries() []Summary {
	all := make([]Summary, 0, len(s.groups.byID))
	for _, g := range s.groups.byID {
		positions := g.offsets.positions(visibleOffset)
		for _, p := range s.SharePositions(g.id) {
			positions = append(positions, Position{p.Topic.Name, p.Partition, int64(p.Progress(ident.UnknownOffset)), &p.State, p.Archive})
		}
		all = append(all, Summary{
			Group: g.id, State: g.protocol.listing().GroupState, Members: g.protocol.size(), Positions: positions,
		})
	}
	return all
}
