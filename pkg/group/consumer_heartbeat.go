package group

import (
	"bytes"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group/internal/assignor"
	"github.com/highwater-io/highwater/pkg/group/internal/record"
	"github.com/highwater-io/highwater/pkg/ident"
)

func validateHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) *rejection {
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	joining := req.MemberEpoch == joinEpoch
	invalid := func(message string) *rejection { return &rejection{kerr.InvalidRequest, message} }
	switch {
	case blank(&req.MemberID) && (req.Version >= 1 || req.MemberEpoch > 0 || req.MemberEpoch == leaveEpoch):
		return invalid("MemberId must not be empty.")
	case blank(&req.Group):
		return invalid("GroupId must not be empty.")
	case blank(req.InstanceID):
		return invalid("InstanceId must not be empty; use null for a dynamic member.")
	case blank(req.RackID):
		return invalid("RackId must not be empty; use null for no rack.")
	case max(len(req.Group), len(req.MemberID), len(valueOf(req.InstanceID))) > MaxIDBytes:
		return rejectf(kerr.InvalidRequest, "GroupId, MemberId and InstanceId must not exceed %d bytes.", MaxIDBytes)
	case joining && req.RebalanceTimeoutMillis == -1:
		return invalid("RebalanceTimeoutMs must be set when joining.")
	case joining && (req.Topics == nil || len(req.Topics) > 0):
		return invalid("TopicPartitions must be an empty list when joining.")
	case joining && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return invalid("SubscribedTopicNames or SubscribedTopicRegex must be set when joining.")
	case req.MemberEpoch == staticLeaveEpoch && req.InstanceID == nil:
		return invalid("InstanceId must be set when a static member leaves.")
	case req.MemberEpoch < staticLeaveEpoch:
		return rejectf(kerr.InvalidRequest, "MemberEpoch %d is invalid.", req.MemberEpoch)
	case req.ServerAssignor != nil && assignor.ByName(*req.ServerAssignor) == nil:
		return rejectf(kerr.UnsupportedAssignor,
			"Assignor %.100q is not supported; use one of: %s.", *req.ServerAssignor, assignor.Names)
	}
	return nil
}

// joinConsumer handles a heartbeat with epoch 0: from a new member, one that was fenced, or a restarted static member.
func joinConsumer(
	g *group, client Client, req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse,
) *rejection {
	if g.env.busy() {
		return busyRejection
	}
	c, rejected := g.protocol.asConsumerGroup(g)
	if rejected != nil {
		return rejected
	}
	id := req.MemberID
	if id == "" {
		id = g.env.newID().String()
	}
	previous := c.members[id]
	if holder := c.static(req.InstanceID); holder != nil && holder != previous {
		if previous != nil || holder.current.Epoch != staticLeaveEpoch && !holder.classic() {
			return rejectf(kerr.UnreleasedInstanceID,
				"Instance id %s is held by member %s; stop that member or wait for its session to end.",
				*req.InstanceID, holder.id)
		}
		previous = holder
	}
	metadata, rejected := updatedMetadata(previous, client, req)
	if rejected != nil {
		return rejected
	}
	if !c.admit(g, id, previous, &metadata) {
		return fullRejection
	}
	g.exists = true
	if g.protocol != c {
		c.upgrade(g)
	}
	m := c.enroll(g, client, id, previous, metadata)
	c.heartbeatDone(g, m, ownership{reported: true}, true, resp)
	return nil
}

var (
	busyRejection = &rejection{
		kerr.CoordinatorNotAvailable,
		"The coordinator cannot write to " + OffsetsTopic + "; check its in-sync replicas.",
	}
	fullRejection = &rejection{
		kerr.GroupMaxSizeReached,
		"The group, or its principal's share of the coordinator's memory, is full; " +
			"split the group, delete unused groups, or raise the broker's memory limit.",
	}
)

// continueConsumer handles a heartbeat from an existing member.
func continueConsumer(
	g *group, client Client, req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse,
) *rejection {
	c, isConsumer := g.protocol.(*consumerGroup)
	switch {
	case !g.exists:
		return rejectf(kerr.GroupIDNotFound, "Group %s does not exist.", req.Group)
	case !isConsumer && req.MemberEpoch > 0 && !g.protocol.empty():
		// The member's removal turned the group into a classic group. This error makes the client rejoin; Kafka's
		// GROUP_ID_NOT_FOUND would end it.
		return rejectf(kerr.UnknownMemberID, "Member %s is not in group %s.", req.MemberID, req.Group)
	case !isConsumer:
		return rejectf(kerr.GroupIDNotFound, "Group %s is not a consumer group.", req.Group)
	}
	m, code := c.identify(req.MemberID, req.InstanceID)
	if code != nil {
		return rejectf(code,
			"Member %s is not in group %s, or another member holds its instance id.", req.MemberID, req.Group)
	}
	if req.MemberEpoch < 0 {
		c.leaveWithEpoch(g, m, req.MemberEpoch)
		resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
		return nil
	}
	owned := reportedOwnership(req)
	// A member that missed one response is still safe if it owns nothing beyond its current assignment.
	missedResponse := req.MemberEpoch == m.current.PreviousEpoch && m.current.Epoch > 0 &&
		owned.reported && owned.partitions.within(m.current.Assigned)
	if req.MemberEpoch != m.current.Epoch && !missedResponse {
		return rejectf(kerr.FencedMemberEpoch,
			"Member epoch %d is not the current one, %d; release all partitions and rejoin.", req.MemberEpoch,
			m.current.Epoch)
	}
	metadata, rejected := updatedMetadata(m, client, req)
	if rejected != nil {
		return rejected
	}
	if !sameMetadata(&m.metadata, &metadata) {
		m.extendSession(g)
		if g.env.busy() {
			return busyRejection
		}
		if !c.admit(g, m.id, m, &metadata) {
			return fullRejection
		}
		c.enroll(g, client, m.id, m, metadata)
	} else {
		c.refresh(g, client, false)
	}
	full := req.RebalanceTimeoutMillis != -1 && owned.reported &&
		(req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil)
	c.heartbeatDone(g, m, owned, full || req.MemberEpoch != m.current.Epoch, resp)
	return nil
}

func (c *consumerGroup) leaveWithEpoch(g *group, m *consumerMember, epoch int32) {
	if epoch == leaveEpoch {
		c.removeMember(g, m)
		c.membersLeft(g)
	} else if m.current.Epoch != staticLeaveEpoch {
		next := m.current
		next.Epoch, next.Revoking = staticLeaveEpoch, nil
		c.setCurrent(g, m, next)
	}
}

// heartbeatDone reconciles the member and fills in the response. The assignment is sent if it changed, or if the member
// may have missed it.
func (c *consumerGroup) heartbeatDone(
	g *group, m *consumerMember, owned ownership, resend bool, resp *kmsg.ConsumerGroupHeartbeatResponse,
) {
	before := m.current.Assigned
	c.reconcile(g, m, owned)
	m.extendSession(g)
	resp.MemberID = kmsg.StringPtr(m.id)
	resp.MemberEpoch = m.current.Epoch
	_, interval := g.session()
	if c.epoch > c.assignmentEpoch || c.matching {
		interval = min(interval, refreshInterval) // the next heartbeat continues the work
	}
	resp.HeartbeatIntervalMillis = int32(interval.Milliseconds())
	if resend || !slices.Equal(before, m.current.Assigned) {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for _, t := range record.ByTopic(m.current.Assigned) {
			resp.Assignment.Topics = append(resp.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{
				TopicID: t.Topic, Partitions: t.Partitions,
			})
		}
	}
}

func reportedOwnership(req *kmsg.ConsumerGroupHeartbeatRequest) ownership {
	var list []ident.TopicPartition
	for _, t := range req.Topics {
		for _, index := range t.Partitions {
			list = append(list, ident.TopicPartition{Topic: t.TopicID, Index: index})
		}
	}
	return ownership{reported: req.Topics != nil, partitions: newPartitions(list)}
}

// updatedMetadata applies a heartbeat to the metadata of a member, which may be nil. A null field means no change,
// except that joining replaces the whole subscription.
func updatedMetadata(
	m *consumerMember, client Client, req *kmsg.ConsumerGroupHeartbeatRequest,
) (record.MemberValue, *rejection) {
	var v record.MemberValue
	if m != nil && req.MemberEpoch != joinEpoch {
		v = m.metadata
	}
	v.ClientID, v.ClientHost, v.Classic = client.ID, client.Host, nil
	if req.InstanceID != nil {
		v.InstanceID = req.InstanceID
	}
	if req.RackID != nil {
		v.RackID = req.RackID
	}
	if req.ServerAssignor != nil {
		v.Assignor = req.ServerAssignor
	}
	if req.RebalanceTimeoutMillis != -1 {
		v.RebalanceTimeoutMillis = req.RebalanceTimeoutMillis
	}
	if req.SubscribedTopicNames != nil {
		v.Topics = sortedNames(req.SubscribedTopicNames)
	}
	if regex := req.SubscribedTopicRegex; regex != nil && *regex != v.Regex {
		if err := ValidateRegex(*regex); err != nil {
			return v, rejectf(kerr.InvalidRegularExpression,
				"SubscribedTopicRegex is not a valid RE2 expression: %.200s.", err)
		}
		v.Regex = *regex
	}
	return v, nil
}

// sortedNames returns a sorted copy without duplicates, which retains no memory for those.
func sortedNames(names []string) []string {
	return append([]string(nil), slices.Compact(slices.Sorted(slices.Values(names)))...)
}

func sameMetadata(a, b *record.MemberValue) bool {
	if a.Classic != nil || b.Classic != nil {
		return bytes.Equal(record.Encode(a), record.Encode(b))
	}
	return sameSubscription(a, b) && a.ClientID == b.ClientID && a.ClientHost == b.ClientHost &&
		a.RebalanceTimeoutMillis == b.RebalanceTimeoutMillis && valueOf(a.InstanceID) == valueOf(b.InstanceID) &&
		valueOf(a.RackID) == valueOf(b.RackID) && valueOf(a.Assignor) == valueOf(b.Assignor)
}
