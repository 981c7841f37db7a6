package main

import (
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var metadataScenarios = []scenario{
	{name: "metadata", keys: keys(kmsg.Metadata), play: metadataCases},
	{name: "topic pages", keys: keys(kmsg.DescribeTopicPartitions), play: topicPages},
	{name: "coordinators", keys: keys(kmsg.FindCoordinator), play: coordinators},
}

func metadata(names ...string) *kmsg.MetadataRequest {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return req
}

func metadataCases(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 1)
	s.check("null topics", &kmsg.MetadataRequest{})
	s.check("no topics", metadata())
	s.check("several topics", metadata(b.name, a.name))
	s.check("duplicate topic", metadata(a.name, a.name))
	s.check("unknown topic", metadata(s.name("unknown"), a.name)) // versions below 4 always create it
	s.check("empty topic name", metadata(""))
	s.check("invalid topic name", metadata("no spaces!", ".", "..", strings.Repeat("x", 250)))
	s.check("metadata topic", metadata(metadataLog.name))
	req := metadata(a.name, s.name("unknown-operations"))
	req.IncludeClusterAuthorizedOperations, req.IncludeTopicAuthorizedOperations = true, true
	s.check("authorized operations", req)
	req = metadata(s.name("created"), "no spaces!", a.name)
	req.AllowAutoTopicCreation = true
	s.check("automatic creation", req)
	s.waitForPartitions(topic{name: s.name("created")}, 1)
	s.check("created topic", metadata(s.name("created")))
	if s.version < 10 {
		return
	}
	unknown := s.missing(s.name("unknown-id"))
	byID := func(label string, topics ...kmsg.MetadataRequestTopic) {
		s.check(label, &kmsg.MetadataRequest{Topics: topics})
	}
	type entry = kmsg.MetadataRequestTopic
	byID("id", entry{TopicID: a.id})
	byID("id with an empty name", entry{TopicID: a.id, Topic: new("")})
	byID("id with another name", entry{TopicID: a.id, Topic: &b.name})
	byID("unknown id", entry{TopicID: unknown.id})
	byID("unknown id with a name", entry{TopicID: unknown.id, Topic: &a.name})
	byID("duplicate id", entry{TopicID: a.id}, entry{TopicID: a.id})
	byID("ids and names", entry{TopicID: a.id}, entry{Topic: &b.name})
	byID("null name without an id", entry{})
}

func topicPages(s *session) {
	a, b, c := s.topic("a", 3), s.topic("b", 2), s.topic("c", 1)
	type cursor = kmsg.DescribeTopicPartitionsRequestCursor
	try := func(label string, limit int32, from *cursor, names ...string) {
		req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: limit, Cursor: from}
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
		}
		s.check(label, req)
	}
	unknown := s.name("ab")
	try("several topics", 100, nil, c.name, a.name)
	try("duplicate topic", 100, nil, a.name, a.name)
	try("unknown topic", 100, nil, unknown, b.name)
	try("unknown topic after the limit", 2, nil, a.name, unknown)
	try("empty topic name", 100, nil, "")
	try("invalid topic name", 100, nil, "no spaces!")
	try("limit inside a topic", 2, nil, a.name, b.name)
	try("limit at the end of a topic", 3, nil, a.name, b.name)
	try("limit at the end of the last topic", 5, nil, a.name, b.name)
	try("limit 0", 0, nil, a.name)
	try("negative limit", -1, nil, a.name)
	try("highest limit", math.MaxInt32, nil, a.name)
	try("cursor", 100, &cursor{Topic: b.name, Partition: 1}, a.name, b.name, c.name)
	try("cursor after the last partition", 100, &cursor{Topic: a.name, Partition: 7}, a.name, b.name)
	try("cursor of another topic", 100, &cursor{Topic: a.name}, b.name)
	try("negative cursor", 100, &cursor{Topic: a.name, Partition: -1}, a.name)
	try("all topics from a cursor", 3, &cursor{Topic: a.name, Partition: 1})
	try("all topics from an unknown topic", 1, &cursor{Topic: unknown, Partition: 1})
	try("all topics from a negative cursor", 1, &cursor{Topic: a.name, Partition: -1})
	try("all topics with limit 0", 0, &cursor{Topic: a.name})
	if _, ok := s.served[kmsg.JoinGroup]; ok {
		try("offsets topic", 2, nil, offsetsTopic)
	}
	for range randomCases {
		names := subset(s, a.name, b.name, c.name)
		try("random", 1+s.rand.Int32N(6), pick(s, nil, &cursor{Topic: names[0], Partition: s.rand.Int32N(3)}), names...)
	}
}

func coordinators(s *session) {
	try := func(label string, kind int8, keys ...string) {
		s.check(label, &kmsg.FindCoordinatorRequest{CoordinatorType: kind, CoordinatorKey: first(keys), CoordinatorKeys: keys})
	}
	try("group", 0, s.name("g"))
	try("several groups", 0, s.name("g"), s.name("h"))
	try("duplicate group", 0, s.name("g"), s.name("g"))
	try("empty group id", 0, "")
	try("no keys", 0)
	if s.version >= 1 {
		try("unknown key type", 9, s.name("g"))
		try("negative key type", -1, s.name("g"))
		try("share group", 2, s.name("g"))
		try("transactional id", transactionKey, s.name("transaction"))
		try("several transactional ids", transactionKey, s.name("a"), s.name("b"), s.name("a"))
		try("empty transactional id", transactionKey, "")
	}
}
