package simulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
)

// classicClient speaks the classic protocol. An eager member revokes all partitions before it rejoins. A cooperative member
// keeps them, and rejoins again after an assignment has taken some away (KIP-429).
type classicClient struct {
	*groupMember
	protocol   string
	version    int16 // of JoinGroup
	rejoin     bool
	leader     bool
	joinedWith []string // topics
}

func newClassicClient(m *groupMember) *classicClient {
	c := &classicClient{groupMember: m, protocol: "roundrobin", rejoin: true, version: 9}
	if m.slot.instance == nil && m.dice.Chance(250) {
		c.version = 3 // without MEMBER_ID_REQUIRED, so a lost response leaves a member behind
	}
	if m.generation = -1; m.app.cooperative {
		c.protocol = "cooperative-sticky"
	}
	return c
}

// mustRejoin reports whether the member knows of a reason to rebalance.
func (c *classicClient) mustRejoin() bool {
	return c.rejoin || !slices.Equal(c.topics, c.joinedWith) || c.leader && c.slot.assignedFor != countPartitions(c.s.image)
}

func (c *classicClient) step() {
	switch {
	case c.leaving:
		c.leave()
	case c.mustRejoin() && (!c.stuck() || c.generation < 0):
		c.join()
	default:
		c.heartbeat()
	}
}

// failed handles an error of any request.
func (c *classicClient) failed(request string, code *kerr.Error) {
	switch code {
	case kerr.UnknownMemberID:
		c.id = ""
		fallthrough
	case kerr.IllegalGeneration:
		c.generation = -1
		c.own(nil, groupGrant{})
		fallthrough
	case kerr.RebalanceInProgress:
		c.rejoin = true
		c.after(c.dice.Between(0, groupHeartbeat), c.step)
	default:
		c.retry(request, code)
	}
}

func (c *classicClient) join() {
	if !c.app.cooperative {
		c.own(nil, groupGrant{})
	}
	c.rejoin, c.joinedWith = true, c.topics
	subscription := kmsg.ConsumerMemberMetadata{Version: 3, Topics: c.topics, Generation: c.generation}
	for _, topic := range groupTopics {
		if indexes := byTopic(c.owned, topic); len(indexes) > 0 {
			subscription.OwnedPartitions = append(subscription.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: topic, Partitions: indexes})
		}
	}
	req := &kmsg.JoinGroupRequest{
		Version: c.version, Group: c.app.id, MemberID: c.id, InstanceID: c.slot.instance, ProtocolType: "consumer",
		SessionTimeoutMillis: int32(groupSession.Milliseconds()), RebalanceTimeoutMillis: int32(groupRebalance.Milliseconds()),
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: c.protocol, Metadata: subscription.AppendTo(nil)}},
	}
	groupCall[kmsg.JoinGroupResponse]{
		name: "JoinGroup", timeout: groupRebalance + 500*time.Millisecond,
		serve: func(coordinator *shard, now group.Time, reply group.Reply[kmsg.JoinGroupResponse]) {
			stored := c.app.ledger.generation
			coordinator.groups().JoinGroup(now, c.client(), req, func(resp *kmsg.JoinGroupResponse, code *kerr.Error) {
				if code == nil && resp.ErrorCode == 0 && !coordinator.deposed() && stored < resp.Generation {
					c.app.ledger.joinedInTime(resp.MemberID, resp.Generation)
				}
				reply(resp, code)
			})
		},
		done: func(resp *kmsg.JoinGroupResponse, code *kerr.Error, _ groupGrant) {
			switch code {
			case nil:
				c.sync(resp)
			case kerr.MemberIDRequired:
				c.id = resp.MemberID
				c.step()
			default:
				c.failed("JoinGroup", code)
			}
		},
	}.send(c.groupMember)
}

func (c *classicClient) sync(joined *kmsg.JoinGroupResponse) {
	c.id, c.generation, c.leader = joined.MemberID, joined.Generation, joined.LeaderID == joined.MemberID
	c.s.w.Trace("%s (%s) joined generation %d at node %d, leader %v", c.name, c.id, c.generation, c.coordinator, c.leader)
	req := &kmsg.SyncGroupRequest{
		Version: 5, Group: c.app.id, MemberID: c.id, InstanceID: c.slot.instance, Generation: c.generation,
		ProtocolType: joined.ProtocolType, Protocol: joined.Protocol,
	}
	assignedFor := c.slot.assignedFor
	if c.leader && !joined.SkipAssignment {
		req.GroupAssignment, assignedFor = c.assign(joined)
	}
	groupCall[kmsg.SyncGroupResponse]{
		name: "SyncGroup", timeout: groupRebalance + 500*time.Millisecond,
		serve: func(coordinator *shard, now group.Time, reply group.Reply[kmsg.SyncGroupResponse]) {
			coordinator.groups().SyncGroup(now, req, reply)
		},
		memberID: func(*kmsg.SyncGroupResponse) string {
			// The commit that releases this response can also contain a rebalance that the member missed while it waited.
			if req.Generation < c.app.ledger.missed[req.MemberID] {
				return ""
			}
			return req.MemberID
		},
		done: func(resp *kmsg.SyncGroupResponse, code *kerr.Error, grant groupGrant) {
			if code != nil {
				c.failed("SyncGroup", code)
				return
			}
			c.slot.assignedFor = assignedFor
			c.assigned(resp.MemberAssignment, grant)
		},
	}.send(c.groupMember)
}

// assign deals the partitions out to their subscribers, and withholds those that another member still owns. It also returns
// the number of partitions.
func (c *classicClient) assign(joined *kmsg.JoinGroupResponse) (list []kmsg.SyncGroupRequestGroupAssignment, assignedFor int) {
	subscribers, owners := map[string][]int{}, map[groupPartition][]int{}
	for i, member := range joined.Members {
		var subscription kmsg.ConsumerMemberMetadata
		if err := subscription.ReadFrom(member.ProtocolMetadata); err != nil {
			c.s.fail("Client: %s received a malformed subscription of %s: %v", c.name, member.MemberID, err)
		}
		for _, topic := range subscription.Topics {
			subscribers[topic] = append(subscribers[topic], i)
		}
		for _, t := range subscription.OwnedPartitions {
			for _, index := range t.Partitions {
				p := groupPartition{t.Topic, index}
				owners[p] = append(owners[p], i)
			}
		}
	}
	all, shares := partitionsOf(c.s.image, groupTopics), make([][]groupPartition, len(joined.Members))
	for n, p := range all {
		if candidates := subscribers[p.topic]; len(candidates) > 0 {
			if i := candidates[n%len(candidates)]; len(owners[p]) == 0 || slices.Equal(owners[p], []int{i}) {
				shares[i] = append(shares[i], p)
			}
		}
	}
	for i, member := range joined.Members {
		assignment := kmsg.ConsumerMemberAssignment{Version: 3}
		for _, topic := range groupTopics {
			if indexes := byTopic(shares[i], topic); len(indexes) > 0 {
				assignment.Topics = append(assignment.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: indexes})
			}
		}
		list = append(list, kmsg.SyncGroupRequestGroupAssignment{MemberID: member.MemberID, MemberAssignment: assignment.AppendTo(nil)})
	}
	return list, len(all)
}

func (c *classicClient) assigned(encoded []byte, grant groupGrant) {
	var assignment kmsg.ConsumerMemberAssignment
	if err := assignment.ReadFrom(encoded); err != nil && len(encoded) > 0 {
		c.s.fail("Client: %s received a malformed assignment: %v", c.name, err)
	}
	var partitions []groupPartition
	for _, t := range assignment.Topics {
		for _, index := range t.Partitions {
			partitions = append(partitions, groupPartition{t.Topic, index})
		}
	}
	if c.app.cooperative {
		c.s.tally.CooperativeGrants++
	} else {
		c.s.tally.EagerGrants++
	}
	c.rejoin = len(without(c.owned, partitions)) > 0
	c.own(partitions, grant)
	c.after(c.dice.Between(0, groupHeartbeat), c.step)
}

func (c *classicClient) heartbeat() {
	req := &kmsg.HeartbeatRequest{Version: 4, Group: c.app.id, MemberID: c.id, InstanceID: c.slot.instance, Generation: c.generation}
	groupCall[kmsg.HeartbeatResponse]{
		name: "Heartbeat", timeout: groupSession / 3,
		serve: func(coordinator *shard, now group.Time, reply group.Reply[kmsg.HeartbeatResponse]) {
			if code := coordinator.groups().Heartbeat(now, c.client(), req); code != nil {
				reply(nil, code)
			} else {
				reply(&kmsg.HeartbeatResponse{}, nil)
			}
		},
		memberID: func(*kmsg.HeartbeatResponse) string {
			if c.rejoin { // its partitions can be those of an earlier generation
				return ""
			}
			return req.MemberID
		},
		done: func(_ *kmsg.HeartbeatResponse, code *kerr.Error, grant groupGrant) {
			if code != nil {
				c.failed("Heartbeat", code)
			} else {
				c.confirm(grant)
				c.after(groupHeartbeat, c.step)
			}
		},
	}.send(c.groupMember)
}

// leave closes the consumer. A static member stays in its group.
func (c *classicClient) leave() {
	if c.slot.instance == nil && c.id != "" {
		req := &kmsg.LeaveGroupRequest{Version: 5, Group: c.app.id, Members: []kmsg.LeaveGroupRequestMember{{MemberID: c.id}}}
		groupCall[kmsg.LeaveGroupResponse]{
			name: "LeaveGroup",
			serve: func(coordinator *shard, now group.Time, reply group.Reply[kmsg.LeaveGroupResponse]) {
				coordinator.groups().LeaveGroup(now, req, reply)
			},
		}.send(c.groupMember)
	}
	c.exit("it was closed")
}
