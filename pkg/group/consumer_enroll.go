package group

import (
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// admit reports whether the limits allow enroll with the same arguments. c need not be the group's protocol yet.
func (c *consumerGroup) admit(g *group, id string, previous *consumerMember, metadata *record.MemberValue) bool {
	members, derived := metadataBytes(metadata), int64(0)
	if previous == nil {
		members += idBytes(g.id, id) + c.subscriptions.growth(nil, metadata.Topics)
	} else {
		members += c.subscriptions.growth(previous.subscription, metadata.Topics) - metadataBytes(&previous.metadata)
	}
	if g.exists && g.protocol != c {
		converted, assignments := c.bytes(g.id)
		members, derived = members+converted-g.usage.members, assignments
	} else if previous != nil && sameSubscription(metadata, &previous.metadata) {
		return g.rebalanceFits(members)
	}
	if len(c.members) == 0 {
		derived += rosterOverhead
	}
	if r := c.regexes[metadata.Regex]; r == nil && metadata.Regex != "" {
		members += regexOverhead + int64(len(metadata.Regex))
	} else if r != nil && len(metadata.Topics) > 0 {
		members += r.matches * topicIndexBytes
	}
	derived += c.uncoveredBytes(g.env.topics, metadata.Topics)
	return (previous != nil || g.roomForMember(len(c.members))) && g.memberFits(members, derived)
}

// enroll adds a member or updates previous, and brings the target assignment up to date. If previous has another id or
// has left, it is an earlier process of a static member, whose partitions pass on without a rebalance.
func (c *consumerGroup) enroll(
	g *group, client Client, id string, previous *consumerMember, metadata record.MemberValue,
) *consumerMember {
	m := previous
	changed := m == nil || !sameSubscription(&m.metadata, &metadata) ||
		valueOf(m.metadata.Assignor) != valueOf(metadata.Assignor)
	restarted := m != nil && (m.id != id || m.current.Epoch == staticLeaveEpoch)
	modified := m == nil || restarted || !sameMetadata(&m.metadata, &metadata)
	if m == nil {
		m = newConsumerMember(id)
	} else {
		c.remove(m)
	}
	if restarted {
		m.erase(g)
		m.id, m.step = id, ident.Never
		m.current = record.CurrentAssignmentValue{Assigned: m.current.Assigned}
	}
	m.metadata = metadata
	c.add(m)
	if modified {
		m.storeMetadata(g)
	}
	if restarted {
		m.storeTarget(g)
		m.storeCurrent(g)
	}
	c.refresh(g, client, changed)
	if previous == nil {
		m.joined = c.epoch
	}
	return m
}
