package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/test/nodes"
)

const (
	groupsTopic      = "consumed"
	groupsPartitions = 500
	// lagInterval is the time between the node's measurements of lag, which copy all committed offsets.
	lagInterval = 10 * time.Second
)

// withCoordinator runs an input once the coordinator is loaded, while an ordinary group commits. It lasts until the node
// has measured the lag of whatever the input stored.
func withCoordinator(run input) input {
	return func(ctx context.Context, l *load, scale int) error {
		if err := createTopic(ctx, l.address, groupsTopic, groupsPartitions); err != nil {
			return err
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(l.address))
		if err != nil {
			return err
		}
		defer client.Close()
		err = nodes.Eventually(ctx, "load the coordinator", 2*time.Minute, func(ctx context.Context) error {
			if err := commitOrdinarily(ctx, client, 0); err != nil {
				return err
			}
			listed, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, client)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(listed.ErrorCode)
		})
		if err != nil {
			return err
		}
		done := make(chan error, 1)
		go func() {
			err := run(ctx, l, scale)
			<-time.After(lagInterval)
			done <- err
		}()
		for offset := int64(1); ; offset++ {
			if err := commitOrdinarily(ctx, client, offset); err != nil {
				return errors.Join(fmt.Errorf("ordinary group: %w", err), <-done)
			}
			select {
			case err := <-done:
				return err
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
}

func commitOrdinarily(ctx context.Context, client *kgo.Client, offset int64) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(outageAfter))
	defer cancel()
	offsets := kadm.Offsets{}
	offsets.AddOffset(groupsTopic, 0, offset, -1)
	return kadm.NewClient(client).CommitAllOffsets(ctx, "ordinary", offsets)
}

// offsetCommit commits the given number of offsets, repeating partitions if the topic has too few.
func offsetCommit(id string, offsets, metadataBytes int) *kmsg.OffsetCommitRequest {
	metadata := strings.Repeat("m", metadataBytes)
	partitions := make([]kmsg.OffsetCommitRequestTopicPartition, offsets)
	for i := range partitions {
		partitions[i] = kmsg.OffsetCommitRequestTopicPartition{Partition: int32(i % groupsPartitions), LeaderEpoch: -1, Metadata: &metadata}
	}
	return &kmsg.OffsetCommitRequest{Version: 8, Group: id, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: groupsTopic, Partitions: partitions}}}
}

// sendEach sends the requests 0 to count-1 over the given number of connections.
func (l *load) sendEach(ctx context.Context, connections, count int, build func(i int) kmsg.Request) error {
	var next atomic.Int64
	return l.connect(ctx, connections, func(conn net.Conn) error {
		for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
			request := build(i)
			if response, err := l.call(conn, request, frame(request)); response == nil {
				return err
			}
		}
		return nil
	})
}

func manyGroups(ctx context.Context, l *load, scale int) error {
	return l.sendEach(ctx, 32, 20_000*scale, func(i int) kmsg.Request { return offsetCommit(fmt.Sprintf("%0*d", group.MaxIDBytes, i), 1, 0) })
}

func manyOffsets(ctx context.Context, l *load, scale int) error {
	return l.sendEach(ctx, 8, 1000*scale, func(i int) kmsg.Request { return offsetCommit(fmt.Sprint("group-", i), groupsPartitions, 0) })
}

// largeCommits rewrites one group's offsets, so the commits fill the queue of writes rather than the stored state.
func largeCommits(offsets int) input {
	return func(ctx context.Context, l *load, scale int) error {
		return l.send(ctx, 8*scale, offsetCommit("large", offsets, group.MaxOffsetMetadataBytes))
	}
}

// waitingJoins adds members with 1 MiB of metadata, 4 to a group. They wait for the initial rebalance, and then stay.
func waitingJoins(ctx context.Context, l *load, scale int) error {
	metadata := make([]byte, 1<<20)
	return l.sendEach(ctx, 60*scale, 60*scale, func(i int) kmsg.Request { return classicJoin(fmt.Sprint("group-", i/4), metadata) })
}

func consumerJoin(id string, member int, topics ...string) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{
		Version: 1, Group: id, MemberID: fmt.Sprint("member-", member), RebalanceTimeoutMillis: 300_000,
		SubscribedTopicNames: topics, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
}

func classicJoin(id string, metadata []byte) *kmsg.JoinGroupRequest {
	return &kmsg.JoinGroupRequest{
		Version: 3, Group: id, SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 20_000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata}},
	}
}

func manyConsumerMembers(ctx context.Context, l *load, scale int) error {
	return l.sendEach(ctx, 8, 6000*scale, func(i int) kmsg.Request {
		return consumerJoin(fmt.Sprint("group-", i/100), i, groupsTopic)
	})
}

// repeatedFetches sends OffsetFetch requests that each name a group with 2 MB of offsets several times.
func repeatedFetches(repeats int) input {
	return func(ctx context.Context, l *load, scale int) error {
		setup := newLoad(l.address)
		err := setup.send(ctx, 1, offsetCommit("large", groupsPartitions, group.MaxOffsetMetadataBytes))
		if err := errors.Join(err, setup.expect(served)); err != nil {
			return err
		}
		groups := slices.Repeat([]kmsg.OffsetFetchRequestGroup{{Group: "large"}}, repeats)
		return l.send(ctx, 16*scale, &kmsg.OffsetFetchRequest{Version: 8, Groups: groups})
	}
}

// mustServe sends requests in order, and fails unless the node serves each. They do not count as outcomes of the scenario.
func (l *load) mustServe(ctx context.Context, requests ...kmsg.Request) error {
	for _, request := range requests {
		one := newLoad(l.address)
		if err := errors.Join(one.send(ctx, 1, request), one.expect(served)); err != nil {
			return fmt.Errorf("%s had the outcome %s: %w", kmsg.NameForKey(request.Key()), one, err)
		}
	}
	return nil
}

// abandonedGroups fills the share for offsets without members. Groups of the same principal must still start and grow.
func abandonedGroups(ctx context.Context, l *load, scale int) error {
	if err := l.mustServe(ctx, consumerJoin("running", 0, groupsTopic)); err != nil {
		return err
	}
	if err := l.sendEach(ctx, 8, 3000*scale, func(i int) kmsg.Request { return offsetCommit(fmt.Sprint("group-", i), 100, 0) }); err != nil {
		return err
	}
	return l.mustServe(ctx, consumerJoin("running", 1, groupsTopic), classicJoin("classic", nil), offsetCommit("new", 1, 0))
}

// listedGroups lists all groups once the longest ids have filled a principal's share.
func listedGroups(ctx context.Context, l *load, scale int) error {
	err := l.sendEach(ctx, 32, 13_000*scale, func(i int) kmsg.Request { return offsetCommit(fmt.Sprintf("%0*d", group.MaxIDBytes, i), 1, 0) })
	if err != nil {
		return err
	}
	return l.mustServe(ctx, &kmsg.ListGroupsRequest{})
}

// wideSubscriptions requires that every member is admitted.
func wideSubscriptions(ctx context.Context, l *load, scale int) error {
	topics := make([]string, 1000)
	for i := range topics {
		topics[i] = fmt.Sprintf("company.region.domain.service.events-%04d", i)
	}
	members := 150 * scale
	if err := l.sendEach(ctx, 8, members, func(i int) kmsg.Request { return consumerJoin("wide", i, topics...) }); err != nil {
		return err
	}
	if l.outcomes[served] != members {
		return fmt.Errorf("admitted %d of %d members", l.outcomes[served], members)
	}
	return nil
}

func largestGroups(ctx context.Context, l *load, scale int) error {
	return l.sendEach(ctx, 16, group.MaxMembers*scale, func(i int) kmsg.Request {
		return consumerJoin(fmt.Sprint("group-", i/group.MaxMembers), i, groupsTopic)
	})
}

// inflatingSubscriptions joins KIP-848 groups as classic members whose subscriptions are 8 times larger once decoded.
func inflatingSubscriptions(ctx context.Context, l *load, scale int) error {
	subscription := (&kmsg.ConsumerMemberMetadata{Topics: make([]string, 3_900_000)}).AppendTo(nil)
	const groups = 8
	for i := range groups {
		if err := l.mustServe(ctx, consumerJoin(fmt.Sprint("group-", i), 0, groupsTopic)); err != nil {
			return err
		}
	}
	return l.sendEach(ctx, groups*scale, groups*scale, func(i int) kmsg.Request { return classicJoin(fmt.Sprint("group-", i%groups), subscription) })
}

// lateTopic creates a topic after groups have subscribed to it, and then lets their members rejoin.
func lateTopic(ctx context.Context, l *load, scale int) error {
	join := func(i int) kmsg.Request { return consumerJoin(fmt.Sprint("group-", i), 0, "late") }
	if err := l.sendEach(ctx, 16, 2500*scale, join); err != nil {
		return err
	}
	if err := createTopic(ctx, l.address, "late", 2000); err != nil {
		return err
	}
	return l.sendEach(ctx, 16, 2500*scale, join)
}

// costlyRegexes subscribes groups to an expression that takes thousands of steps per character of 1,000 topic names. A topic
// that is created meanwhile must become available.
func costlyRegexes(ctx context.Context, l *load, scale int) error {
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(l.address))
	if err != nil {
		return err
	}
	defer admin.Close()
	topics := make([]string, 1000)
	for i := range topics {
		topics[i] = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, i)))
	}
	created, err := admin.CreateTopics(ctx, 1, 1, nil, topics...)
	if err := errors.Join(err, created.Error()); err != nil {
		return err
	}
	if err := createTopic(ctx, l.address, "before", 1); err != nil {
		return err
	}
	expression := strings.Repeat("(?:.*[0-7].{20}(?:.?){900})?", 4)
	heartbeats := func(ctx context.Context, l *load, scale int) error {
		return l.sendEach(ctx, 8*scale, 2000*scale, func(i int) kmsg.Request {
			request := consumerJoin(fmt.Sprint("group-", i%(100*scale)), 0)
			request.SubscribedTopicRegex = &expression
			return request
		})
	}
	create := func(ctx context.Context, l *load, _ int) error {
		ctx, cancel := context.WithTimeout(ctx, wait.Scaled(outageAfter))
		defer cancel()
		return createTopic(ctx, l.address, "during", 1)
	}
	return together(heartbeats, create)(ctx, l, scale)
}
