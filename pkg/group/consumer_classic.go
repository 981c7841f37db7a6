package group

import (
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

// joinConsumerGroup either takes over the reply or returns an error.
func (s *Shard) joinConsumerGroup(g *group, r *joinRequest) *kerr.Error {
	c := g.consumer
	if r.protocolType != consumerProtocolType || !c.supportsClassic(r.metadata.protocols) {
		return kerr.InconsistentGroupProtocol
	}
	subscription, err := parseSubscription(r.metadata.protocols[0].Metadata)
	if errors.Is(err, errTooManyEntries) {
		s.observe(LimitReached, g.id, "%v; split the group", err)
		return kerr.GroupMaxSizeReached
	}
	if err != nil {
		return kerr.InconsistentGroupProtocol
	}
	id, previous := r.memberID, c.static(r.metadata.instanceID)
	if _, pending := c.pending[id]; id == "" {
		id = s.newMemberID(r.client, r.metadata.instanceID)
	} else if !pending || r.metadata.instanceID != nil {
		// Kafka admits any id here. A removed member would then never learn that it has lost its partitions, and could commit
		// for them in its new generation.
		var code *kerr.Error
		if previous, code = c.identify(id, r.metadata.instanceID); code != nil {
			return code
		}
	}
	metadata := memberValue(r.metadata, subscription)
	if !s.admit(g.id, c, id, previous, &metadata) {
		return kerr.GroupMaxSizeReached
	}
	if r.needsMemberID() {
		s.issueMemberID(g, c.pending, id, r)
		return nil
	}
	if previous != nil && !previous.classic() && len(c.members)-c.classics == 1 {
		// This replaces the last member that uses the consumer protocol, so the group becomes a classic group.
		s.removeMember(g, previous)
		s.membersLeft(g)
		return s.join(r)
	}
	m := s.enroll(g, r.client, id, previous, metadata)
	s.reconcile(g, m, ownership{reported: true, partitions: s.ownedPartitions(subscription)})
	s.extendSession(g, m)
	s.awaitStep(g, m)

	resp := kmsg.NewPtrJoinGroupResponse()
	resp.MemberID, resp.Generation = m.id, m.current.Epoch
	resp.ProtocolType, resp.Protocol = kmsg.StringPtr(consumerProtocolType), kmsg.StringPtr(m.classicProtocol().Name)
	respond(s, g.written, r.reply, resp)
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

func (s *Shard) syncConsumerGroup(g *group, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) *kerr.Error {
	m, code := g.consumer.currentClassic(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != nil:
		return code
	case !sameProtocol(req, consumerProtocolType, m.classicProtocol().Name):
		return kerr.InconsistentGroupProtocol
	case g.consumer.assignmentEpoch > m.current.Epoch && m.current.State != record.Unrevoked:
		return s.requestRejoin(g, m)
	}
	if m.current.State != record.Unrevoked {
		m.step = ident.Never
	}
	respond(s, g.written, reply, syncResponse(consumerProtocolType, m.classicProtocol().Name, s.encodeAssignment(m)))
	return nil
}

func (s *Shard) heartbeatToConsumerGroup(g *group, client Client, req *kmsg.HeartbeatRequest) *kerr.Error {
	c := g.consumer
	m, code := c.currentClassic(req.MemberID, req.InstanceID, req.Generation)
	if code != nil {
		return code
	}
	s.extendSession(g, m)
	s.refresh(g, client, false)
	blocked := func(p ident.TopicPartition) bool { return !c.obtainable(m, p) }
	if m.current.Epoch < c.assignmentEpoch || m.current.State == record.Unrevoked || m.current.State == record.Unreleased && !slices.ContainsFunc(m.target, blocked) {
		return s.requestRejoin(g, m)
	}
	return nil
}

func (s *Shard) requestRejoin(g *group, m *consumerMember) *kerr.Error {
	if m.step == ident.Never {
		s.awaitStep(g, m)
	}
	return kerr.RebalanceInProgress
}
