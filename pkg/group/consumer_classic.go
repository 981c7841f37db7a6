package group

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// During a migration, classic members take part in a consumer group. JoinGroup reports their subscription and owned
// partitions and returns the member epoch as the generation. SyncGroup returns the assignment, and Heartbeat requests a
// rejoin whenever the member has a step to take. None of them is the leader.

func (c *consumerGroup) join(g *group, r *joinRequest) *kerr.Error {
	if c.empty() {
		return c.joinAsClassicGroup(g, r)
	}
	if r.protocolType != consumerProtocolType || !c.supportsClassic(r.metadata.protocols) {
		return kerr.InconsistentGroupProtocol
	}
	subscription, err := parseSubscription(r.metadata.protocols[0].Metadata)
	if errors.Is(err, errTooManyEntries) {
		g.observe(LimitReached, "%v; split the group", err)
		return kerr.GroupMaxSizeReached
	}
	if err != nil {
		return kerr.InconsistentGroupProtocol
	}
	id, previous := r.memberID, c.static(r.metadata.instanceID)
	if _, pending := c.pending[id]; id == "" {
		id = g.env.newMemberID(r.client, r.metadata.instanceID)
	} else if !pending || r.metadata.instanceID != nil {
		// Kafka admits any id here. A removed member would then never learn that it has lost its partitions, and could
		// commit for them in its new generation.
		var code *kerr.Error
		previous, code = c.identify(id, r.metadata.instanceID)
		if code != nil {
			return code
		}
	}
	metadata := memberValue(r.metadata, subscription)
	if !c.admit(g, id, previous, &metadata) {
		return kerr.GroupMaxSizeReached
	}
	if r.needsMemberID() {
		g.issueMemberID(c.pending, id, r)
		return nil
	}
	if previous != nil && !previous.classic() && len(c.members)-c.classics == 1 {
		// This replaces the last member that uses the consumer protocol, so the group becomes a classic group.
		c.removeMember(g, previous)
		c.membersLeft(g)
		return g.protocol.join(g, r)
	}
	m := c.enroll(g, r.client, id, previous, metadata)
	c.reconcile(g, m, ownership{reported: true, partitions: ownedPartitions(g.env.topics, subscription)})
	m.extendSession(g)
	m.awaitStep(g)

	resp := kmsg.NewPtrJoinGroupResponse()
	resp.MemberID, resp.Generation = m.id, m.current.Epoch
	resp.ProtocolType = kmsg.StringPtr(consumerProtocolType)
	resp.Protocol = kmsg.StringPtr(m.classicProtocol().Name)
	respond(g.env, g.written, r.reply, resp)
	return nil
}

func (m *consumerMember) classicProtocol() record.Protocol { return m.metadata.Classic.Protocols[0] }

// supportsClassic reports whether the classic members would still share a protocol, which they need after a downgrade.
func (c *consumerGroup) supportsClassic(protocols []record.Protocol) bool {
	return commonProtocol(c.support, c.classics, protocols) != nil
}

// currentClassic returns the sender of a request if it is a classic member in its current epoch.
func (c *consumerGroup) currentClassic(id string, instance *string, generation int32) (*consumerMember, *kerr.Error) {
	m, code := c.identify(id, instance)
	switch {
	case code != nil:
		return nil, code
	case !m.classic():
		return nil, kerr.UnknownMemberID
	case generation != m.current.Epoch:
		return nil, kerr.IllegalGeneration
	}
	return m, nil
}

func (c *consumerGroup) sync(g *group, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) *kerr.Error {
	m, code := c.currentClassic(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != nil:
		return code
	case !sameProtocol(req, consumerProtocolType, m.classicProtocol().Name):
		return kerr.InconsistentGroupProtocol
	case c.assignmentEpoch > m.current.Epoch && m.current.State != record.Unrevoked:
		return m.requestRejoin(g)
	}
	if m.current.State != record.Unrevoked {
		m.step = ident.Never
	}
	assignment := encodeAssignment(g.env.topics, m)
	respond(g.env, g.written, reply, syncResponse(consumerProtocolType, m.classicProtocol().Name, assignment))
	return nil
}

func (c *consumerGroup) heartbeat(g *group, client Client, req *kmsg.HeartbeatRequest) *kerr.Error {
	defer g.settle()
	m, code := c.currentClassic(req.MemberID, req.InstanceID, req.Generation)
	if code != nil {
		return code
	}
	m.extendSession(g)
	c.refresh(g, client, false)
	blocked := func(p ident.TopicPartition) bool { return !c.obtainable(m, p) }
	if m.current.Epoch < c.assignmentEpoch || m.current.State == record.Unrevoked ||
		m.current.State == record.Unreleased && !slices.ContainsFunc(m.target, blocked) {
		return m.requestRejoin(g)
	}
	return nil
}

func (m *consumerMember) requestRejoin(g *group) *kerr.Error {
	if m.step == ident.Never {
		m.awaitStep(g)
	}
	return kerr.RebalanceInProgress
}

func (c *consumerGroup) leave(g *group, id string, instance *string) *kerr.Error {
	m, code := c.identifyLeaving(id, instance)
	if code == nil {
		c.removeMember(g, m)
	}
	return code
}

// encodeAssignment returns a classic member's current assignment in the version of its subscription.
func encodeAssignment(topics Topics, m *consumerMember) []byte {
	assignment := kmsg.NewConsumerMemberAssignment()
	if metadata := m.classicProtocol().Metadata; len(metadata) >= 2 {
		assignment.Version = int16(min(binary.BigEndian.Uint16(metadata), latestEmbeddedVersion))
	}
	for _, t := range record.ByTopic(m.current.Assigned) {
		if topic, exists := topics.ByID(t.Topic); exists {
			assignment.Topics = append(assignment.Topics, kmsg.ConsumerMemberAssignmentTopic{
				Topic: topic.Name, Partitions: t.Partitions,
			})
		}
	}
	return assignment.AppendTo(nil)
}
