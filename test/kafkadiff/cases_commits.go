package main

import (
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var commitScenarios = []scenario{
	{name: "commit offsets", keys: keys(kmsg.OffsetCommit), play: commitCases},
	{name: "fetch offsets", keys: keys(kmsg.OffsetFetch), play: fetchOffsetCases},
	{name: "delete offsets", keys: keys(kmsg.OffsetDelete), play: deleteOffsetCases},
	{name: "empty group id", keys: keys(kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.DescribeGroups, kmsg.DeleteGroups), exclusive: true, play: emptyGroupID},
}

// commitOffsets returns the request of a client that is not a member.
func commitOffsets(group string, sel selection, offset int64) *kmsg.OffsetCommitRequest {
	req := &kmsg.OffsetCommitRequest{Group: group, Generation: -1, RetentionTimeMillis: -1}
	for _, t := range sel {
		entry := kmsg.OffsetCommitRequestTopic{Topic: t.name, TopicID: t.id}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: offset, Timestamp: -1, LeaderEpoch: -1, Metadata: new("m")})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

// fetchOffsets returns a request in both the single-group and the batched form. A nil selection means all partitions.
func fetchOffsets(group string, sel selection) *kmsg.OffsetFetchRequest {
	req := &kmsg.OffsetFetchRequest{Group: group}
	batched := kmsg.OffsetFetchRequestGroup{Group: group, MemberEpoch: -1}
	if sel != nil {
		req.Topics, batched.Topics = []kmsg.OffsetFetchRequestTopic{}, []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range sel {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: t.name, Partitions: t.partitions})
		batched.Topics = append(batched.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.name, TopicID: t.id, Partitions: t.partitions})
	}
	req.Groups = append(req.Groups, batched)
	return req
}

func fetchOffsetsOfGroups(groups ...string) *kmsg.OffsetFetchRequest {
	req := &kmsg.OffsetFetchRequest{}
	for _, group := range groups {
		req.Groups = append(req.Groups, kmsg.OffsetFetchRequestGroup{Group: group, MemberEpoch: -1})
	}
	return req
}

func deleteOffsets(group string, sel selection) *kmsg.OffsetDeleteRequest {
	req := &kmsg.OffsetDeleteRequest{Group: group}
	for _, t := range sel {
		entry := kmsg.OffsetDeleteRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: p})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func commitCases(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	group := s.name("g")
	for label, sel := range s.selections(a, b) {
		s.check(label, commitOffsets(group, sel, s.rand.Int64N(1000)))
		s.check("after a commit: "+label, fetchOffsets(group, nil))
	}
	type request = kmsg.OffsetCommitRequest
	type partition = kmsg.OffsetCommitRequestTopicPartition
	// Each of these starts with an unknown group, and edits the first of 2 partitions.
	try := func(label string, edit func(*request, *partition)) {
		req := commitOffsets(s.name(label), one(a, 0, 1), 5)
		edit(req, &req.Topics[0].Partitions[0])
		s.check(label, req)
		s.check("after "+label, fetchOffsets(req.Group, nil))
		s.check("after "+label, &kmsg.DescribeGroupsRequest{Groups: []string{req.Group}})
	}
	try("null metadata", func(_ *request, p *partition) { p.Metadata = nil })
	try("longest metadata", func(_ *request, p *partition) { p.Metadata = new(strings.Repeat("x", 4096)) })
	try("metadata too long", func(_ *request, p *partition) { p.Metadata = new(strings.Repeat("x", 4097)) })
	try("multi-byte metadata", func(_ *request, p *partition) { p.Metadata = new(strings.Repeat("é", 4096)) })
	try("negative offset", func(_ *request, p *partition) { p.Offset = -5 })
	try("highest offset", func(_ *request, p *partition) { p.Offset = math.MaxInt64 })
	try("leader epoch", func(_ *request, p *partition) { p.LeaderEpoch = 7 })
	try("negative leader epoch", func(_ *request, p *partition) { p.LeaderEpoch = -7 })
	try("duplicate partition with 2 offsets", func(_ *request, p *partition) { p.Partition, p.Offset = 1, 9 })
	try("retention time", func(r *request, _ *partition) { r.RetentionTimeMillis = 3_600_000 })
	try("generation of an unknown group", func(r *request, _ *partition) { r.Generation = 1 })
	try("member of an unknown group", func(r *request, _ *partition) { r.MemberID = "unknown" })
	try("instance of an unknown group", func(r *request, _ *partition) { r.InstanceID = new("unknown") })
	try("only unknown partitions", func(r *request, p *partition) { p.Partition, r.Topics[0].Partitions[1].Partition = 8, 9 })
	try("long group id", func(r *request, _ *partition) { r.Group += strings.Repeat("x", 300) })

	s.must(commitOffsets(group, selection{{a, []int32{0}}, {b, []int32{0}}}, 3))
	s.must(deleteTopics(a.name))
	s.settle()
	s.until("the offsets of a deleted topic to go", func() bool {
		return len(first(s.send(fetchOffsets(group, nil)).(*kmsg.OffsetFetchResponse).Groups).Topics) == 1
	})
	s.check("deleted topic", fetchOffsets(group, one(a, 0)))
	s.check("deleted topic", commitOffsets(group, one(a, 0), 4))

	recreated := s.topic("a", 2)
	s.settle()
	s.check("recreated topic", commitOffsets(group, one(recreated, 0), 5))
	s.check("predecessor of a recreated topic", commitOffsets(group, one(a, 0), 6))
	s.check("predecessor of a recreated topic", fetchOffsets(group, one(a, 0)))
	s.check("recreated topic", fetchOffsets(group, one(recreated, 0)))
}

func fetchOffsetCases(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	group, other, unknown := s.name("g"), s.name("other"), s.name("unknown")
	commit := commitOffsets(group, selection{{a, []int32{0, 1}}, {b, []int32{0}}}, s.rand.Int64N(1000))
	commit.Topics[0].Partitions[0].LeaderEpoch = 3
	s.must(commit)
	s.must(commitOffsets(other, one(b, 1), 7))
	for label, sel := range s.selections(a, b) {
		s.check(label, fetchOffsets(group, sel))
	}
	s.check("unknown group", fetchOffsets(unknown, one(a, 0)))
	if s.version >= 2 {
		s.check("null topics", fetchOffsets(group, nil))
		s.check("null topics of an unknown group", fetchOffsets(unknown, nil))
	}
	req := fetchOffsets(group, one(a, 0))
	req.RequireStable = true
	s.check("require stable", req)
	if s.version < 8 {
		return
	}
	s.check("no groups", fetchOffsetsOfGroups())
	s.check("several groups", fetchOffsetsOfGroups(other, unknown, group))
	s.check("duplicate group", fetchOffsetsOfGroups(other, other))
	req = fetchOffsetsOfGroups(other, unknown)
	for i := range req.Groups {
		req.Groups[i].MemberID, req.Groups[i].MemberEpoch = new("unknown"), 3
	}
	s.check("member of a group without members", req)
}

func deleteOffsetCases(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	group := s.name("g")
	for label, sel := range s.selections(a, b) {
		s.must(commitOffsets(group, selection{{a, []int32{0, 1}}, {b, []int32{0}}}, 5))
		s.check(label, deleteOffsets(group, sel))
		s.check("after a deletion: "+label, fetchOffsets(group, nil))
	}
	s.check("all offsets", deleteOffsets(group, selection{{a, []int32{0, 1}}, {b, []int32{0}}}))
	s.inspect("without offsets", group)
	s.check("unknown group", deleteOffsets(s.name("unknown"), one(a, 0)))
	s.check("unknown group and topic", deleteOffsets(s.name("unknown"), one(s.missing(s.name("unknown")), 0)))
	s.check("empty group id", deleteOffsets("", one(a, 0)))
	worker := s.classicMember(s.name("connect"), "worker", a.name)
	worker.join("another protocol type", func(r *kmsg.JoinGroupRequest) { r.ProtocolType = "connect" })
	s.check("group of another protocol type", deleteOffsets(worker.group, one(b, 0)))
}

// emptyGroupID covers the group "", which old clients commit to. It deletes the group, which no prefix hides from other runs.
func emptyGroupID(s *session) {
	t := s.topic("t", 1)
	s.check("empty group id", commitOffsets("", one(t, 0), 5))
	s.check("empty group id", fetchOffsets("", one(t, 0)))
	s.check("empty group id", &kmsg.DescribeGroupsRequest{Groups: []string{""}})
	s.check("empty group id", deleteGroups(""))
}
