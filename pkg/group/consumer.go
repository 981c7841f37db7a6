package group

import (
	"slices"
	"strings"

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

	// These summarize the members, so that a change to one member does not have to visit the others.
	subscriptions subscriptions
	regexes       map[string]*regex
	classics      int            // members that use the classic protocol
	support       map[string]int // how many of those list each protocol
	memberBytes   int64

	// topicsHash summarizes the topics of the target assignment as of the shard's topicsVersion.
	topicsHash    int64
	topicsVersion int
	// covered has the number of partitions of each topic for which the group is charged, and coveredPartitions their sum.
	covered           map[ident.UUID]int32
	coveredPartitions int
	// withheld is the memory that the group lacks to assign all partitions to which it subscribes, or 0.
	withheld int64
	// matching is set until every regex has been matched against the current topics.
	matching bool
	// nextRefresh paces the target assignments of a large group.
	nextRefresh ident.Instant
}

type consumerMember struct {
	id       string
	metadata record.MemberValue
	current  record.CurrentAssignmentValue
	target   partitions
	// subscription backs metadata.Topics while the member is in a group.
	subscription *subscription
	// joined is the group epoch that added the member. Until it reaches that epoch it has no partitions and cannot commit,
	// because a removed member with the same id may have had its current epoch. It is not stored.
	joined int32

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
		roster: newRoster[consumerMember](), owners: map[ident.TopicPartition]*consumerMember{}, subscriptions: newSubscriptions(),
		regexes: map[string]*regex{}, support: map[string]int{}, topicsVersion: -1,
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

// add makes m a member. Its id and metadata must not change until remove.
func (c *consumerGroup) add(m *consumerMember) {
	c.put(m.id, m.metadata.InstanceID, m)
	m.subscription = c.subscriptions.add(m.metadata.Topics)
	m.metadata.Topics = m.subscription.topics
	c.count(m, 1)
	c.own(m)
}

func (c *consumerGroup) remove(m *consumerMember) {
	c.drop(m.id, m.metadata.InstanceID)
	c.subscriptions.remove(m.subscription)
	c.count(m, -1)
	c.disown(m)
}

func (c *consumerGroup) count(m *consumerMember, delta int) {
	v := &m.metadata
	c.memberBytes += int64(delta) * (idBytes("", m.id) + metadataBytes(v))
	if m.classic() {
		c.classics += delta
		countProtocols(c.support, v.Classic.Protocols, delta)
	}
	if v.Regex != "" {
		r := c.regexOf(v.Regex)
		if r.members += delta; len(v.Topics) > 0 {
			r.mixed += delta
		}
	}
}

func (c *consumerGroup) own(m *consumerMember) {
	for _, p := range m.held() {
		c.owners[p] = m
	}
}

func (c *consumerGroup) disown(m *consumerMember) {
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
	if c.epoch > c.assignmentEpoch || c.withheld > 0 {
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
	members = c.pendingBytes(group) + c.memberBytes + int64(len(c.members))*(idBytes(group, "")-idBytes("", "")) + c.subscriptions.bytes
	for _, r := range c.regexes {
		members += r.bytes()
	}
	return members, coverageBytes(len(c.covered), max(c.coveredPartitions, len(c.owners)))
}

// metadataBytes omits the list of topics, which members share. A migration writes the lists of all classic members in one
// change, so those count for MaxChangeBytes.
func metadataBytes(v *record.MemberValue) int64 {
	total := int64(len(valueOf(v.InstanceID)) + len(valueOf(v.RackID)) + len(v.ClientID) + len(v.ClientHost) + len(v.Regex))
	if v.Classic != nil {
		total += protocolBytes(v.Classic.Protocols) + encodedNameBytes(v.Topics)
	}
	return total
}

// extendSession starts a new session for a member.
func (s *Shard) extendSession(g *group, m *consumerMember) {
	timeout, _ := s.session(g)
	if m.session = s.now.Monotonic.Add(timeout); m.classic() {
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
	c := g.consumer
	if len(c.members) > 0 && len(c.members) == c.classics {
		s.downgrade(g)
		return
	}
	s.dropUnusedRegexes(g)
	if len(c.members) == 0 {
		c.cover(nil)
		c.topicsHash, c.withheld, c.nextRefresh = 0, 0, 0
	}
	s.bumpEpoch(g)
}

// tickConsumer removes the members of a consumer group that have missed a deadline.
func (s *Shard) tickConsumer(g *group) {
	s.expirePending(g, g.consumer.pending)
	var late []*consumerMember
	for _, m := range g.consumer.members {
		if s.passed(g, min(m.session, m.step)) {
			late = append(late, m)
		}
	}
	slices.SortFunc(late, func(a, b *consumerMember) int { return strings.Compare(a.id, b.id) })
	for _, m := range late {
		if m.session <= s.now.Monotonic {
			s.observe(MemberExpired, g.id, "member %s sent no heartbeat within the session timeout", m.id)
		} else {
			s.observe(MemberExpired, g.id, "member %s did not finish its part of a rebalance within the rebalance timeout", m.id)
		}
		s.removeMember(g, m)
	}
	if len(late) > 0 {
		s.membersLeft(g)
	}
}
