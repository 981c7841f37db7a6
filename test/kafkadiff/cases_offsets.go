package main

import (
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var offsetScenarios = []scenario{
	{name: "list offsets", keys: keys(kmsg.ListOffsets), play: listOffsetCases},
	{name: "epoch ends", keys: keys(kmsg.OffsetForLeaderEpoch), play: epochEnds},
	{name: "delete records", keys: keys(kmsg.DeleteRecords), play: deleteRecordCases},
	{name: "log directories", keys: keys(kmsg.DescribeLogDirs), play: logDirs},
	{name: "replica directories", keys: keys(kmsg.AlterReplicaLogDirs), play: replicaDirs},
}

// Special timestamps of ListOffsets.
const (
	latest       = -1
	earliest     = -2
	maxTimestamp = -3
)

func listOffsets(sel selection, timestamp int64) *kmsg.ListOffsetsRequest {
	req := &kmsg.ListOffsetsRequest{ReplicaID: -1, TimeoutMillis: timeoutMillis}
	for _, t := range sel {
		entry := kmsg.ListOffsetsRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: timestamp})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func listOffsetCases(s *session) {
	a, b := s.filledTopics()
	for label, sel := range s.selections(a, b) {
		s.check(label, listOffsets(sel, latest))
	}
	timestamps := func(suffix string) {
		for timestamp := int64(-7); timestamp <= 0; timestamp++ {
			s.check(fmt.Sprint("timestamp ", timestamp, suffix), listOffsets(one(b, 0, 1), timestamp))
		}
		s.check("exact timestamp"+suffix, listOffsets(one(b, 0, 1), s.timestamp(110)))
		s.check("timestamp after the last record"+suffix, listOffsets(one(b, 0, 1), math.MaxInt64))
		for range randomCases {
			s.check("random timestamp"+suffix, listOffsets(one(b, 0), s.timestamp(s.rand.Int64N(260)-20)))
		}
	}
	timestamps("")
	s.check("unknown timestamp of an unknown topic", listOffsets(one(s.missing(s.name("unknown")), 0), -9))
	try := func(label string, replica int32, isolation int8, epoch int32) {
		req := listOffsets(one(a, 0), latest)
		req.ReplicaID, req.IsolationLevel, req.Topics[0].Partitions[0].CurrentLeaderEpoch = replica, isolation, epoch
		s.check(label, req)
	}
	try("read committed", -1, 1, -1)
	try("unknown isolation level", -1, 2, -1)
	try("current leader epoch", -1, 0, 0)
	try("future leader epoch", -1, 0, 1)
	try("old leader epoch", -1, 0, -2)
	try("debugging replica id", -2, 0, -1)
	try("follower replica id", 7, 0, -1)
	s.must(deleteRecords(one(b, 0), 4))
	timestamps(" after DeleteRecords")
}

func offsetForLeaderEpoch(sel selection, current, epoch int32) *kmsg.OffsetForLeaderEpochRequest {
	req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1}
	for _, t := range sel {
		entry := kmsg.OffsetForLeaderEpochRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p, CurrentLeaderEpoch: current, LeaderEpoch: epoch})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func epochEnds(s *session) {
	a, b := s.filledTopics()
	for label, sel := range s.selections(a, b) {
		s.check(label, offsetForLeaderEpoch(sel, -1, 0))
	}
	for current := int32(-2); current <= 1; current++ {
		for epoch := int32(-2); epoch <= 1; epoch++ {
			s.check(fmt.Sprintf("epoch %d at current epoch %d", epoch, current), offsetForLeaderEpoch(one(b, 0, 1), current, epoch))
		}
	}
	req := offsetForLeaderEpoch(one(a, 0), 0, 0)
	req.ReplicaID = 7
	s.check("follower replica id", req)
}

func deleteRecords(sel selection, offset int64) *kmsg.DeleteRecordsRequest {
	req := &kmsg.DeleteRecordsRequest{TimeoutMillis: timeoutMillis}
	for _, t := range sel {
		entry := kmsg.DeleteRecordsRequestTopic{Topic: t.name}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: p, Offset: offset})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func deleteRecordCases(s *session) {
	a, b := s.filledTopics()
	for label, sel := range s.selections(a, b) {
		s.check(label, deleteRecords(sel, 0))
	}
	for _, c := range []struct {
		label  string
		offset int64
	}{{"inside a batch", 4}, {"before the log start", 2}, {"after the end", 10}, {"negative offset", -2}, {"high watermark", -1}, {"at the end", 9}} {
		s.check(c.label, deleteRecords(one(b, 0, 1), c.offset))
		s.check("log start after "+c.label, listOffsets(one(b, 0, 1), earliest))
	}
	req := deleteRecords(one(a, 0, 0), 5)
	req.Topics[0].Partitions[1].Offset = 2
	s.check("duplicate partition with 2 offsets", req)
	s.check("log start after a duplicate partition", listOffsets(one(a, 0), earliest))
	req = deleteRecords(one(a, 1), 1)
	req.TimeoutMillis = 0
	s.check("timeout 0", req)
	s.check("compacted topic", deleteRecords(one(s.topic("compacted", 1, "cleanup.policy=compact"), 0), 0))
	s.check("compact,delete topic", deleteRecords(one(s.topic("both", 1, "cleanup.policy=compact,delete"), 0), 0))
	if _, ok := s.served[kmsg.JoinGroup]; ok {
		s.check("offsets topic", deleteRecords(one(s.offsetsTopic(), 0), 0))
	}
}

func logDirs(s *session) {
	for label, sel := range s.selections(s.filledTopics()) {
		req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
		for _, t := range sel {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: t.name, Partitions: t.partitions})
		}
		s.check(label, req)
	}
	// The size of an internal topic depends on the other runs.
	resp := s.check("null topics", &kmsg.DescribeLogDirsRequest{}).(*kmsg.DescribeLogDirsResponse)
	for _, t := range first(resp.Dirs).Topics {
		for i := range t.Partitions {
			if t.Topic == offsetsTopic || t.Topic == transactionTopic {
				t.Partitions[i].Size = 0
			}
		}
	}
}

func replicaDirs(s *session) {
	a, b := s.topic("a", 2), s.topic("b", 2)
	dir := first(s.must(&kmsg.DescribeLogDirsRequest{}).(*kmsg.DescribeLogDirsResponse).Dirs).Dir
	move := func(dir string, sel selection) *kmsg.AlterReplicaLogDirsRequest {
		entry := kmsg.AlterReplicaLogDirsRequestDir{Dir: dir}
		for _, t := range sel {
			entry.Topics = append(entry.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: t.name, Partitions: t.partitions})
		}
		return &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{entry}}
	}
	for label, sel := range s.selections(a, b) {
		s.check(label, move(dir, sel))
	}
	s.check("unknown directory", move(dir+"-other", one(a, 0, 5)))
	s.check("empty directory", move("", one(a, 0)))
	s.check("no directories", &kmsg.AlterReplicaLogDirsRequest{})
}
