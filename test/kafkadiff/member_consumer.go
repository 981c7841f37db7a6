package main

import (
	"github.com/twmb/franz-go/pkg/kmsg"
)

type heartbeatRequest = kmsg.ConsumerGroupHeartbeatRequest

// Member epochs with which a consumer leaves.
const (
	leaveEpoch       = -1
	staticLeaveEpoch = -2
)

// consumer is a client of the consumer group protocol (KIP-848). It takes its epoch and assignment from the responses.
type consumer struct {
	s         *session
	group, id string
	instance  *string
	topics    []string
	regex     *string
	assignor  *string

	epoch    int32
	assigned []kmsg.ConsumerGroupHeartbeatRequestTopic
}

// consumer returns a member that asks for the range assignor, whose result is fully specified.
func (s *session) consumer(group, id string, topics ...string) *consumer {
	if s.unsettled {
		s.settle()
	}
	return &consumer{s: s, group: group, id: id, topics: topics, assignor: new("range")}
}

// request returns a heartbeat that reports no change.
func (c *consumer) request() *heartbeatRequest {
	return &heartbeatRequest{Group: c.group, MemberID: c.id, MemberEpoch: c.epoch, InstanceID: c.instance, RebalanceTimeoutMillis: -1}
}

func (c *consumer) joinRequest() *heartbeatRequest {
	req := c.request()
	req.MemberEpoch, req.RebalanceTimeoutMillis, req.Topics = 0, longMillis, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	req.SubscribedTopicNames, req.SubscribedTopicRegex, req.ServerAssignor = c.topics, c.regex, c.assignor
	return req
}

// ackRequest returns a heartbeat that reports the last assignment as owned.
func (c *consumer) ackRequest() *heartbeatRequest {
	req := c.request()
	req.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, c.assigned...)
	return req
}

func (c *consumer) learn(r kmsg.Response) {
	resp := r.(*kmsg.ConsumerGroupHeartbeatResponse)
	if resp.ErrorCode != 0 {
		return
	}
	c.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		c.assigned = nil
		for _, t := range resp.Assignment.Topics {
			c.assigned = append(c.assigned, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.TopicID, Partitions: t.Partitions})
		}
	}
}

func (c *consumer) send(label string, req *heartbeatRequest) { c.learn(c.s.check(label, req)) }
func (c *consumer) join(label string)                        { c.send(label, c.joinRequest()) }
func (c *consumer) heartbeat(label string)                   { c.send(label, c.request()) }
func (c *consumer) ack(label string)                         { c.send(label, c.ackRequest()) }

func (c *consumer) subscribe(label string, topics ...string) {
	req := c.request()
	c.topics = append([]string{}, topics...)
	req.SubscribedTopicNames = c.topics
	c.send(label, req)
}

func (c *consumer) leave(label string, epoch int32) {
	req := c.request()
	req.MemberEpoch = epoch
	c.s.check(label, req)
}

// offsets commits and fetches an offset with the member's id and the given epoch.
func (c *consumer) offsets(label string, t topic, epoch int32) {
	commit := commitOffsets(c.group, one(t, 0), 1+c.s.rand.Int64N(1000))
	commit.MemberID, commit.InstanceID, commit.Generation = c.id, c.instance, epoch
	c.s.check(label, commit)
	// Only one server may have stored a commit of an earlier epoch, so both get it again. The simulator's FencedCommit
	// checks which of those Highwater may store.
	if epoch >= 0 && epoch < c.epoch {
		current := *commit
		current.Generation = c.epoch
		c.s.check("repeated in the current epoch", &current)
	}
	fetch := fetchOffsets(c.group, one(t, 0))
	fetch.Groups[0].MemberID, fetch.Groups[0].MemberEpoch = new(c.id), epoch
	c.s.check(label, fetch)
}

// waitForPartitions sends unrecorded heartbeats until the member has been assigned a number of partitions.
func (c *consumer) waitForPartitions(count int) {
	c.s.until("the assignment of "+c.id, func() bool {
		c.learn(c.s.must(c.ackRequest()))
		assigned := 0
		for _, t := range c.assigned {
			assigned += len(t.Partitions)
		}
		return assigned == count
	})
	c.learn(c.s.must(c.ackRequest()))
}

func (s *session) describeConsumers(label, group string) {
	s.check(label, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}})
}
