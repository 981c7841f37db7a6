package security

import (
	"context"
	"fmt"
	"hash/crc32"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/workload"
)

func resetQueue(group string, offset int64) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
		Topic: topicRead, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}},
	}}}
}

// queueProbes covers share groups. Concurrent callers would compete for records, so the sessions belong to a group
// that has no state, which the broker finds only after the authorization.
func (s scene) queueProbes(caller string) map[string]probe {
	stateless, topic, member := s.groups.read, s.topicIDs[topicRead], fmt.Sprint(crc32.ChecksumIEEE([]byte(caller)))
	open := &kmsg.ShareFetchRequest{
		Version: 1, GroupID: &stateless, MemberID: &member, MaxRecords: 1,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}},
	}
	accept := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{1}}}
	describeOffsets := func(topics ...kmsg.DescribeShareGroupOffsetsRequestGroupTopic) kmsg.Request {
		return &kmsg.DescribeShareGroupOffsetsRequest{
			Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.queues.reset, Topics: topics}},
		}
	}
	return map[string]probe{
		"ShareGroupHeartbeat": send(&kmsg.ShareGroupHeartbeatRequest{
			GroupID: s.queues.joined, MemberID: "stranger", SubscribedTopicNames: []string{topicRead},
		}),
		"ShareGroupDescribe": send(&kmsg.ShareGroupDescribeRequest{GroupIDs: []string{s.queues.reset}}).revealing("Empty"),
		"ShareFetch":         send(open, kerr.UnknownTopicOrPartition),
		"ShareAcknowledge": send(&kmsg.ShareAcknowledgeRequest{
			GroupID: &stateless, MemberID: &member, ShareSessionEpoch: 1, Topics: []kmsg.ShareAcknowledgeRequestTopic{{
				TopicID: topic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: accept}},
			}},
		}, kerr.InvalidRecordState).after(open),
		"DescribeShareGroupOffsets": send(describeOffsets(
			kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topicRead, Partitions: []int32{0}})),
		"DescribeShareGroupOffsets all topics": send(describeOffsets()).revealing(topicRead),
		"AlterShareGroupOffsets":               send(resetQueue(s.queues.reset, 1)),
		"DeleteShareGroupOffsets": send(&kmsg.DeleteShareGroupOffsetsRequest{
			GroupID: s.queues.cleared, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topicRead}},
		}, kerr.UnknownTopicOrPartition, kerr.GroupIDNotFound),
		"InitializeShareGroupState": send(&kmsg.InitializeShareGroupStateRequest{GroupID: stateless}),
		"ReadShareGroupState": send(&kmsg.ReadShareGroupStateRequest{
			GroupID: s.queues.reset, Topics: []kmsg.ReadShareGroupStateRequestTopic{{
				TopicID: topic, Partitions: []kmsg.ReadShareGroupStateRequestTopicPartition{{}},
			}},
		}),
		"WriteShareGroupState": send(&kmsg.WriteShareGroupStateRequest{
			GroupID: stateless, Topics: []kmsg.WriteShareGroupStateRequestTopic{{
				TopicID: topic, Partitions: []kmsg.WriteShareGroupStateRequestTopicPartition{{}},
			}},
		}, kerr.FencedStateEpoch),
	}
}

// createQueues enables share groups, and gives those whose offsets the requests change the offset 0.
func (m *matrix) createQueues(ctx context.Context, cl *kgo.Client) {
	Eventually(ctx, func() error { return workload.EnableQueues(ctx, cl) }).Should(Succeed())
	for _, group := range []string{m.queues.reset, m.queues.cleared} {
		Eventually(ctx, func() (*kmsg.AlterShareGroupOffsetsResponse, error) {
			return resetQueue(group, 0).RequestWith(ctx, cl)
		}).Should(HaveField("ErrorCode", BeZero()))
	}
}
