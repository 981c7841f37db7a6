package group

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
)

// store stores a leader only along with its assignment. A group that has members and no leader rebalances when it is
// loaded.
func (c *classicGroup) store(g *group) {
	v := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: c.protocolType, Generation: c.generation, CurrentStateTimestamp: c.stateMillis,
	}
	if c.state == stateStable {
		v.Leader = nullIfEmpty(c.leader)
	}
	for _, m := range c.sorted() {
		v.Protocol = &c.protocol
		v.Members = append(v.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.id, InstanceID: m.instanceID, ClientID: m.clientID, ClientHost: m.clientHost,
			RebalanceTimeoutMillis: m.rebalanceTimeoutMillis, SessionTimeoutMillis: m.sessionTimeoutMillis,
			Subscription: m.subscription(c.protocol), Assignment: m.assignment,
		})
	}
	g.store(record.ClassicGroup, "", v.AppendTo(nil))
}

func (*classicGroup) erase(g *group) { g.erase(record.ClassicGroup, "") }

func restoreClassic(g *group, value []byte) error {
	v := kmsg.NewGroupMetadataValue()
	if err := v.ReadFrom(value); err != nil {
		return err
	}
	c := newClassicGroup()
	g.protocol = c
	c.protocolType = v.ProtocolType
	c.generation = v.Generation
	c.protocol = valueOf(v.Protocol)
	if v.Version >= 2 {
		c.stateMillis = v.CurrentStateTimestamp
	}
	for _, stored := range v.Members {
		// The copies keep a member from retaining the whole record.
		assignment := bytes.Clone(stored.Assignment)
		m := &classicMember{id: stored.MemberID, assignment: assignment, classicMetadata: classicMetadata{
			instanceID: stored.InstanceID, clientID: stored.ClientID, clientHost: stored.ClientHost,
			sessionTimeoutMillis: stored.SessionTimeoutMillis, rebalanceTimeoutMillis: stored.RebalanceTimeoutMillis,
			protocols: []record.Protocol{{Name: c.protocol, Metadata: bytes.Clone(stored.Subscription)}},
		}}
		if v.Version == 0 {
			m.rebalanceTimeoutMillis = m.sessionTimeoutMillis
		}
		c.add(m)
		c.state = stateStable
		m.keepAlive(g)
	}
	c.leader = valueOf(v.Leader)
	if c.leader == "" && c.state == stateStable {
		c.rebalance(g) // see store
	}
	return nil
}
