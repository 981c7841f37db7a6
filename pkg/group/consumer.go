package group

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

// consumerGroup is a group whose assignment the coordinator computes (KIP-848). The group epoch rises when members,
// subscriptions or topics change. A target assignment is then computed for that epoch, and each member converges on it
// through its heartbeats, independently of the others.
type consumerGroup struct {
	roster[consumerMember]
	// owners holds every partition that is assigned to a member or that it has yet to revoke. A partition is assigned
	// only if it is absent here, so it never has two owners.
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
	// covered has the number of partitions of each topic for which the group is charged, and coveredPartitions their
	// sum.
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
	// joined is the group epoch that added the member. Until it reaches that epoch it has no partitions and cannot
	// commit, because a removed member with the same id may have had its current epoch. It is not stored.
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
		roster:        newRoster[consumerMember](),
		owners:        map[ident.TopicPartition]*consumerMember{},
		subscriptions: newSubscriptions(),
		regexes:       map[string]*regex{},
		support:       map[string]int{},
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
		r.members += delta
		if len(v.Topics) > 0 {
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

func (c *consumerGroup) empty() bool { return len(c.members) == 0 }

func (c *consumerGroup) listing() kmsg.ListGroupsResponseGroup {
	return kmsg.ListGroupsResponseGroup{
		GroupType: "consumer", ProtocolType: consumerProtocolType, GroupState: c.state(),
	}
}

// failWaiting has nothing to do, because no request to a consumer group waits for other members.
func (*consumerGroup) failWaiting(*group, *kerr.Error) {}

func (c *consumerGroup) shrink() {
	c.roster.shrink()
	c.owners = rebuilt(c.owners)
	c.support = rebuilt(c.support)
	c.regexes = rebuilt(c.regexes)
	c.subscriptions.lists = rebuilt(c.subscriptions.lists)
}

func (c *consumerGroup) describeBytes(u usage) int64 {
	return u.members + u.derived + c.subscriptions.encodedBytes
}

func (c *consumerGroup) bytes(group string) (members, derived int64) {
	members = c.pendingBytes(group) + c.memberBytes + c.subscriptions.bytes
	members += int64(len(c.members)) * (idBytes(group, "") - idBytes("", ""))
	for _, r := range c.regexes {
		members += r.bytes()
	}
	return members, coverageBytes(len(c.covered), max(c.coveredPartitions, len(c.owners)))
}

// metadataBytes omits the list of topics, which members share. A migration writes the lists of all classic members in
// one change, so those count for MaxChangeBytes.
func metadataBytes(v *record.MemberValue) int64 {
	total := int64(len(valueOf(v.InstanceID)) + len(valueOf(v.RackID)))
	total += int64(len(v.ClientID) + len(v.ClientHost) + len(v.Regex))
	if v.Classic != nil {
		total += protocolBytes(v.Classic.Protocols) + encodedNameBytes(v.Topics)
	}
	return total
}

// extendSession starts a new session for a member.
func (m *consumerMember) extendSession(g *group) {
	timeout, _ := g.session()
	m.session = g.env.now.Monotonic.Add(timeout)
	if m.classic() {
		m.session = g.env.after(m.metadata.Classic.SessionTimeoutMillis)
	}
	g.wakeAt(m.session)
}

// awaitStep gives a member its rebalance timeout to take the next step.
func (m *consumerMember) awaitStep(g *group) {
	m.step = g.wakeAt(g.env.after(m.metadata.RebalanceTimeoutMillis))
}

// removeMember deletes a member and releases its partitions. The caller then calls membersLeft.
func (c *consumerGroup) removeMember(g *group, m *consumerMember) {
	c.remove(m)
	m.erase(g)
}

// membersLeft starts the next epoch. If only classic members remain, the group becomes a classic group again.
func (c *consumerGroup) membersLeft(g *group) {
	if len(c.members) > 0 && len(c.members) == c.classics {
		c.downgrade(g)
		return
	}
	c.dropUnusedRegexes(g)
	if len(c.members) == 0 {
		c.cover(nil)
		c.topicsHash, c.withheld, c.nextRefresh = 0, 0, 0
	}
	c.bumpEpoch(g)
}

// tick removes the members of a consumer group that have missed a deadline.
func (c *consumerGroup) tick(g *group) {
	g.expirePending(c.pending)
	var late []*consumerMember
	for _, m := range c.members {
		if g.passed(min(m.session, m.step)) {
			late = append(late, m)
		}
	}
	slices.SortFunc(late, func(a, b *consumerMember) int { return strings.Compare(a.id, b.id) })
	for _, m := range late {
		if m.session <= g.env.now.Monotonic {
			g.observe(MemberExpired, "member %s sent no heartbeat within the session timeout", m.id)
		} else {
			g.observe(MemberExpired,
				"member %s did not finish its part of a rebalance within the rebalance timeout", m.id)
		}
		c.removeMember(g, m)
	}
	if len(late) > 0 {
		c.membersLeft(g)
	}
}

func (c *consumerGroup) describe(topics Topics, d *kmsg.ConsumerGroupDescribeResponseGroup) {
	d.State = c.state()
	d.Epoch = c.epoch
	d.AssignmentEpoch = c.assignmentEpoch
	d.AssignorName = c.assignor()
	if len(c.members) == 0 {
		d.AssignmentEpoch = c.epoch // no assignment is pending
	}
	for _, m := range c.sorted() {
		v := &m.metadata
		member := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.id, InstanceID: v.InstanceID, RackID: v.RackID, MemberEpoch: m.current.Epoch,
			ClientID: v.ClientID, ClientHost: v.ClientHost,
			SubscribedTopics: v.Topics, SubscribedTopicRegex: kmsg.StringPtr(v.Regex),
			Assignment: describePartitions(topics, m.held()), TargetAssignment: describePartitions(topics, m.target),
		}
		if !m.classic() {
			member.MemberType = 1 // KIP-1099
		}
		d.Members = append(d.Members, member)
	}
}

func describePartitions(topics Topics, set partitions) (a kmsg.Assignment) {
	for _, t := range record.ByTopic(set) {
		if topic, exists := topics.ByID(t.Topic); exists {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{
				TopicID: t.Topic, Topic: topic.Name, Partitions: t.Partitions,
			})
		}
	}
	return a
}
