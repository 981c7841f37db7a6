package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type (
	shareHeartbeat = kmsg.ShareGroupHeartbeatRequest
	shareFetch     = kmsg.ShareFetchRequest
	ackRange       = kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	acquiredRange  = kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
)

// The types of acknowledgements.
const (
	gap int8 = iota
	accept
	release
	reject
	renew
)

// A fetch that expects records has fullWait, which outlasts the shortest lock. One that expects none has briefWait.
const fullWait, briefWait = 25_000, 500

func acks(first, last int64, types ...int8) ackRange {
	return ackRange{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// shareMember is a client of a share group (KIP-932). It consumes partition 0 of its topics.
type shareMember struct {
	s         *session
	group, id string
	topics    []topic
	// epoch is the member's, and sessionEpoch that of its next request to the leader.
	epoch, sessionEpoch int32
}

func (s *session) shareMember(group, id string, topics ...topic) *shareMember {
	if s.unsettled {
		s.settle()
	}
	return &shareMember{s: s, group: group, id: id, topics: topics}
}

// queue returns the member of a new group with the given configs, which starts at the beginning of a new topic.
// The topic has a batch of each size.
func (s *session) queue(suffix string, sizes []int, configs ...string) *shareMember {
	t := s.topic(suffix, 1)
	for _, n := range sizes {
		s.must(produce(one(t, 0), s.batch(n, s.timestamp(0)).encode()))
	}
	all := changes(strings.Join(configs, " "))
	if !slices.ContainsFunc(all, func(c configChange) bool { return c.Name == shareReset }) {
		all = append(all, set(shareReset, "earliest"))
	}
	s.must(incrementalAlter(groupResource, t.name, all...))
	return s.shareMember(t.name, "a", t).enter(1)
}

// peer returns another member of the same group. Leaders do not check that it has joined.
func (m *shareMember) peer(id string) *shareMember { return m.s.shareMember(m.group, id, m.topics...) }

// heartbeatRequest joins if the epoch is 0, and otherwise reports no change.
func (m *shareMember) heartbeatRequest() *shareHeartbeat {
	req := &shareHeartbeat{GroupID: m.group, MemberID: m.id, MemberEpoch: m.epoch}
	for _, t := range m.topics {
		if m.epoch == 0 {
			req.SubscribedTopicNames = append(req.SubscribedTopicNames, t.name)
		}
	}
	return req
}

// enter sends unrecorded heartbeats until the member is assigned a number of partitions.
func (m *shareMember) enter(partitions int) *shareMember {
	m.s.until("the assignment of "+m.id, func() bool {
		resp := m.s.must(m.heartbeatRequest()).(*kmsg.ShareGroupHeartbeatResponse)
		if m.epoch = resp.MemberEpoch; resp.Assignment == nil {
			return false
		}
		assigned := 0
		for _, t := range resp.Assignment.TopicPartitions {
			assigned += len(t.Partitions)
		}
		return assigned == partitions
	})
	return m
}

func (m *shareMember) heartbeat(label string, edit func(*shareHeartbeat)) {
	req := m.heartbeatRequest()
	edit(req)
	if resp := m.s.check(label, req).(*kmsg.ShareGroupHeartbeatResponse); resp.ErrorCode == 0 {
		m.epoch = max(resp.MemberEpoch, 0)
	}
}

func leaveGroup(r *shareHeartbeat) { r.MemberEpoch = leaveEpoch }

func (m *shareMember) nextEpoch() int32 {
	m.sessionEpoch++
	return m.sessionEpoch - 1
}

func (m *shareMember) fetchRequest(waitMillis int32, ranges ...ackRange) *shareFetch {
	var sel selection
	for _, t := range m.topics {
		sel = append(sel, one(t, 0)...)
	}
	return m.fetchFrom(sel, waitMillis, ranges...)
}

func (m *shareMember) fetchFrom(sel selection, waitMillis int32, ranges ...ackRange) *shareFetch {
	req := &shareFetch{
		GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: m.nextEpoch(),
		MaxWaitMillis: waitMillis, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500, BatchSize: 500,
	}
	for _, t := range sel {
		entry := kmsg.ShareFetchRequestTopic{TopicID: t.id}
		for _, p := range t.partitions {
			entry.Partitions = append(entry.Partitions,
				kmsg.ShareFetchRequestTopicPartition{Partition: p, AcknowledgementBatches: ranges})
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

// fetch expects records, and returns the acquired ranges.
func (m *shareMember) fetch(label string, edits ...func(*shareFetch)) []acquiredRange {
	req := m.fetchRequest(fullWait)
	for _, edit := range edits {
		edit(req)
	}
	return first(first(m.s.check(label, req).(*kmsg.ShareFetchResponse).Topics).Partitions).AcquiredRecords
}

func briefly(r *shareFetch) { r.MaxWaitMillis = briefWait }

func atMost(records int32) func(*shareFetch) {
	return func(r *shareFetch) { r.MaxRecords, r.BatchSize = records, records }
}

// acknowledgeRequest returns a ShareAcknowledge, or a ShareFetch for no records if that API is under test.
func (m *shareMember) acknowledgeRequest(sel selection, ranges ...ackRange) kmsg.Request {
	fetch := m.fetchFrom(sel, 0, ranges...)
	fetch.MinBytes, fetch.MaxBytes, fetch.MaxRecords, fetch.BatchSize = 0, 0, 0, 0
	fetch.IsRenewAck = slices.ContainsFunc(ranges, func(r ackRange) bool {
		return slices.Contains(r.AcknowledgeTypes, renew)
	})
	if m.s.key == kmsg.ShareFetch {
		return fetch
	}
	req := &kmsg.ShareAcknowledgeRequest{
		GroupID: &m.group, MemberID: &m.id, ShareSessionEpoch: fetch.ShareSessionEpoch, IsRenewAck: fetch.IsRenewAck,
	}
	for _, t := range fetch.Topics {
		entry := kmsg.ShareAcknowledgeRequestTopic{TopicID: t.TopicID}
		for _, p := range t.Partitions {
			partition := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Partition}
			for _, r := range ranges {
				partition.AcknowledgementBatches = append(partition.AcknowledgementBatches,
					kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(r))
			}
			entry.Partitions = append(entry.Partitions, partition)
		}
		req.Topics = append(req.Topics, entry)
	}
	return req
}

func (m *shareMember) acknowledge(label string, ranges ...ackRange) {
	m.s.check(label, m.acknowledgeRequest(one(m.topics[0], 0), ranges...))
}

// formatAcquired joins adjacent ranges with the same delivery count. Clients do not depend on how those are split.
func formatAcquired(ranges []acquiredRange) string {
	var parts []string
	for i := 0; i < len(ranges); i++ {
		r := ranges[i]
		for i+1 < len(ranges) && ranges[i+1].FirstOffset == ranges[i].LastOffset+1 &&
			ranges[i+1].DeliveryCount == r.DeliveryCount {
			i++
		}
		parts = append(parts, fmt.Sprintf("%d-%d#%d", r.FirstOffset, ranges[i].LastOffset, r.DeliveryCount))
	}
	return fmt.Sprint(parts)
}
