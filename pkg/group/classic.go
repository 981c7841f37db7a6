package group

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// classicGroup is a group in which the members elect a leader that computes the assignment. It is stored at the end of
// the join phase and with each assignment. After a failover, an unfinished rebalance starts again.
type classicGroup struct {
	roster[classicMember]
	// support counts the members that list each protocol.
	support map[string]int

	state        string
	stateMillis  int64 // the wall-clock time of the latest state change, or -1
	generation   int32
	protocolType string
	protocol     string
	leader       string

	// deadline ends the join phase in PreparingRebalance, and afterwards the wait for every member's SyncGroup.
	deadline ident.Instant
	// initial is set during the first rebalance of an empty group, which waits for further members.
	initial *initialDelay
	// handoverEnd is when members without partitions stop waiting for the next rebalance, or 0.
	handoverEnd ident.Instant
}

type classicMember struct {
	id string
	classicMetadata
	assignment []byte

	session ident.Instant
	// join and sync are the requests that wait for the rebalance. A member with one does not expire.
	join Reply[kmsg.JoinGroupResponse]
	sync Reply[kmsg.SyncGroupResponse]
	// mustSync is set from the end of the join phase until the member's SyncGroup.
	mustSync bool
}

// classicMetadata is what a JoinGroup request reports about a member.
type classicMetadata struct {
	instanceID                                   *string
	clientID, clientHost                         string
	sessionTimeoutMillis, rebalanceTimeoutMillis int32
	protocols                                    []record.Protocol
}

func newClassicGroup() *classicGroup {
	return &classicGroup{
		roster: newRoster[classicMember](), support: map[string]int{},
		state: stateEmpty, stateMillis: -1, deadline: ident.Never,
	}
}

func (c *classicGroup) empty() bool { return c.state == stateEmpty }

func (c *classicGroup) listing() kmsg.ListGroupsResponseGroup {
	return kmsg.ListGroupsResponseGroup{GroupType: "classic", ProtocolType: c.protocolType, GroupState: c.state}
}

func (c *classicGroup) add(m *classicMember) {
	c.put(m.id, m.instanceID, m)
	countProtocols(c.support, m.protocols, 1)
	if c.leader == "" {
		c.leader = m.id
	}
}

func (c *classicGroup) remove(m *classicMember) {
	c.drop(m.id, m.instanceID)
	countProtocols(c.support, m.protocols, -1)
	if c.leader == m.id {
		c.leader = ""
	}
}

// supports reports whether a member with these protocols can agree on one with the group.
func (c *classicGroup) supports(protocolType string, protocols []record.Protocol) bool {
	if c.state == stateEmpty {
		return protocolType != "" && len(protocols) > 0
	}
	return protocolType == c.protocolType && commonProtocol(c.support, len(c.members), protocols) != nil
}

// selectProtocol returns the protocol that most members prefer among those that all support.
func (c *classicGroup) selectProtocol() string {
	votes, best := map[string]int{}, ""
	for _, m := range c.sorted() {
		if p := commonProtocol(c.support, len(c.members), m.protocols); p != nil {
			votes[p.Name]++
			if votes[p.Name] > votes[best] {
				best = p.Name
			}
		}
	}
	return best
}

// rebalanceTimeoutMillis returns the longest rebalance timeout of any member.
func (c *classicGroup) rebalanceTimeoutMillis() (longest int32) {
	for _, m := range c.members {
		longest = max(longest, m.rebalanceTimeoutMillis)
	}
	return longest
}

func (c *classicGroup) bytes(group string) (members, derived int64) {
	total := listingFactor*int64(len(c.protocolType)) + c.pendingBytes(group)
	for id, m := range c.members {
		total += idBytes(group, id) + m.bytes() + int64(len(m.assignment))
	}
	return total, 0
}

func (*classicGroup) describeBytes(u usage) int64 { return u.members }

func (c *classicGroup) shrink() {
	c.roster.shrink()
	c.support = rebuilt(c.support)
}

func (m *classicMetadata) bytes() int64 {
	return int64(len(valueOf(m.instanceID))+len(m.clientID)+len(m.clientHost)) + protocolBytes(m.protocols)
}

// subscription returns the member's metadata for a protocol.
func (m *classicMetadata) subscription(protocol string) []byte {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata
		}
	}
	return nil
}

func (m *classicMetadata) sameProtocols(other []record.Protocol) bool {
	return slices.EqualFunc(m.protocols, other, func(a, b record.Protocol) bool {
		return a.Name == b.Name && bytes.Equal(a.Metadata, b.Metadata)
	})
}

// countProtocols adds delta to the count of each protocol. The list has no duplicates.
func countProtocols(support map[string]int, protocols []record.Protocol, delta int) {
	for _, p := range protocols {
		support[p.Name] += delta
		if support[p.Name] == 0 {
			delete(support, p.Name)
		}
	}
}

// commonProtocol returns the first of the protocols that all members support, or nil.
func commonProtocol(support map[string]int, members int, protocols []record.Protocol) *record.Protocol {
	for i := range protocols {
		if support[protocols[i].Name] == members {
			return &protocols[i]
		}
	}
	return nil
}

func (c *classicGroup) setState(g *group, state string) {
	c.state, c.stateMillis = state, g.env.now.WallMillis
}

// keepAlive starts a new session for a member.
func (m *classicMember) keepAlive(g *group) {
	m.session = g.wakeAt(g.env.after(m.sessionTimeoutMillis))
}

// failWaiting rejects the requests that a member has waiting.
func (m *classicMember) failWaiting(g *group, code *kerr.Error) {
	if m.join != nil {
		respond(g.env, 0, m.join, joinError(m.id, code))
	}
	if m.sync != nil {
		reject(g.env, m.sync, code)
	}
	m.join, m.sync = nil, nil
}

func (c *classicGroup) failWaiting(g *group, code *kerr.Error) {
	for _, m := range c.sorted() {
		m.failWaiting(g, code)
	}
}

// evict removes a member. The caller continues the rebalance.
func (c *classicGroup) evict(g *group, m *classicMember) {
	m.failWaiting(g, kerr.UnknownMemberID)
	c.remove(m)
	g.resized()
}

func (c *classicGroup) describe(d *kmsg.DescribeGroupsResponseGroup) {
	d.State, d.ProtocolType = c.state, c.protocolType
	for _, m := range c.sorted() {
		member := kmsg.DescribeGroupsResponseGroupMember{
			MemberID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost,
			MemberAssignment: m.assignment,
		}
		if c.state == stateStable {
			d.Protocol = c.protocol
			member.ProtocolMetadata = m.subscription(c.protocol)
		}
		d.Members = append(d.Members, member)
	}
}
