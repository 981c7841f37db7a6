package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A cooperative rebalance moves a partition in 2 generations: the first revokes it, and its owner then starts the second
// (KIP-429). A new member would learn of the second only from its next heartbeat, and until then nobody reads the partition.
// Its SyncGroup therefore waits, and fails with REBALANCE_IN_PROGRESS when the second begins. A member with partitions never
// waits, because some assignors take them away from one that has skipped a generation.

// maxHandoverWait is the clients' default heartbeat interval, so the wait delays them no more than a heartbeat would.
const maxHandoverWait = 3 * time.Second

// beginHandover starts the wait if the new assignment revokes a partition.
func (c *classicGroup) beginHandover(g *group) {
	c.handoverEnd = 0
	if c.protocolType != consumerProtocolType {
		return
	}
	for _, m := range c.members {
		if revokesPartitions(m.subscription(c.protocol), m.assignment) {
			c.handoverEnd = g.wakeAt(g.env.now.Monotonic.Add(maxHandoverWait))
			return
		}
	}
}

// awaitsHandover reports whether a member's SyncGroup keeps waiting, although the group is stable.
func (c *classicGroup) awaitsHandover(g *group, m *classicMember) bool {
	if c.handoverEnd == 0 || g.passed(c.handoverEnd) {
		return false
	}
	assignment, err := decodeAssignment(m.assignment)
	gets := slices.ContainsFunc(assignment.Topics, func(t kmsg.ConsumerMemberAssignmentTopic) bool { return len(t.Partitions) > 0 })
	return err == nil && !gets && !revokesPartitions(m.subscription(c.protocol), m.assignment)
}
