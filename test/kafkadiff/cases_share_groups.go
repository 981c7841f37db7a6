package main

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var shareGroupScenarios = []scenario{
	{name: "invalid share heartbeats", keys: keys(kmsg.ShareGroupHeartbeat), play: invalidShareHeartbeats},
	{name: "share group", keys: keys(kmsg.ShareGroupHeartbeat, kmsg.ShareGroupDescribe), play: shareGroup},
	{name: "share group configs", keys: keys(kmsg.ShareGroupHeartbeat), play: shareGroupConfigs},
	{
		name: "share offsets", play: shareOffsets,
		keys: keys(kmsg.DescribeShareGroupOffsets, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets),
	},
}

const (
	shareReset      = "share.auto.offset.reset"
	deadLetterTopic = "errors.deadletterqueue.topic.name"
)

func (s *session) describeShares(label string, groups ...string) {
	s.check(label, &kmsg.ShareGroupDescribeRequest{GroupIDs: groups})
}

func invalidShareHeartbeats(s *session) {
	t := s.topic("t", 1)
	try := func(label string, edit func(*shareHeartbeat)) {
		s.shareMember(s.name(label), "a", t).heartbeat(label, edit)
	}
	try("empty group id", func(r *shareHeartbeat) { r.GroupID = "" })
	try("blank group id", func(r *shareHeartbeat) { r.GroupID = " " })
	try("empty member id", func(r *shareHeartbeat) { r.MemberID = "" })
	try("member id of 37 bytes", func(r *shareHeartbeat) { r.MemberID = strings.Repeat("m", 37) })
	try("empty rack", func(r *shareHeartbeat) { r.RackID = new("") })
	try("null subscription", func(r *shareHeartbeat) { r.SubscribedTopicNames = nil })
	try("empty subscription", func(r *shareHeartbeat) { r.SubscribedTopicNames = []string{} })
	try("unknown topic", func(r *shareHeartbeat) {
		r.SubscribedTopicNames = []string{s.name("unknown"), "", "no spaces!"}
	})
	try("epoch in an unknown group", func(r *shareHeartbeat) { r.MemberEpoch = 1 })
	try("leaving an unknown group", leaveGroup)
	try("invalid epoch", func(r *shareHeartbeat) { r.MemberEpoch = -2 })
	s.must(commitOffsets(s.name("group with offsets"), one(t, 0), 1))
	try("group with offsets", func(*shareHeartbeat) {})
	s.describeShares("no share groups", s.name("group with offsets"), s.name("invalid epoch"), "")
	s.describeShares("no groups")
}

func shareGroup(s *session) {
	s.names.countPartitions = true
	t, other, group := s.topic("t", 4), s.topic("other", 2), s.name("with:colon")
	unchanged := func(*shareHeartbeat) {}
	a, b := s.shareMember(group, "a", t), s.shareMember(group, strings.Repeat("b", 36), t)
	a.heartbeat("first member", func(r *shareHeartbeat) { r.RackID = new("r1") })
	a.epoch = 0
	a.enter(4).heartbeat("no change", unchanged)
	s.inspect("1 share member", group)
	s.check("authorized operations",
		&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{group}, IncludeAuthorizedOperations: true})
	b.heartbeat("second member", unchanged)
	previous := a.epoch
	a.heartbeat("new assignment", unchanged)
	a.heartbeat("previous epoch", func(r *shareHeartbeat) { r.MemberEpoch = previous })
	a.heartbeat("future epoch", func(r *shareHeartbeat) { r.MemberEpoch += 10 })
	a.heartbeat("same subscription", func(r *shareHeartbeat) { r.SubscribedTopicNames = []string{t.name, t.name} })
	b.heartbeat("unknown member", func(r *shareHeartbeat) { r.MemberID = "c" })
	b.heartbeat("unknown member leaves", func(r *shareHeartbeat) { r.MemberID, r.MemberEpoch = "c", leaveEpoch })
	s.describeShares("2 members", group, group)

	s.consumer(group, "c", t.name).join("into a share group")
	s.check("share group", s.classicMember(group, "c", t.name).joinRequest())
	s.check("share group", &kmsg.HeartbeatRequest{Group: group, MemberID: "a"})
	s.check("share group", commitOffsets(group, one(t, 0), 1))
	s.check("share group", fetchOffsets(group, one(t, 0)))
	s.check("share group", deleteOffsets(group, one(t, 0)))
	s.check("share groups", &kmsg.ListGroupsRequest{TypesFilter: []string{"Share"}, StatesFilter: []string{"stable"}})
	s.check("share group with members", deleteGroups(group))

	b.heartbeat("unsubscribes", func(r *shareHeartbeat) { r.SubscribedTopicNames = []string{} })
	b.heartbeat("leaves", leaveGroup)
	a.epoch, a.topics = 0, []topic{t, other}
	a.enter(6)
	s.must(deleteTopics(other.name))
	s.settle()
	a.heartbeat("deleted topic", unchanged)
	s.describeShares("deleted topic", group)
	a.heartbeat("leaves", leaveGroup)
	s.describeShares("empty", group)
	s.check("empty share group", deleteGroups(group))
	s.describeShares("deleted", group)
}

func shareGroupConfigs(s *session) {
	group, names := s.name("g"), []string{}
	s.must(createTopics(newTopic("dlq."+group, 1, 1, "errors.deadletterqueue.group.enable=true")))
	s.settle()
	for _, c := range [][2]string{
		{shareReset, "earliest LATEST none by_duration:PT1H by_duration:P1DT2H3M4.5S " +
			"by_duration:-PT1H by_duration:P1Y by_duration:"},
		{"share.isolation.level", "read_committed READ_UNCOMMITTED committed"},
		{"share.renew.acknowledge.enable", "FALSE 1"},
		{"share.record.lock.duration.ms", "14999 15000 60000 60001 x"},
		{"share.delivery.count.limit", "1 2 10 11"},
		{"share.partition.max.record.locks", "99 100 4000 4001"},
		{"share.session.timeout.ms", "44999 45000 60000 60001"},
		{"share.heartbeat.interval.ms", "4999 5000 15000 15001"},
		{"share.assignment.interval.ms", "-1 0 15000 15001"},
		{"errors.deadletterqueue.copy.record.enable", "true yes"},
		{deadLetterTopic, "dlq." + group + " dlq.missing unprefixed __dlq dlq.in!valid"},
	} {
		if c[0] != "share.assignment.interval.ms" { // kafkaProperties changes its default
			names = append(names, c[0])
		}
		for _, value := range strings.Split(c[1]+" ", " ") {
			label := c[0] + "=" + strings.TrimSuffix(value, group)
			s.check(label, validateOnly(incrementalAlter(groupResource, group, set(c[0], value))))
		}
	}
	s.check("share group without configs", withSynonyms(describeConfigs(groupResource, group, names...)))
	m := s.queue("g", []int{1}, "share.heartbeat.interval.ms=7000", "share.record.lock.duration.ms=20000")
	s.check("share group with configs", withSynonyms(describeConfigs(groupResource, group, names...)))
	m.heartbeat("configured interval", func(*shareHeartbeat) {})
	m.fetch("configured lock duration")
}

// describeShareOffsets requests all topics if sel is nil.
func describeShareOffsets(group string, sel selection) kmsg.Request {
	entry := kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: group}
	if sel != nil {
		entry.Topics = []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{}
	}
	for _, t := range sel {
		entry.Topics = append(entry.Topics,
			kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.name, Partitions: t.partitions})
	}
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{entry}}
}

func alterShareOffsets(group string, sel selection, offset int64) kmsg.Request {
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group}
	for _, t := range sel {
		entry := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions,
				kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p, StartOffset: offset})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func deleteShareOffsets(group string, sel selection) kmsg.Request {
	req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group}
	for _, t := range sel {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: t.name})
	}
	return req
}

func shareOffsets(s *session) {
	a, b := s.filledTopics()
	s.settle()
	group, both := s.name("g"), selection{{a, []int32{0, 1}}, {b, []int32{0, 1}}}
	try := func(label, group string, sel selection) {
		s.check(label, map[kmsg.Key]kmsg.Request{
			kmsg.DescribeShareGroupOffsets: describeShareOffsets(group, sel),
			kmsg.AlterShareGroupOffsets:    alterShareOffsets(group, sel, 4),
			kmsg.DeleteShareGroupOffsets:   deleteShareOffsets(group, sel),
		}[s.key])
	}
	show := func(label string) { s.check(label, describeShareOffsets(group, nil)) }
	for label, sel := range s.selections(a, b) {
		s.must(alterShareOffsets(group, both, 0))
		try(label, group, sel)
		if label != "random" { // Kafka fails a whole request for a negative partition
			show("after " + label)
		}
	}
	s.must(commitOffsets(s.name("classic"), one(a, 0), 1))
	try("unknown group", s.name("unknown"), one(a, 0))
	try("classic group", s.name("classic"), one(a, 0))
	try("empty group id", "", one(a, 0))

	group = s.name("used")
	s.check("new group", alterShareOffsets(group, one(a, 0, 1), 2))
	try("topic without offsets", group, one(b, 0))
	s.check("reset", alterShareOffsets(group, one(a, 0), 2))
	m := s.shareMember(group, "a", a).enter(2)
	try("group with members", group, one(a, 0))
	m.fetch("after a reset")
	m.acknowledge("after a reset", acks(2, 3, accept), acks(6, 7, reject))
	s.check("finished records", describeShareOffsets(group, one(a, 0)))
	m.sessionEpoch = -1
	m.acknowledge("close before a reset")
	m.heartbeat("leaves", leaveGroup)
	s.check("reset", alterShareOffsets(group, one(a, 0), 1))
	m.enter(2).fetch("after a second reset")

	group = s.name("outside")
	s.check("beyond the end", alterShareOffsets(group, one(a, 0), 100))
	s.check("negative offset", alterShareOffsets(group, one(a, 1), -1))
	show("offsets outside the log")
	group = s.name("partial")
	s.must(alterShareOffsets(group, one(a, 1), 1))
	show("offset of one partition")
}
