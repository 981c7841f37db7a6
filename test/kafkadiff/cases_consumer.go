package main

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var consumerScenarios = slices.Concat([]scenario{
	{name: "invalid heartbeats", keys: keys(kmsg.ConsumerGroupHeartbeat), play: invalidHeartbeats},
	{name: "consumer group", keys: keys(kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe, kmsg.OffsetCommit, kmsg.OffsetFetch), play: consumerGroup},
	{name: "static consumers", keys: keys(kmsg.ConsumerGroupHeartbeat), play: staticConsumers},
	{name: "uniform assignor", keys: keys(kmsg.ConsumerGroupHeartbeat), play: uniformAssignor},
	{name: "regex subscription", keys: keys(kmsg.ConsumerGroupHeartbeat), since: map[kmsg.Key]int16{kmsg.ConsumerGroupHeartbeat: 1}, play: regexSubscription},
	{name: "revocation timeout", keys: keys(kmsg.ConsumerGroupHeartbeat), play: revocationTimeout},
	{name: "second revocation", keys: keys(kmsg.ConsumerGroupHeartbeat), play: secondRevocation},
	{name: "migration", keys: keys(kmsg.ConsumerGroupHeartbeat, kmsg.ConsumerGroupDescribe, kmsg.JoinGroup), play: migration},
}, consumerWalks(4))

func invalidHeartbeats(s *session) {
	t := s.topic("t", 1)
	try := func(label string, edit func(*heartbeatRequest)) {
		req := s.consumer(s.name(label), "a", t.name).joinRequest()
		edit(req)
		if id := s.check(label, req).(*kmsg.ConsumerGroupHeartbeatResponse).MemberID; id != nil && req.MemberID == "" {
			s.names.alias(*id, "generated member id")
		}
		s.describeConsumers("after "+label, s.name(label))
	}
	try("empty group id", func(r *heartbeatRequest) { r.Group = "" })
	try("blank group id", func(r *heartbeatRequest) { r.Group = " " })
	try("empty member id", func(r *heartbeatRequest) { r.MemberID = "" })
	try("empty member id with an epoch", func(r *heartbeatRequest) { r.MemberID, r.MemberEpoch = "", 1 })
	try("empty instance id", func(r *heartbeatRequest) { r.InstanceID = new("") })
	try("empty rack", func(r *heartbeatRequest) { r.RackID = new("") })
	try("rack", func(r *heartbeatRequest) { r.RackID = new("r1") })
	try("no rebalance timeout", func(r *heartbeatRequest) { r.RebalanceTimeoutMillis = -1 })
	try("null owned partitions", func(r *heartbeatRequest) { r.Topics = nil })
	try("owned partitions on joining", func(r *heartbeatRequest) {
		r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{{TopicID: t.id, Partitions: []int32{0}}}
	})
	try("null subscription", func(r *heartbeatRequest) { r.SubscribedTopicNames = nil })
	try("empty subscription", func(r *heartbeatRequest) { r.SubscribedTopicNames = []string{} })
	try("unknown topic", func(r *heartbeatRequest) { r.SubscribedTopicNames = []string{s.name("unknown"), "", "no spaces!"} })
	try("duplicate topic", func(r *heartbeatRequest) { r.SubscribedTopicNames = []string{t.name, t.name} })
	try("invalid regex", func(r *heartbeatRequest) { r.SubscribedTopicRegex = new("[") })
	try("empty regex", func(r *heartbeatRequest) { r.SubscribedTopicNames, r.SubscribedTopicRegex = nil, new("") })
	try("unknown assignor", func(r *heartbeatRequest) { r.ServerAssignor = new("unknown") })
	try("empty assignor", func(r *heartbeatRequest) { r.ServerAssignor = new("") })
	try("epoch in an unknown group", func(r *heartbeatRequest) { r.MemberEpoch = 1 })
	try("leaving an unknown group", func(r *heartbeatRequest) { r.MemberEpoch = leaveEpoch })
	try("static leave without an instance id", func(r *heartbeatRequest) { r.MemberEpoch = staticLeaveEpoch })
	try("invalid epoch", func(r *heartbeatRequest) { r.MemberEpoch = -3 })
}

// consumerGroup follows the reconciliation of 2 members.
func consumerGroup(s *session) {
	t, other := s.topic("t", 4), s.topic("other", 1)
	group := s.name("g")
	s.must(commitOffsets(group, one(other, 0), 1))
	a, b := s.consumer(group, "a", t.name), s.consumer(group, "b", t.name)
	a.join("into a group with only offsets")
	a.heartbeat("no change")
	a.ack("owned partitions")
	s.inspect("stable", group)
	s.check("authorized operations", &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group}, IncludeAuthorizedOperations: true})
	a.offsets("current epoch", t, a.epoch)
	a.offsets("old epoch", t, a.epoch-1)
	a.offsets("future epoch", t, a.epoch+1)
	a.offsets("epoch -1", t, -1)
	stranger := s.consumer(group, "unknown")
	stranger.epoch = a.epoch
	stranger.offsets("unknown member", t, a.epoch)
	stranger.heartbeat("unknown member")
	stranger.leave("unknown member leaves", leaveEpoch)
	s.check("without membership in a consumer group", commitOffsets(group, one(t, 0), 1))
	s.check("without membership in a consumer group", fetchOffsets(group, one(t, 0)))
	s.check("consumer group", deleteOffsets(group, selection{{t, []int32{0}}, {other, []int32{0}}}))
	s.check("consumer group with members", deleteGroups(group))

	b.join("second member")
	s.inspect("reconciling", group)
	unrevoked := a.ackRequest()
	a.heartbeat("asked to revoke")
	a.send("still owns the partitions", unrevoked)
	b.heartbeat("partitions not released")
	a.offsets("while revoking", t, a.epoch)
	previous := a.epoch
	a.ack("revoked")
	b.heartbeat("partitions released")
	b.ack("acknowledged")
	s.describeConsumers("stable with 2 members", group)

	withEpoch := func(label string, req *heartbeatRequest, epoch int32) {
		req.MemberEpoch = epoch
		s.check(label, req)
	}
	withEpoch("previous epoch after a lost response", a.ackRequest(), previous)
	withEpoch("previous epoch without owned partitions", a.request(), previous)
	stale := *unrevoked
	withEpoch("previous epoch with revoked partitions", &stale, previous)
	withEpoch("future epoch", a.ackRequest(), a.epoch+1)
	a.offsets("previous epoch", t, previous)
	a.join("rejoins with epoch 0")
	full := a.joinRequest()
	full.MemberEpoch, full.Topics = a.epoch, a.ackRequest().Topics
	a.send("full request", full)

	b.subscribe("subscription grows", t.name, other.name)
	a.ack("after another member's change")
	s.must(&kmsg.CreatePartitionsRequest{TimeoutMillis: timeoutMillis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: other.name, Count: 2}}})
	s.settle()
	b.ack("partitions added")
	s.must(deleteTopics(other.name))
	s.settle()
	b.ack("topic deleted")
	b.ack("deleted topic revoked")
	b.subscribe("subscription emptied")
	b.ack("everything revoked")
	b.leave("leaves", leaveEpoch)
	s.inspect("after a member left", group)
	b.heartbeat("after leaving")
	a.ack("takes over")
	a.leave("last member leaves", leaveEpoch)
	s.inspect("empty consumer group", group)
	s.check("without membership in an empty consumer group", commitOffsets(group, one(t, 1), 1))
	s.check("empty consumer group", deleteGroups(group))
	s.inspect("deleted consumer group", group)
}

func staticConsumers(s *session) {
	t := s.topic("t", 2)
	group := s.name("g")
	static := func(id, instance string) *consumer {
		c := s.consumer(group, id, t.name)
		c.instance = &instance
		return c
	}
	a, next := static("a", "i"), static("next", "i")
	a.join("static member")
	next.join("instance id in use")
	next.epoch = a.epoch
	next.heartbeat("instance id of another member")
	next.leave("static leave of another member", staticLeaveEpoch)
	unknown := static("a", "unknown")
	unknown.epoch = a.epoch
	unknown.heartbeat("unknown instance id")
	unknown.leave("static leave of an unknown instance", staticLeaveEpoch)
	a.leave("static leave", staticLeaveEpoch)
	s.describeConsumers("static member away", group)
	a.offsets("static member away", t, a.epoch)
	next.join("replacement")
	s.describeConsumers("static member replaced", group)
	a.heartbeat("replaced member")
	a.offsets("replaced member", t, a.epoch)
	next.leave("static leave again", staticLeaveEpoch)
	next.join("returns with the same member id")
	other := static("other", "j")
	other.join("second static member")
	s.check("static consumer by instance id", &kmsg.LeaveGroupRequest{Group: group, Members: []kmsg.LeaveGroupRequestMember{{InstanceID: other.instance}}})
	next.leave("static member leaves for good", leaveEpoch)
	s.describeConsumers("without static members", group)
}

func uniformAssignor(s *session) {
	s.names.countPartitions = true
	t := s.topic("t", 6)
	var members []*consumer
	converge := func(label string) {
		for range 3 {
			for _, m := range members {
				m.ack(label)
			}
		}
		s.describeConsumers(label, s.name("g"))
	}
	for _, id := range []string{"a", "b", "c"} {
		m := s.consumer(s.name("g"), id, t.name)
		m.assignor = pick(s, nil, new("uniform"))
		m.join("uniform assignor")
		members = append(members, m)
		converge(fmt.Sprintf("uniform assignor with %d members", len(members)))
	}
	members[0].leave("uniform assignor", leaveEpoch)
	members = members[1:]
	converge("uniform assignor after a member left")
}

func regexSubscription(s *session) {
	t := s.topic("orders-eu", 2)
	s.topic("orders-us", 1)
	s.topic("orders-eu-retries", 1)
	group := s.name("g")
	a := s.consumer(group, "a")
	a.regex = new(s.name("orders-.."))
	a.join("regex")
	a.waitForPartitions(3)
	s.names.epochShift += s.server.regexEpochs
	s.describeConsumers("regex matches whole names", group)
	s.check("topic that a regex matches", deleteOffsets(group, one(t, 0)))
	s.topic("orders-jp", 4)
	a.waitForPartitions(7)
	s.describeConsumers("regex matches a new topic", group)
	req := a.request()
	req.SubscribedTopicRegex = new("(?=lookahead)")
	a.send("regex outside RE2", req)
	req = a.request()
	req.SubscribedTopicRegex, req.SubscribedTopicNames = new(""), []string{t.name}
	a.send("regex removed", req)
	a.ack("regex removed, revoked")
	s.describeConsumers("regex removed", group)
}

func revocationTimeout(s *session) {
	t := s.topic("t", 2)
	group := s.name("g")
	a, b := s.consumer(group, "a", t.name), s.consumer(group, "b", t.name)
	req := a.joinRequest()
	req.RebalanceTimeoutMillis = 100
	a.send("short rebalance timeout", req)
	b.join("waits for a revocation")
	a.heartbeat("never revokes")
	b.waitForPartitions(2)
	a.ack("after the rebalance timeout")
	s.describeConsumers("after the rebalance timeout", group)
}

// secondRevocation shrinks a member's target again while it revokes partitions.
func secondRevocation(s *session) {
	t, group := s.topic("t", 6), s.name("g")
	a := s.consumer(group, "a", t.name)
	a.join("before a revocation")
	s.consumer(group, "b", t.name).join("before a revocation")
	a.heartbeat("first revocation")
	s.describeConsumers("first revocation", group)
	s.consumer(group, "c", t.name).join("during a revocation")
	a.ack("second revocation")
	a.offsets("second revocation", t, a.epoch-1)
	a.ack("after 2 revocations")

	z := s.consumer(s.name("h"), "z", t.name)
	z.join("before a revocation")
	s.consumer(z.group, "y", t.name).join("before a revocation")
	z.heartbeat("first revocation")
	z.subscribe("unsubscribes during a revocation")
}

// migration upgrades a classic group while it has a member, and downgrades it again.
func migration(s *session) {
	s.names.epochShift = 0 // an upgraded group continues its generation
	t := s.topic("t", 2)
	group := s.name("g")
	old := s.classicMember(group, "old", t.name)
	worker := s.classicMember(s.name("connect"), "worker", t.name)
	workerJoined := worker.startJoin("another protocol type", func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" })
	old.join("classic member")
	old.sync("classic member", old)
	workerJoined()
	s.consumer(worker.group, "a", t.name).join("into a group of another protocol type")

	// The range assignor orders members by id, and this id follows the generated one.
	z := s.consumer(group, "z", t.name)
	z.join("upgrades the group")
	s.inspect("upgraded", group)
	old.probe("after the upgrade", t)
	old.owned = one(t, 0)
	old.join("classic member of a consumer group")
	for _, c := range old.impostors() {
		c.sync(c.name + " in a consumer group")
	}
	old.sync("classic member of a consumer group")
	old.heartbeat("classic member of a consumer group")
	z.ack("beside a classic member")
	s.describeConsumers("mixed members", group)
	stranger := s.classicMember(group, "stranger", t.name).joinRequest()
	stranger.ProtocolType = "connect"
	s.check("another protocol type in a consumer group", stranger)
	impostor := s.classicMember(group, "impostor", t.name)
	impostor.id, impostor.generation = z.id, z.epoch
	impostor.heartbeat("consumer with the classic protocol")
	impostor.sync("consumer with the classic protocol")

	z.leave("downgrades the group", leaveEpoch)
	s.inspect("downgraded", group)
	z.heartbeat("removed member of a downgraded group")
	old.heartbeat("after the downgrade")
	old.join("after the downgrade")
	old.sync("after the downgrade", old)
	old.leave("after the downgrade")
	z.join("into an empty classic group")
	late := s.classicMember(group, "late", t.name)
	late.join("new classic member of a consumer group")
	late.sync("new classic member of a consumer group")
	late.leave("classic member of a consumer group")
	z.leave("leaves an empty consumer group", leaveEpoch)
	s.classicMember(group, "last", t.name).join("into an empty consumer group")
	s.inspect("classic again", group)
}

// consumerWalks returns scenarios in which 3 members act at random.
func consumerWalks(n int) []scenario {
	var walks []scenario
	for i := range n {
		walks = append(walks, scenario{name: fmt.Sprint("consumer walk ", i), keys: keys(kmsg.ConsumerGroupHeartbeat), play: consumerWalk})
	}
	return walks
}

func consumerWalk(s *session) {
	const steps = 60
	t, u := s.topic("t", 1+s.rand.Int32N(5)), s.topic("u", 1+s.rand.Int32N(5))
	group := s.name("g")
	var members []*consumer
	for _, id := range []string{"a", "b", "c"} {
		m := s.consumer(group, id, t.name)
		m.join("random join")
		members = append(members, m)
	}
	for range steps {
		switch m := pick(s, members...); s.rand.IntN(12) {
		case 0:
			m.leave("random leave", leaveEpoch)
		case 1, 2:
			m.leave("random leave", leaveEpoch)
			m.join("random join")
		case 3:
			for range 2 { // finishes any revocation, during which the servers differ
				m.ack("random acknowledgement")
			}
			m.subscribe("random subscription", subset(s, t.name, u.name)...)
		case 4:
			m.offsets("random epoch", t, m.epoch+s.rand.Int32N(3)-1)
		case 5:
			s.describeConsumers("random", group)
		case 6:
			m.heartbeat("random heartbeat")
		default:
			m.ack("random acknowledgement")
		}
	}
	s.describeConsumers("random", group)
}
