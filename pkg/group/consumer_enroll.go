package group

import (
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// admit reports whether the limits allow enroll with the same arguments.
func (s *Shard) admit(group string, c *consumerGroup, id string, previous *consumerMember, metadata *record.MemberValue) bool {
	if previous == nil {
		return s.roomForMember(group, len(c.members)) && s.membersFit(group, idBytes(group, id)+metadataBytes(metadata))
	}
	growth := metadataBytes(metadata) - metadataBytes(&previous.metadata)
	if !sameSubscription(metadata, &previous.metadata) {
		return s.membersFit(group, max(growth, 1)) // a shorter subscription can still cover more partitions
	}
	return s.updateFits(s.groups[group], growth)
}

// enroll adds a member or updates previous, and brings the target assignment up to date. If previous has another id or has
// left, it is an earlier process of a static member, whose partitions pass on without a rebalance.
func (s *Shard) enroll(g *group, client Client, id string, previous *consumerMember, metadata record.MemberValue) *consumerMember {
	c, m := g.consumer, previous
	changed := m == nil || !sameSubscription(&m.metadata, &metadata) || valueOf(m.metadata.Assignor) != valueOf(metadata.Assignor)
	restarted := m != nil && (m.id != id || m.current.Epoch == staticLeaveEpoch)
	modified := m == nil || restarted || !sameMetadata(&m.metadata, &metadata)
	if m == nil {
		m = newConsumerMember(id)
	} else {
		c.remove(m)
	}
	if restarted {
		s.eraseMember(g, m.id)
		m.id, m.step, m.since = id, ident.Never, nil
		m.current = record.CurrentAssignmentValue{Assigned: m.current.Assigned}
	}
	m.metadata = metadata
	c.add(m)
	if modified {
		s.storeMember(g, m)
	}
	if restarted {
		s.storeTarget(g, m)
		s.storeCurrent(g, m)
	}
	s.refresh(g, client, changed)
	return m
}
