package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/testscale"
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
	ctx, cancel := context.WithTimeout(ctx, testscale.Duration(outageAfter))
	defer cancel()
	request := offsetCommit("ordinary", 1, 0)
	request.Topics[0].Partitions[0].Offset = offset
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(errorCodes(response)[0])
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
	protocols := []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 1<<20)}}
	return l.sendEach(ctx, 60*scale, 60*scale, func(i int) kmsg.Request {
		return &kmsg.JoinGroupRequest{
			Version: 3, Group: fmt.Sprint("group-", i/4), SessionTimeoutMillis: 1_800_000, RebalanceTimeoutMillis: 20_000,
			ProtocolType: "consumer", Protocols: protocols,
		}
	})
}

func manyConsumerMembers(ctx context.Context, l *load, scale int) error {
	return l.sendEach(ctx, 8, 6000*scale, func(i int) kmsg.Request {
		return &kmsg.ConsumerGroupHeartbeatRequest{
			Version: 1, Group: fmt.Sprint("group-", i/100), MemberID: fmt.Sprint("member-", i), RebalanceTimeoutMillis: 300_000,
			SubscribedTopicNames: []string{groupsTopic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
		}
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
