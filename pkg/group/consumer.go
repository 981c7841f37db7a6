package group

import (
	"slices"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// consumerGroup is a group whose assignment the coordinator computes (KIP-848). The group epoch rises when members,
// subscriptions or topics change. A target assignment is then computed for that epoch, and each member converges on it
// through its heartbeats, independently of the others.
type consumerGroup struct {
	roster[consumerMember]
	// owners holds every partition that is assigned to a member or that it has yet to revoke. A partition is assigned only
	// if it is absent here, so it never has two owners.
	owners map[ident.TopicPartition]*consumerMember

	epoch           int32
	epochMillis     int64 // the wall-clock time at which epoch was stored
	assignmentEpoch int32

	// regexes holds the topics that match each regular expression in use.
	regexes map[string][]string
	// topicsHash summarizes the subscribed topics as of the shard's topicsVersion.
	topicsHash    int64
	topicsVersion int
}

type consumerMember struct {
	id       string
	metadata record.MemberValue
	current  record.CurrentAssignmentValue
	target   partitions
	// since holds, for each partition of held, the epoch from which the member has held it without interruption (KIP-1251). It
	// is not stored. nil stands for the current epoch.
	since []int32

	session ident.Instant
	// step is the deadline for revoking partitions, or for a classic member's next JoinGroup or SyncGroup.
	step ident.Instant
}

// The member epochs with a special meaning in a heartbeat.
const (
	joinEpoch  = 0
	leaveEpoch = -1
	// staticLeaveEpoch keeps the member's partitions for the next member with its instance id.
	staticLeaveEpoch = -2
)

func newConsumerGroup() *consumerGroup {
	return &consumerGroup{
		roster: newRoster[consumerMember](), owners: map[ident.TopicPartition]*consumerMember{}, regexes: map[string][]string{},
		topicsVersion: -1,
	}
}

func newConsumerMember(id string) *consumerMember {
	return &consumerMember{id: id, current: record.CurrentAssignmentValue{PreviousEpoch: -1}, step: ident.Never}
}

func (m *consumerMember) classic() bool { return m.metadata.Classic != nil }

// held returns the partitions that the member may be consuming.
func (m *consumerMember) held() partitions {
	return partitions(m.current.Assigned).union(m.current.Revoking)
}

func (c *consumerGroup) add(m *consumerMember) {
	c.put(m.id, m.metadata.InstanceID, m)
	for _, p := range m.held() {
		c.owners[p] = m
	}
}

func (c *consumerGroup) remove(m *consumerMember) {
	c.drop(m.id, m.metadata.InstanceID)
	for _, p := range m.held() {
		delete(c.owners, p)
	}
}

func (c *consumerGroup) reconciled(m *consumerMember) bool {
	return m.current.State == record.Stable && m.current.Epoch == c.assignmentEpoch
}

func (c *consumerGroup) state() string {
	if len(c.members) == 0 {
		return stateEmpty
	}
	if c.epoch > c.assignmentEpoch {
		return stateAssigning
	}
	for _, m := range c.members {
		if !c.reconciled(m) {
			return stateReconciling
		}
	}
	return stateStable
}

func (c *consumerGroup) bytes(group string) (members, derived int64) {
	members = c.pendingBytes(group)
	targets := 0
	for id, m := range c.members {
		members += idBytes(group, id) + metadataBytes(&m.metadata)
		targets += len(m.target)
	}
	for regex, topics := range c.regexes {
		members += nameOverhead + int64(len(regex)) + nameBytes(topics)
	}
	return members, partitionOverhead * int64(max(targets, len(c.owners)))
}

func metadataBytes(v *record.MemberValue) int64 {
	total := int64(len(valueOf(v.InstanceID))+len(valueOf(v.RackID))+len(v.ClientID)+len(v.ClientHost)+len(v.Regex)) + nameBytes(v.Topics)
	if v.Classic != nil {
		total += protocolBytes(v.Classic.Protocols)
	}
	return total
}

// extendSession starts a new session for a member.
func (s *Shard) extendSession(g *group, m *consumerMember) {
	if m.session = s.now.Monotonic.Add(s.cfg.Timing.SessionTimeout); m.classic() {
		m.session = s.after(m.metadata.Classic.SessionTimeoutMillis)
	}
	s.wakeAt(g, m.session)
}

// awaitStep gives a member its rebalance timeout to take the next step.
func (s *Shard) awaitStep(g *group, m *consumerMember) {
	m.step = s.wakeAt(g, s.after(m.metadata.RebalanceTimeoutMillis))
}

// removeMember deletes a member and releases its partitions. The caller then calls membersLeft.
func (s *Shard) removeMember(g *group, m *consumerMember) {
	g.consumer.remove(m)
	s.eraseMember(g, m.id)
}

// membersLeft starts the next epoch. If only classic members remain, the group becomes a classic group again.
func (s *Shard) membersLeft(g *group) {
	members := g.consumer.sorted()
	if len(members) > 0 && !slices.ContainsFunc(members, func(m *consumerMember) bool { return !m.classic() }) {
		s.downgrade(g)
		return
	}
	s.dropUnusedRegexes(g)
	s.bumpEpoch(g, hashTopics(s.subscribedTopics(g.consumer)))
}

// tickConsumer removes the members of a consumer group that have missed a deadline.
func (s *Shard) tickConsumer(g *group) {
	s.expirePending(g, g.consumer.pending)
	before := len(g.consumer.members)
	for _, m := range g.consumer.sorted() {
		switch {
		case s.passed(g, m.session):
			s.observe(MemberExpired, g.id, "member %s sent no heartbeat within the session timeout", m.id)
			s.removeMember(g, m)
		case s.passed(g, m.step):
			s.observe(MemberExpired, g.id, "member %s did not finish its part of a rebalance within the rebalance timeout", m.id)
			s.removeMember(g, m)
		}
	}
	if len(g.consumer.members) < before {
		s.membersLeft(g)
	}
}
