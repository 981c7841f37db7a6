package simulator

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/group"
)

// consumerClient speaks the consumer protocol (KIP-848). Like the Java client, it sends only the fields that have changed,
// and all of them after an error.
type consumerClient struct {
	*groupMember
	regex    bool
	assignor *string
	// revoking are the owned partitions that the latest assignment does not include.
	revoking []groupPartition

	// full makes the next heartbeat carry every field. Otherwise it is compared with sentTopics and sentOwned.
	full       bool
	sentTopics []string
	sentOwned  []groupPartition
}

func newConsumerClient(m *groupMember) *consumerClient {
	m.id = m.name
	assignors := []*string{nil, kmsg.StringPtr("uniform"), kmsg.StringPtr("range")}
	return &consumerClient{groupMember: m, regex: m.dice.Chance(300), assignor: assignors[m.dice.IntN(len(assignors))], full: true}
}

func (c *consumerClient) step() {
	if len(c.revoking) > 0 && !c.stuck() && c.dice.Chance(600) {
		c.own(without(c.owned, c.revoking), c.grant)
		c.revoking = nil
	}
	req := c.request()
	groupCall[kmsg.ConsumerGroupHeartbeatResponse]{
		name: "ConsumerGroupHeartbeat", timeout: groupSession / 2,
		serve: func(coordinator *shard, now group.Time, reply group.Reply[kmsg.ConsumerGroupHeartbeatResponse]) {
			coordinator.groups().ConsumerGroupHeartbeat(now, c.client(), req, reply)
		},
		memberID: func(*kmsg.ConsumerGroupHeartbeatResponse) string {
			if req.MemberEpoch < 0 {
				return ""
			}
			return req.MemberID
		},
		done: c.answered,
	}.send(c.groupMember)
	if c.leaving {
		c.exit("it was closed")
	}
}

func (c *consumerClient) request() *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, c.app.id, c.id, c.generation, c.slot.instance
	if c.leaving {
		if req.MemberEpoch = -1; c.slot.instance != nil {
			req.MemberEpoch = -2
		}
		return req
	}
	full := c.full || c.generation == 0
	if full {
		req.RebalanceTimeoutMillis, req.ServerAssignor = int32(groupRebalance.Milliseconds()), c.assignor
	}
	if full || !slices.Equal(c.topics, c.sentTopics) {
		if c.regex {
			req.SubscribedTopicRegex = kmsg.StringPtr(strings.Join(c.topics, "|"))
		} else {
			req.SubscribedTopicNames = c.topics
		}
	}
	if full || !slices.Equal(c.owned, c.sentOwned) {
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for _, name := range groupTopics {
			if indexes := byTopic(c.owned, name); len(indexes) > 0 {
				topic, _ := c.s.image.Topic(name)
				req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: topic.ID, Partitions: indexes})
			}
		}
	}
	c.full, c.sentTopics, c.sentOwned = false, c.topics, c.owned
	return req
}

func (c *consumerClient) answered(resp *kmsg.ConsumerGroupHeartbeatResponse, code *kerr.Error, grant groupGrant) {
	c.full = code != nil
	switch code {
	case nil:
		c.generation = resp.MemberEpoch
		if resp.Assignment != nil {
			c.assigned(resp.Assignment, grant)
		} else {
			c.confirm(grant)
		}
		c.after(c.dice.Between(groupHeartbeat/2, time.Duration(resp.HeartbeatIntervalMillis)*time.Millisecond), c.step)
	case kerr.UnknownMemberID, kerr.FencedMemberEpoch:
		c.generation, c.revoking = 0, nil
		c.own(nil, groupGrant{})
		c.after(c.dice.Between(0, groupHeartbeat), c.step)
	case kerr.UnreleasedInstanceID, kerr.GroupIDNotFound: // fatal in the Java client
		c.exit(code.Message)
	default:
		c.retry("ConsumerGroupHeartbeat", code)
	}
}

// assigned takes new partitions immediately, and revokes the others at a later step.
func (c *consumerClient) assigned(assignment *kmsg.ConsumerGroupHeartbeatResponseAssignment, grant groupGrant) {
	c.s.tally.ConsumerGrants++
	var partitions []groupPartition
	for _, t := range assignment.Topics {
		topic, exists := c.s.image.TopicByID(t.TopicID)
		if !exists {
			c.s.fail("Client: %s was assigned the unknown topic id %x", c.name, t.TopicID)
			return
		}
		for _, index := range t.Partitions {
			partitions = append(partitions, groupPartition{topic.Name, index})
		}
	}
	c.revoking = without(c.owned, partitions)
	c.own(append(partitions, c.revoking...), grant)
}
