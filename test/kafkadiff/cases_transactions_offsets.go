package main

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var transactionalOffsetScenarios = []scenario{
	{name: "transactional commits", keys: keys(kmsg.TxnOffsetCommit), play: eachProtocol(transactionalCommits)},
	{name: "transactional commits of members", keys: keys(kmsg.TxnOffsetCommit), play: eachProtocol(membersCommits)},
	{name: "pending offsets", keys: keys(kmsg.OffsetFetch, kmsg.AddOffsetsToTxn), play: eachProtocol(pendingOffsets)},
}

func transactionalCommits(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	s.settle()
	count := 0
	type request = kmsg.TxnOffsetCommitRequest
	type partition = kmsg.TxnOffsetCommitRequestTopicPartition
	// Each of these commits a transaction in a new group.
	run := func(label string, sel selection, edit func(*request)) {
		count++
		p := s.producer(fmt.Sprint("p", count))
		req := p.commitRequest(s.name(fmt.Sprint("g", count)), sel, 5)
		edit(req)
		p.write(a, 0)
		p.addOffsets(req.Group)
		s.check(label, req)
		p.end(commit)
		s.check("after a transactional commit: "+label, fetchOffsets(req.Group, nil))
	}
	for label, sel := range s.selections(a, b) {
		run(label, sel, func(*request) {})
	}
	try := func(label string, edit func(*request, *partition)) {
		run(label, one(a, 0, 1), func(r *request) { edit(r, &r.Topics[0].Partitions[0]) })
	}
	try("null metadata", func(_ *request, p *partition) { p.Metadata = nil })
	try("longest metadata", func(_ *request, p *partition) { p.Metadata = new(strings.Repeat("x", 4096)) })
	try("metadata too long", func(_ *request, p *partition) { p.Metadata = new(strings.Repeat("x", 4097)) })
	try("negative offset", func(_ *request, p *partition) { p.Offset = -5 })
	try("leader epoch", func(_ *request, p *partition) { p.LeaderEpoch = 7 })
	try("duplicate partition with 2 offsets", func(_ *request, p *partition) { p.Partition, p.Offset = 1, 9 })
	if s.version >= 3 {
		try("generation of an unknown group", func(r *request, _ *partition) { r.Generation = 1 })
		try("member of an unknown group", func(r *request, _ *partition) { r.MemberID = "unknown" })
		try("instance of an unknown group", func(r *request, _ *partition) { r.InstanceID = new("unknown") })
	}

	p, group := s.producer("p"), s.name("g")
	p.writeOffsets(group, one(a, 0), 1)
	s.check("future epoch with pending offsets", p.with(func(p *producer) { p.epoch++ }).commitRequest(group, one(a, 0), 2))
	late := p.commitRequest(group, one(a, 0), 3)
	p.end(abort)
	s.check("offsets after the abort", late)
	s.check("offsets after the abort", requireStable(fetchOffsets(group, one(a, 0))))
}

func membersCommits(s *session) {
	t, p := s.topic("t", 2), s.producer("p")
	try := func(label, group, member string, instance *string, generation int32) {
		req := p.commitRequest(group, one(t, 0), 1)
		if s.version >= 3 {
			req.MemberID, req.InstanceID, req.Generation = member, instance, generation
		}
		p.addOffsets(group)
		s.check(label, req)
	}
	for _, instance := range []*string{nil, new("static")} {
		kind := "dynamic"
		if instance != nil {
			kind = "static"
		}
		classic := s.classicMember(s.name(kind+"-classic"), kind+" member", t.name)
		classic.instance = instance
		probe := func(state string) {
			for _, m := range append(classic.impostors(), classic) {
				try(fmt.Sprintf("%s classic group %s, %s", kind, state, m.name), m.group, m.id, m.instance, m.generation)
			}
			try(fmt.Sprintf("%s classic group %s, no member", kind, state), classic.group, "", nil, -1)
		}
		classic.join("transactional member")
		probe("before the assignment")
		classic.sync("transactional member", classic)
		probe("when stable")
		classic.leave("transactional member")
		probe("when empty")

		member := s.consumer(s.name(kind+"-consumer"), "member", t.name)
		member.instance = instance
		member.learn(s.must(member.joinRequest()))
		member.waitForPartitions(2)
		label := kind + " consumer group, "
		try(label+"member", member.group, member.id, instance, member.epoch)
		try(label+"epoch before the assignment", member.group, member.id, instance, member.epoch-1)
		try(label+"future epoch", member.group, member.id, instance, member.epoch+1)
		try(label+"epoch -1", member.group, member.id, instance, -1)
		try(label+"unknown member", member.group, "unknown", instance, member.epoch)
		try(label+"empty member id", member.group, "", instance, member.epoch)
		try(label+"unknown instance id", member.group, member.id, new("unknown"), member.epoch)
		try(label+"no member", member.group, "", nil, -1)
	}
}

func pendingOffsets(s *session) {
	t, other := s.topic("t", 3), s.topic("other", 1)
	s.settle()
	p, q, group := s.producer("p"), s.producer("q"), s.name("g")
	show := func(label string) {
		s.check(label, fetchOffsets(group, one(t, 0, 1, 2)))
		s.check(label+", stable", requireStable(fetchOffsets(group, one(t, 0, 1, 2))))
		if s.versionOf(kmsg.OffsetFetch) >= 2 {
			s.check(label+", all stable", requireStable(fetchOffsets(group, nil)))
		}
	}
	for _, label := range []string{"new group", "same group"} {
		s.check(label, p.addOffsetsRequest(group))
	}
	p.inspect("new group")
	p.writeOffsets(group, one(t, 0), 1)
	show("only pending offsets")
	s.inspect("only pending offsets", group)
	p.end(commit)
	show("committed offsets")
	p.writeOffsets(group, one(t, 0, 1), 2)
	show("pending and committed offsets")
	p.end(abort)
	show("aborted offsets")

	p.writeOffsets(group, one(t, 0, 1), 3)
	s.must(commitOffsets(group, one(t, 0), 4))
	show("plain commit after a pending one")
	p.end(commit)
	show("the later plain commit wins")

	p.writeOffsets(group, one(t, 0, 1), 5)
	q.writeOffsets(group, one(t, 1, 2), 6)
	q.end(commit)
	show("1 of 2 transactions committed")
	p.end(commit)
	show("the later transactional commit wins")

	p.writeOffsets(group, one(t, 0, 1), 7)
	s.check("pending offset deleted", deleteOffsets(group, one(t, 0)))
	show("pending offset deleted")
	p.end(commit)
	show("commit of a deleted offset")

	p.writeOffsets(group, selection{{t, []int32{0}}, {other, []int32{0}}}, 8)
	s.must(deleteTopics(other.name))
	s.settle()
	p.end(commit)
	show("commit for a deleted topic")

	p.writeOffsets(group, one(t, 0), 9)
	s.check("group with pending offsets deleted", deleteGroups(group))
	show("group with pending offsets deleted")
	p.end(commit)
	show("commit in a deleted group")
	s.inspect("commit in a deleted group", group)
	s.check("empty group id", q.addOffsetsRequest(""))
}
