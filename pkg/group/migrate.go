package group

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

func (c *consumerGroup) asConsumerGroup(*group) (*consumerGroup, *rejection) { return c, nil }

// asConsumerGroup returns a converted copy, which takes effect only with upgrade.
func (c *classicGroup) asConsumerGroup(g *group) (*consumerGroup, *rejection) {
	switch {
	case c.empty():
		return newConsumerGroup(), nil
	case c.protocolType != consumerProtocolType:
		return nil, rejectf(kerr.GroupIDNotFound,
			"Group %s has protocol type %.100q and cannot become a consumer group; use another group id.", g.id,
			c.protocolType)
	}
	converted, err := convert(g.env.topics, c)
	if errors.Is(err, errUnknownPartition) {
		return nil, rejectf(kerr.CoordinatorLoadInProgress,
			"Classic group %s cannot be migrated yet: %s. "+
				"If its topic was deleted, restart a member to rebalance the group.",
			g.id, err)
	}
	if errors.Is(err, errTooManyEntries) || errors.Is(err, errTooLargeDecoded) {
		g.observe(LimitReached, "the classic group cannot be migrated online: %v; stop its members first", err)
		return nil, rejectf(kerr.GroupMaxSizeReached,
			"Classic group %s cannot be migrated online: %s. Stop its members first.", g.id, err)
	}
	if err != nil {
		return nil, rejectf(kerr.GroupIDNotFound,
			"Classic group %s cannot be migrated online: %s. "+
				"Switch its members to a built-in assignor, or stop them first.",
			g.id, err)
	}
	return converted, nil
}

// errUnknownPartition postpones a migration. A classic leader can know of a new partition before the coordinator does,
// and converting the group without it would give that partition a second owner.
var errUnknownPartition = errors.New("a member consumes a partition that the coordinator does not know")

// errTooLargeDecoded ends a migration whose decoded subscriptions would exceed the limits of a group.
var errTooLargeDecoded = fmt.Errorf("the decoded subscriptions exceed %d bytes", MaxChangeBytes)

func unreadable(what string, err error) error {
	if errors.Is(err, errTooManyEntries) {
		return err
	}
	return fmt.Errorf("a member's %s is malformed", what)
}

func knowsPartitions(topics Topics, name string, indexes []int32) bool {
	return len(appendExisting(topics, nil, name, indexes)) == len(indexes)
}

func convert(topics Topics, classic *classicGroup) (*consumerGroup, error) {
	c := newConsumerGroup()
	c.epoch, c.assignmentEpoch = classic.generation, classic.generation
	members := classic.sorted()
	owned := make([]partitions, len(members))
	for i, old := range members {
		subscription, err := parseSubscription(old.protocols[0].Metadata)
		if err != nil {
			return nil, unreadable("subscription", err)
		}
		for _, t := range subscription.OwnedPartitions {
			if !knowsPartitions(topics, t.Topic, t.Partitions) {
				return nil, errUnknownPartition
			}
		}
		assigned, err := parseAssignment(topics, old.assignment)
		if err != nil {
			return nil, err
		}
		m := newConsumerMember(old.id)
		m.metadata = memberValue(old.classicMetadata, subscription)
		owned[i] = ownedPartitions(topics, subscription)
		m.current = record.CurrentAssignmentValue{Epoch: c.epoch, PreviousEpoch: c.epoch}
		c.add(m)
		c.claim(m, assigned)
		if c.memberBytes+c.subscriptions.bytes > MaxChangeBytes {
			return nil, errTooLargeDecoded
		}
	}
	// A cooperative member still consumes the partitions that the latest assignment took from it, until it rejoins.
	for i, old := range members {
		c.claim(c.members[old.id], owned[i])
	}
	c.coverTargets()
	return c, nil
}

// claim gives a converted member those of the partitions that have no owner yet.
func (c *consumerGroup) claim(m *consumerMember, set partitions) {
	free, _ := set.split(func(p ident.TopicPartition) bool { return c.owners[p] == nil })
	m.target = slices.Clone(m.target.union(free))
	m.current.Assigned = m.target
	c.own(m)
}

func parseAssignment(topics Topics, encoded []byte) (partitions, error) {
	if len(encoded) == 0 {
		return nil, nil
	}
	assignment, err := decodeAssignment(encoded)
	if err != nil {
		return nil, unreadable("assignment", err)
	}
	if len(assignment.UserData) > 0 {
		return nil, errors.New("its assignor sends user data to the members")
	}
	var list []ident.TopicPartition
	for _, t := range assignment.Topics {
		if !knowsPartitions(topics, t.Topic, t.Partitions) {
			return nil, errUnknownPartition
		}
		list = appendExisting(topics, list, t.Topic, t.Partitions)
	}
	return newPartitions(list), nil
}

// upgrade replaces a classic group with the result of asConsumerGroup. The offsets stay.
func (c *consumerGroup) upgrade(g *group) {
	g.switchTo(c)
	if len(c.members) == 0 {
		return
	}
	g.observe(Migrated, "the classic group with %d members became a consumer group", len(c.members))
	// The classic assignment can be incomplete. topicsHash stays unset, so that a new epoch follows even if the joining
	// member only replaces a static one.
	c.storeGroupEpoch(g)
	for _, m := range c.sorted() {
		m.storeMetadata(g)
		m.storeTarget(g)
		m.storeCurrent(g)
		m.extendSession(g)
	}
	c.storeAssignmentEpoch(g)
}

// downgrade replaces a consumer group that has only classic members with a classic group, and starts a rebalance.
func (c *consumerGroup) downgrade(g *group) {
	classic := newClassicGroup()
	classic.protocolType, classic.generation = consumerProtocolType, c.epoch
	for _, old := range c.sorted() {
		v := &old.metadata
		assignment := encodeAssignment(g.env.topics, old)
		m := &classicMember{id: old.id, assignment: assignment, classicMetadata: classicMetadata{
			instanceID: v.InstanceID, clientID: v.ClientID, clientHost: v.ClientHost, protocols: v.Classic.Protocols,
			sessionTimeoutMillis: v.Classic.SessionTimeoutMillis, rebalanceTimeoutMillis: v.RebalanceTimeoutMillis,
		}}
		classic.add(m)
		m.keepAlive(g)
	}
	// The assignment is incomplete. Storing no leader makes the next coordinator rebalance too.
	classic.protocol = classic.selectProtocol()
	classic.leader = ""
	classic.setState(g, stateStable)
	g.switchTo(classic)
	classic.store(g)
	g.observe(Migrated, "the consumer group with %d classic members became a classic group", len(classic.members))
	classic.rebalance(g)
}

// joinAsClassicGroup replaces an empty consumer group with a classic group, if that admits the request.
func (c *consumerGroup) joinAsClassicGroup(g *group, r *joinRequest) *kerr.Error {
	if r.memberID != "" {
		return kerr.UnknownMemberID
	}
	classic := newClassicGroup()
	classic.stateMillis = c.epochMillis // the retention of the offsets counts from it
	return classic.join(g, r)
}
