package group

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// joinRequest is a validated JoinGroup request that shares no memory with the original.
type joinRequest struct {
	client       Client
	version      int16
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
			metadata.protocols = append(metadata.protocols, record.Protocol{
				Name: p.Name, Metadata: bytes.Clone(p.Metadata),
			})
		}
	}
	return &joinRequest{
		client: client, version: req.Version, memberID: req.MemberID, protocolType: req.ProtocolType,
		metadata: metadata, reply: reply,
	}
}

// join also switches the group to c, if c is new and the request is admitted.
func (c *classicGroup) join(g *group, r *joinRequest) *kerr.Error {
	if !c.supports(r.protocolType, r.metadata.protocols) {
		return kerr.InconsistentGroupProtocol
	}
	_, pending := c.pending[r.memberID]
	existing := c.static(r.metadata.instanceID)
	if r.memberID != "" && (!pending || r.metadata.instanceID != nil) {
		var code *kerr.Error
		existing, code = c.identify(r.memberID, r.metadata.instanceID)
		if code != nil {
			return code
		}
	}
	id := r.memberID
	if id == "" {
		id = g.env.newMemberID(r.client, r.metadata.instanceID)
	}
	var fits bool
	size := r.metadata.bytes()
	if len(c.members) == 0 {
		size += rosterOverhead + listingFactor*int64(len(r.protocolType))
	}
	switch {
	case existing != nil:
		fits = g.rebalanceFits(size - existing.bytes())
	case pending:
		fits = g.memberFits(size, 0)
	default:
		fits = g.roomForMember(len(c.members)+len(c.pending)) && g.memberFits(size+idBytes(g.id, id), 0)
	}
	if !fits {
		return kerr.GroupMaxSizeReached
	}

	g.exists = true
	if g.protocol != c {
		g.switchTo(c)
		c.store(g)
	}
	g.resized()
	switch {
	case r.needsMemberID():
		g.issueMemberID(c.pending, id, r)
	case existing == nil:
		c.addMember(g, id, r)
	case existing.id != id:
		c.replaceStaticMember(g, existing, id, r)
	default:
		c.rejoin(g, existing, r)
	}
	return nil
}

func (c *classicGroup) addMember(g *group, id string, r *joinRequest) {
	if len(c.members) == 0 {
		c.protocolType = r.protocolType
	}
	if c.initial != nil {
		c.initial.arrived = true
	}
	c.add(&classicMember{id: id, classicMetadata: r.metadata, join: r.reply})
	c.rebalance(g)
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
func (c *classicGroup) rejoin(g *group, m *classicMember, r *joinRequest) {
	repeatable := c.state == stateCompleting || c.state == stateStable && m.id != c.leader
	if repeatable && m.sameProtocols(r.metadata.protocols) {
		respond(g.env, g.written, r.reply, c.joinResponse(m))
		return
	}
	m.failWaiting(g, kerr.RebalanceInProgress) // the client has abandoned those requests
	c.update(m, m.id, r.metadata)
	m.join = r.reply
	c.rebalance(g)
}

// replaceStaticMember handles the restart of a static member. A stable group does not rebalance, unless it now selects
// another protocol (KIP-345), the member subscribes to other topics, or its previous process had yet to revoke
// partitions. Kafka ignores the last 2 cases, so the added topics or revoked partitions stay unread.
func (c *classicGroup) replaceStaticMember(g *group, m *classicMember, id string, r *joinRequest) {
	previousLeader, previous := c.leader, m.subscription(c.protocol)
	outdated := c.protocolType == consumerProtocolType &&
		(!sameTopics(previous, r.metadata.subscription(c.protocol)) || revokesPartitions(previous, m.assignment))
	m.failWaiting(g, kerr.FencedInstanceID)
	c.update(m, id, r.metadata)
	if c.state != stateStable || outdated || c.selectProtocol() != c.protocol {
		m.join = r.reply
		c.rebalance(g)
		return
	}
	m.keepAlive(g)
	c.store(g)
	resp := c.joinResponse(m)
	if r.version >= 9 {
		resp.SkipAssignment = id == c.leader // KIP-814
	} else {
		resp.LeaderID, resp.Members = previousLeader, nil // an older leader would compute an assignment that is ignored
	}
	respond(g.env, g.written, r.reply, resp)
}
