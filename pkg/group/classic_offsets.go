package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (c *classicGroup) authorizeCommit(
	g *group, req *kmsg.OffsetCommitRequest, _ []commit, transactional bool,
) *kerr.Error {
	m, code := c.current(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != nil:
		return code
	case c.state == stateCompleting && transactional:
		return nil // a cooperative member keeps processing while it waits for its assignment
	case c.state == stateCompleting:
		return kerr.RebalanceInProgress // the member has its new generation, but not yet its partitions
	}
	m.keepAlive(g)
	return nil
}

// authorizeFetch accepts any sender, because classic members do not identify themselves in OffsetFetch.
func (*classicGroup) authorizeFetch(*kmsg.OffsetFetchRequestGroup) *kerr.Error { return nil }

func (c *classicGroup) retention() retention {
	return retention{
		rebalancing:    c.state == statePreparing || c.state == stateCompleting,
		expectsMembers: len(c.pending) > 0,
		changedMillis:  c.stateMillis,
	}
}

// subscribed returns the existing topics of a classic consumer group, and false if they are unknown.
func (c *classicGroup) subscribed(topics Topics) (map[string]bool, bool) {
	names := map[string]bool{}
	for _, m := range c.members {
		subscription, err := parseSubscription(m.subscription(c.protocol))
		if c.protocolType != consumerProtocolType || err != nil {
			return nil, false
		}
		for _, name := range subscription.Topics {
			if _, exists := topics.ByName(name); exists {
				names[name] = true
			}
		}
	}
	return names, true
}
