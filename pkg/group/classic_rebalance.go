package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/ident"
)

// initialDelay postpones the first rebalance of a group for as long as members keep arriving (KIP-134).
type initialDelay struct {
	// limit is the end of the first member's rebalance timeout.
	limit ident.Instant
	// arrived is set if a member has joined since the delay was last extended.
	arrived bool
}

// rebalance starts a rebalance, or completes the join phase of the current one if every member has joined.
func (c *classicGroup) rebalance(g *group) {
	if c.state != statePreparing {
		c.prepareRebalance(g)
	}
	if c.initial != nil || len(c.pending) > 0 {
		return
	}
	for _, m := range c.members {
		if m.join == nil {
			return
		}
	}
	c.completeJoin(g)
}

func (c *classicGroup) prepareRebalance(g *group) {
	for _, m := range c.sorted() {
		m.mustSync = false
		if m.sync != nil {
			reject(g.env, m.sync, kerr.RebalanceInProgress)
			m.sync = nil
			m.keepAlive(g)
		}
	}
	c.deadline = g.env.after(c.rebalanceTimeoutMillis())
	if c.state == stateEmpty {
		c.initial = &initialDelay{limit: c.deadline}
		c.deadline = g.env.now.Monotonic.Add(g.env.timing.InitialRebalanceDelay)
	}
	g.wakeAt(c.deadline)
	c.setState(g, statePreparing)
}

// completeJoin starts the next generation with the members that have joined. Static members that have not joined keep
// their place until their session ends.
func (c *classicGroup) completeJoin(g *group) {
	c.initial = nil
	var joined []*classicMember
	for _, m := range c.sorted() {
		if m.join != nil {
			joined = append(joined, m)
		} else if m.instanceID == nil {
			c.expire(g, m, "did not rejoin within the rebalance timeout")
		}
	}
	if len(joined) == 0 && len(c.members) > 0 {
		c.deadline = g.wakeAt(max(g.env.after(c.rebalanceTimeoutMillis()), g.env.now.Monotonic.Add(time.Second)))
		return
	}
	c.generation++
	if len(joined) == 0 {
		c.protocol, c.leader, c.deadline = "", "", ident.Never
		c.setState(g, stateEmpty)
		c.store(g)
		return
	}
	if leader := c.members[c.leader]; leader == nil || leader.join == nil {
		c.leader = joined[0].id
	}
	c.protocol = c.selectProtocol()
	c.deadline = g.wakeAt(g.env.after(c.rebalanceTimeoutMillis()))
	c.setState(g, stateCompleting)
	// Unlike Kafka, store the generation before announcing it. Otherwise the next coordinator could issue it again and
	// accept its delayed commits, and would fence a static member that has just received a new id.
	c.store(g)
	for _, m := range joined {
		respond(g.env, g.written, m.join, c.joinResponse(m))
		m.join, m.mustSync = nil, true
		m.keepAlive(g)
	}
}

// joinResponse describes the current generation to a member. The leader also receives all subscriptions.
func (c *classicGroup) joinResponse(m *classicMember) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Generation, resp.MemberID, resp.LeaderID = c.generation, m.id, c.leader
	resp.ProtocolType = kmsg.StringPtr(c.protocolType)
	resp.Protocol = nullIfEmpty(c.protocol)
	if m.id == c.leader {
		for _, other := range c.sorted() {
			resp.Members = append(resp.Members, kmsg.JoinGroupResponseMember{
				MemberID: other.id, InstanceID: other.instanceID, ProtocolMetadata: other.subscription(c.protocol),
			})
		}
	}
	return resp
}

func (c *classicGroup) expire(g *group, m *classicMember, reason string) {
	g.observe(MemberExpired, "member %s %s", m.id, reason)
	c.evict(g, m)
}

// tick acts on the deadlines of a classic group.
func (c *classicGroup) tick(g *group) {
	members := len(c.members)
	g.expirePending(c.pending)
	syncOver := c.state != statePreparing && g.passed(c.deadline)
	if syncOver {
		c.deadline = ident.Never
	}
	for _, m := range c.sorted() {
		c.sendAssignment(g, m)
		switch {
		case syncOver && m.mustSync:
			c.expire(g, m, "did not send SyncGroup within the rebalance timeout")
		case m.join == nil && m.sync == nil && g.passed(m.session):
			c.expire(g, m, "sent no heartbeat within the session timeout")
		}
	}
	if len(c.members) < members || c.state == statePreparing {
		c.rebalance(g)
	}
	if c.state != statePreparing || !g.passed(c.deadline) {
		return
	}
	if delay := c.initial; delay != nil && delay.arrived && delay.limit > g.env.now.Monotonic {
		delay.arrived = false
		c.deadline = g.wakeAt(min(g.env.now.Monotonic.Add(g.env.timing.InitialRebalanceDelay), delay.limit))
		return
	}
	c.completeJoin(g)
}
