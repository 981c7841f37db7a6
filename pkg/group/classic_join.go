package group

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// joinRequest is a validated JoinGroup request that shares no memory with the original.
type joinRequest struct {
	client       Client
	version      int16
	group        string
	memberID     string
	protocolType string
	metadata     classicMetadata
	reply        Reply[kmsg.JoinGroupResponse]
}

// needsMemberID reports whether the client must repeat the request with an id that the coordinator chose (KIP-394).
func (r *joinRequest) needsMemberID() bool {
	return r.memberID == "" && r.metadata.instanceID == nil && r.version >= 4
}

func joinError(memberID string, code *kerr.Error) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.ErrorCode, resp.MemberID = code.Code, memberID
	return resp
}

// JoinGroup adds a classic member to a group or updates it. The reply waits until the other members have joined too.
func (s *Shard) JoinGroup(now Time, client Client, req *kmsg.JoinGroupRequest, reply Reply[kmsg.JoinGroupResponse]) {
	s.begin(now, client, req.Group)
	session := time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	var code *kerr.Error
	switch {
	case req.Group == "" || len(req.Group) > MaxIDBytes:
		code = kerr.InvalidGroupID
	case session < s.cfg.Timing.MinSessionTimeout || session > s.cfg.Timing.MaxSessionTimeout:
		code = kerr.InvalidSessionTimeout
	case len(req.MemberID) > MaxIDBytes || len(valueOf(req.InstanceID)) > MaxIDBytes:
		code = kerr.InvalidRequest
	case s.busy():
		code = kerr.CoordinatorNotAvailable
	default:
		code = s.join(newJoinRequest(client, req, reply))
	}
	if code != nil {
		respond(s, 0, reply, joinError(req.MemberID, code))
	}
	if g := s.groups[req.Group]; g != nil {
		s.settle(g)
	}
}

func newJoinRequest(client Client, req *kmsg.JoinGroupRequest, reply Reply[kmsg.JoinGroupResponse]) *joinRequest {
	metadata := classicMetadata{
		instanceID: req.InstanceID, clientID: client.ID, clientHost: client.Host,
		sessionTimeoutMillis: req.SessionTimeoutMillis, rebalanceTimeoutMillis: req.RebalanceTimeoutMillis,
	}
	if req.Version == 0 {
		metadata.rebalanceTimeoutMillis = req.SessionTimeoutMillis
	}
	seen := map[string]bool{}
	for _, p := range req.Protocols {
		if !seen[p.Name] {
			seen[p.Name] = true
			metadata.protocols = append(metadata.protocols, record.Protocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)})
		}
	}
	return &joinRequest{
		client: client, version: req.Version, group: req.Group, memberID: req.MemberID, protocolType: req.ProtocolType,
		metadata: metadata, reply: reply,
	}
}

// join either takes over the reply or returns an error.
func (s *Shard) join(r *joinRequest) *kerr.Error {
	g := s.groups[r.group]
	switch {
	case g != nil && g.consumer != nil && !g.empty():
		return s.joinConsumerGroup(g, r)
	case g != nil && g.classic != nil:
		return s.joinClassic(g, g.classic, r)
	case r.memberID != "":
		return kerr.UnknownMemberID
	}
	return s.joinClassic(g, newClassicGroup(), r)
}

// joinClassic handles a join to c. If the request is accepted and c is new, c becomes the group's state.
func (s *Shard) joinClassic(g *group, c *classicGroup, r *joinRequest) *kerr.Error {
	if !c.supports(r.protocolType, r.metadata.protocols) {
		return kerr.InconsistentGroupProtocol
	}
	_, pending := c.pending[r.memberID]
	existing := c.static(r.metadata.instanceID)
	if r.memberID != "" && (!pending || r.metadata.instanceID != nil) {
		var code *kerr.Error
		if existing, code = c.identify(r.memberID, r.metadata.instanceID); code != nil {
			return code
		}
	}
	id := r.memberID
	if id == "" {
		id = s.newMemberID(r.client, r.metadata.instanceID)
	}
	var fits bool
	size := r.metadata.bytes()
	if len(c.members) == 0 {
		size += rosterOverhead + listingFactor*int64(len(r.protocolType))
	}
	switch {
	case existing != nil:
		fits = s.updateFits(g, size-existing.bytes())
	case pending:
		fits = s.membersFit(r.group, size)
	default:
		fits = s.roomForMember(r.group, len(c.members)+len(c.pending)) && s.membersFit(r.group, size+idBytes(r.group, id))
	}
	if !fits {
		return kerr.GroupMaxSizeReached
	}

	if g == nil {
		g = s.create(r.group)
		g.classic = c
	} else if g.consumer != nil {
		c.stateMillis = g.consumer.epochMillis // the retention of the offsets counts from it
		s.eraseMembership(g)
		g.classic, g.consumer = c, nil
		s.storeClassic(g)
	}
	g.usage.stale = true
	switch {
	case r.needsMemberID():
		s.issueMemberID(g, c.pending, id, r)
	case existing == nil:
		s.addClassicMember(g, id, r)
	case existing.id != id:
		s.replaceStaticMember(g, existing, id, r)
	default:
		s.rejoin(g, existing, r)
	}
	return nil
}

func (s *Shard) addClassicMember(g *group, id string, r *joinRequest) {
	c := g.classic
	if len(c.members) == 0 {
		c.protocolType = r.protocolType
	}
	if c.initial != nil {
		c.initial.arrived = true
	}
	c.add(&classicMember{id: id, classicMetadata: r.metadata, join: r.reply})
	s.rebalance(g)
}

// update gives a member the id and metadata of a request. It keeps its instance id, assignment and leadership.
func (c *classicGroup) update(m *classicMember, id string, metadata classicMetadata) {
	leader := c.leader
	if leader == m.id {
		leader = id
	}
	c.remove(m)
	metadata.instanceID = m.instanceID
	m.id, m.classicMetadata = id, metadata
	c.add(m)
	c.leader = leader
}

// rejoin handles a current member. A request that changes nothing only repeats the previous response, except that the
// leader of a stable group uses it to start a rebalance.
func (s *Shard) rejoin(g *group, m *classicMember, r *joinRequest) {
	c := g.classic
	if m.sameProtocols(r.metadata.protocols) && (c.state == stateCompleting || c.state == stateStable && m.id != c.leader) {
		respond(s, g.written, r.reply, c.joinResponse(m))
		return
	}
	s.failMember(m, kerr.RebalanceInProgress) // the client has given up on those requests
	c.update(m, m.id, r.metadata)
	m.join = r.reply
	s.rebalance(g)
}

// replaceStaticMember handles the restart of a static member. A stable group does not rebalance, unless it now selects
// another protocol (KIP-345), the member subscribes to other topics, or its previous process had yet to revoke partitions.
// Kafka ignores the last 2 cases, so the added topics or revoked partitions stay unread.
func (s *Shard) replaceStaticMember(g *group, m *classicMember, id string, r *joinRequest) {
	c := g.classic
	previousLeader, previous := c.leader, m.subscription(c.protocol)
	outdated := c.protocolType == consumerProtocolType &&
		(!sameTopics(previous, r.metadata.subscription(c.protocol)) || revokesPartitions(previous, m.assignment))
	s.failMember(m, kerr.FencedInstanceID)
	c.update(m, id, r.metadata)
	if c.state != stateStable || outdated || c.selectProtocol() != c.protocol {
		m.join = r.reply
		s.rebalance(g)
		return
	}
	s.keepAlive(g, m)
	s.storeClassic(g)
	resp := c.joinResponse(m)
	if r.version >= 9 {
		resp.SkipAssignment = id == c.leader // KIP-814
	} else {
		resp.LeaderID, resp.Members = previousLeader, nil // an older leader would compute an assignment that is ignored
	}
	respond(s, g.written, r.reply, resp)
}
