package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/pkg/batch"
	"github.com/highwater-io/highwater/pkg/share"
	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	shareSessionsRow   = "[3,000] share sessions on 30 connections"
	growingSharesRow   = "[13] share sessions that grow to 50,000 partitions"
	delayedSharesRow   = "[20] hour-long ShareFetches of 500 partitions"
	fragmentedRow      = "[100] share groups that fragment 20 full windows"
	largeAcksRow       = "[16] ShareAcknowledges of 20,000 ranges"
	oversizedAcksRow   = "[4] ShareAcknowledges of 1,000,000 ranges"
	shareMembersRow    = "[6,000] share members in groups of 300"
	manyShareGroupsRow = "[2,500] share groups of 500 partitions"

	// tenantQueue is the topic and the share group of the second tenant's queue.
	tenantQueue = "tenant-queue"
	// window is the default of share.partition.max.record.locks.
	window = 2000
)

// prepareQueues enables share groups, and creates the second tenant's queue.
func prepareQueues(ctx context.Context, address string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return err
	}
	defer client.Close()
	acls := kadm.NewACLs().Topics(tenantQueue).Groups(tenantQueue).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead, kadm.OpWrite)
	return errors.Join(
		nodes.WaitFor(ctx, time.Minute, func(ctx context.Context) error { return workload.EnableQueues(ctx, client) }),
		workload.ConfigureGroup(ctx, client, tenantQueue, "share.auto.offset.reset=earliest"),
		allowTenant(ctx, kadm.NewClient(client), acls),
		createTopic(ctx, address, tenantQueue, 1))
}

// consumeAsNewMember passes a record through the second tenant's queue, with a new member and session.
func consumeAsNewMember(ctx context.Context, address string) error {
	outcome := make(chan error, 1)
	client, err := connectTenant(address, kgo.DefaultProduceTopic(tenantQueue), kgo.ProducerLinger(0),
		kgo.ShareGroup(tenantQueue), kgo.ConsumeTopics(tenantQueue), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) { outcome <- results.Error() }))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := roundTrip(ctx, client, []byte("job")); err != nil {
		return err
	}
	client.MarkAcks(kgo.AckAccept)
	if err := client.FlushAcks(ctx); err != nil {
		return err
	}
	return <-outcome
}

func (l *load) topicID(ctx context.Context, topic string) ([16]byte, error) {
	response, err := l.callUntilServed(ctx,
		&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}})
	if err != nil {
		return [16]byte{}, err
	}
	return response.(*kmsg.MetadataResponse).Topics[0].TopicID, nil
}

// shareFetch adds count partitions from first on to a session.
func shareFetch(group string, member, epoch int, topic [16]byte, first, count int) *kmsg.ShareFetchRequest {
	partitions := make([]kmsg.ShareFetchRequestTopicPartition, count)
	for i := range partitions {
		partitions[i].Partition = int32(first + i)
	}
	return &kmsg.ShareFetchRequest{
		Version: 2, GroupID: &group, MemberID: new(fmt.Sprint(member)), ShareSessionEpoch: int32(epoch),
		MinBytes: 1, MaxBytes: 50 << 20, MaxRecords: 1 << 30,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: topic, Partitions: partitions}},
	}
}

// acknowledgeEvenOffsets follows a fetch, and accepts the first even offsets of its partitions in separate ranges.
func acknowledgeEvenOffsets(after *kmsg.ShareFetchRequest, count int) *kmsg.ShareAcknowledgeRequest {
	ranges, accept := make([]kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch, count), []int8{share.Accept}
	for i := range ranges {
		ranges[i].FirstOffset, ranges[i].LastOffset, ranges[i].AcknowledgeTypes = int64(2*i), int64(2*i), accept
	}
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: after.Topics[0].TopicID}
	for _, p := range after.Topics[0].Partitions {
		topic.Partitions = append(topic.Partitions,
			kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.Partition, AcknowledgementBatches: ranges})
	}
	return &kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: after.GroupID, MemberID: after.MemberID, ShareSessionEpoch: after.ShareSessionEpoch + 1,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{topic},
	}
}

func shareJoin(group string, member int) *kmsg.ShareGroupHeartbeatRequest {
	return &kmsg.ShareGroupHeartbeatRequest{
		Version: 1, GroupID: group, MemberID: fmt.Sprint(member), SubscribedTopicNames: []string{groupsTopic},
	}
}

// sessions sends the requests of the members 0 to count-1. Each connection then stays open to keep its sessions.
func (l *load) sessions(ctx context.Context, connections, count int, build func(member int) []kmsg.Request) error {
	var next atomic.Int64
	return l.connect(ctx, connections, func(conn net.Conn) error {
		for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
			for _, request := range build(i) {
				if response, err := l.call(conn, request, frame(request)); response == nil {
					return err
				}
			}
		}
		<-time.After(stallFor)
		return nil
	})
}

func manyShareSessions(ctx context.Context, l *load, scale int) error {
	return l.sessions(ctx, 30, 3000*scale, func(i int) []kmsg.Request {
		return []kmsg.Request{shareFetch(fmt.Sprint("group-", i), i, 0, [16]byte{1}, 0, 1)}
	})
}

func growingShareSessions(ctx context.Context, l *load, scale int) error {
	const step = 1000
	return l.sessions(ctx, 13*scale, 13*scale, func(i int) (requests []kmsg.Request) {
		for epoch := range 50_000 / step {
			requests = append(requests, shareFetch("group", i, epoch, [16]byte{1}, epoch*step, step))
		}
		return requests
	})
}

func delayedShareFetches(ctx context.Context, l *load, scale int) error {
	topic, err := l.topicID(ctx, groupsTopic)
	if err != nil {
		return err
	}
	var members atomic.Int64
	return together(slices.Repeat([]input{func(ctx context.Context, l *load, _ int) error {
		i := int(members.Add(1))
		request := shareFetch(fmt.Sprint("group-", i%20), i, 0, topic, 0, groupsPartitions)
		request.MaxWaitMillis = 3_600_000
		return errors.Join(l.mustServe(ctx, shareJoin(*request.GroupID, i)), l.stall(ctx, 1, frame(request)))
	}}, 20*scale)...)(ctx, l, scale)
}

// fragmentedWindows has each group lock as many records as it can and accept every second one, which gives the largest
// windows on the leader and the largest states on the coordinator.
func fragmentedWindows(ctx context.Context, l *load, scale int) error {
	const partitions = 20
	builder := batch.NewBuilder(0, -1, time.Now().UnixMilli())
	for range window {
		builder.Append(nil, nil)
	}
	records := produce(slices.Repeat([][]byte{builder.Build()}, partitions)...)
	records.Topics[0].Topic = groupsTopic
	starts := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: groupsTopic}
	for i := range int32(partitions) {
		records.Topics[0].Partitions[i].Partition = i
		starts.Partitions = append(starts.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: i})
	}
	topic, err := l.topicID(ctx, groupsTopic)
	if err := errors.Join(err, l.mustServe(ctx, records)); err != nil {
		return err
	}
	return l.sessions(ctx, 20, 100*scale, func(i int) []kmsg.Request {
		group := fmt.Sprint("group-", i)
		requests := []kmsg.Request{
			&kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{starts}},
		}
		for index := range partitions {
			fetch := shareFetch(group, i, 2*index, topic, index, 1)
			fetch.MaxWaitMillis = 200
			requests = append(requests, fetch, acknowledgeEvenOffsets(fetch, window/2))
		}
		return requests
	})
}

func largeAcknowledgements(connections, ranges int) input {
	return func(ctx context.Context, l *load, scale int) error {
		topic, err := l.topicID(ctx, loadTopic)
		if err != nil {
			return err
		}
		shared := acknowledgeEvenOffsets(shareFetch("", 0, 0, topic, 0, 1), ranges)
		return l.sessions(ctx, connections*scale, connections*scale, func(i int) []kmsg.Request {
			open, request := shareFetch("group", i, 0, topic, 0, 1), *shared
			request.GroupID, request.MemberID = open.GroupID, open.MemberID
			return []kmsg.Request{open, &request}
		})
	}
}

func shareMembers(members, perGroup int) input {
	return func(ctx context.Context, l *load, scale int) error {
		return l.sendEach(ctx, 8, members*scale, func(i int) kmsg.Request {
			return shareJoin(fmt.Sprint("group-", i/perGroup), i)
		})
	}
}
