package group

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// current returns the sender of a request if it is a member of the current generation.
func (c *classicGroup) current(id string, instance *string, generation int32) (*classicMember, *kerr.Error) {
	m, code := c.identify(id, instance)
	if code == nil && generation != c.generation {
		return nil, kerr.IllegalGeneration
	}
	return m, code
}

// sameProtocol reports whether a SyncGroup request agrees with the group's protocol (KIP-559).
func sameProtocol(req *kmsg.SyncGroupRequest, protocolType, protocol string) bool {
	return (req.ProtocolType == nil || *req.ProtocolType == protocolType) &&
		(req.Protocol == nil || *req.Protocol == protocol)
}

func syncResponse(protocolType, protocol string, assignment []byte) *kmsg.SyncGroupResponse {
	return &kmsg.SyncGroupResponse{ProtocolType: &protocolType, Protocol: &protocol, MemberAssignment: assignment}
}

func (c *classicGroup) sync(g *group, req *kmsg.SyncGroupRequest, reply Reply[kmsg.SyncGroupResponse]) *kerr.Error {
	defer g.settle()
	m, code := c.current(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != nil:
		return code
	case !sameProtocol(req, c.protocolType, c.protocol):
		return kerr.InconsistentGroupProtocol
	case c.state == statePreparing:
		return kerr.RebalanceInProgress
	case c.state == stateCompleting && m.id == c.leader:
		if code := c.assign(g, req.GroupAssignment); code != nil {
			c.rebalance(g)
			return code
		}
	}
	m.failWaiting(g, kerr.RebalanceInProgress) // the client has abandoned an earlier request
	m.sync, m.mustSync = reply, false
	c.sendAssignment(g, m)
	return nil
}

// assign makes the group stable with the leader's assignment. A member that it omits receives an empty one.
func (c *classicGroup) assign(g *group, list []kmsg.SyncGroupRequestGroupAssignment) *kerr.Error {
	assignments := make(map[string][]byte, len(c.members))
	for _, a := range list {
		assignments[a.MemberID] = a.MemberAssignment
	}
	var growth int64
	for id, m := range c.members {
		growth += int64(len(assignments[id]) - len(m.assignment))
	}
	if g.env.busy() {
		return kerr.CoordinatorNotAvailable
	}
	if !g.rebalanceFits(growth) {
		return kerr.GroupMaxSizeReached
	}
	for id, m := range c.members {
		m.assignment = bytes.Clone(assignments[id])
	}
	c.setState(g, stateStable)
	c.store(g)
	g.observe(Rebalanced, "generation %d has %d members", c.generation, len(c.members))
	c.beginHandover(g)
	for _, m := range c.sorted() {
		c.sendAssignment(g, m)
	}
	return nil
}

// sendAssignment responds to a member's SyncGroup, if it has one that is due.
func (c *classicGroup) sendAssignment(g *group, m *classicMember) {
	if m.sync == nil || c.state != stateStable || c.awaitsHandover(g, m) {
		return
	}
	respond(g.env, g.written, m.sync, syncResponse(c.protocolType, c.protocol, m.assignment))
	m.sync = nil
	m.keepAlive(g)
}

func (c *classicGroup) heartbeat(g *group, _ Client, req *kmsg.HeartbeatRequest) *kerr.Error {
	m, code := c.current(req.MemberID, req.InstanceID, req.Generation)
	if code != nil {
		return code
	}
	m.keepAlive(g)
	if c.state == statePreparing {
		return kerr.RebalanceInProgress
	}
	return nil
}

func (c *classicGroup) leave(g *group, id string, instance *string) *kerr.Error {
	if _, pending := c.pending[id]; pending {
		delete(c.pending, id)
		g.resized()
		return nil
	}
	m, code := c.identifyLeaving(id, instance)
	if code == nil {
		c.evict(g, m)
	}
	return code
}

func (c *classicGroup) membersLeft(g *group) {
	if !c.empty() {
		c.rebalance(g)
	}
}
