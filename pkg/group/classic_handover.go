package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A cooperative rebalance moves a partition in 2 generations: the first revokes it, and its owner then starts the second
// (KIP-429). A new member would learn of the second only from its next heartbeat, and until then no member reads the partition.
// Its SyncGroup therefore waits, and fails with REBALANCE_IN_PROGRESS when the second begins.
//
// Only an empty assignment is skipped that way. Some assignors take the partitions from a member that has missed a generation,
// and Kafka Streams sends standby tasks and errors as user data.

// maxHandoverWait is the clients' default heartbeat interval. A wait that expires delays a member's first heartbeat by that much.
const maxHandoverWait = 3 * time.Second

// beginHandover starts the wait if the new assignment revokes a partition.
func (c *classicGroup) beginHandover(g *group) {
	c.handoverEnd = 0
	if c.protocolType != consumerProtocolType {
		return
	}
	wait, revokes := maxHandoverWait, false
	for _, m := range c.members {
		wait = min(wait, time.Duration(m.rebalanceTimeoutMillis)*time.Millisecond/2) // franz-go's SyncGroup has that timeout.
		revokes = revokes || revokesPartitions(m.subscription(c.protocol), m.assignment)
	}
	if revokes && wait > 0 {
		c.handoverEnd = g.wakeAt(g.env.now.Monotonic.Add(wait))
	}
}

// awaitsHandover reports whether a member's SyncGroup keeps waiting, although the group is stable.
func (c *classicGroup) awaitsHandover(g *group, m *classicMember) bool {
	if c.handoverEnd == 0 || g.passed(c.handoverEnd) {
		return false
	}
	assignment, err := decodeAssignment(m.assignment)
	gets := slices.ContainsFunc(assignment.Topics, func(t kmsg.ConsumerMemberAssignmentTopic) bool { return len(t.Partitions) > 0 })
	return err == nil && !gets && len(assignment.UserData) == 0 && !revokesPartitions(m.subscription(c.protocol), m.assignment)
}
