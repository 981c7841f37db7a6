package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/pkg/batch"
)

// A scenario is one kind of input. The scale multiplies the number in brackets in its name.
type scenario struct {
	name string
	want string // an outcome that at least one request must have
	run  input
}

type input func(ctx context.Context, l *load, scale int) error

const (
	tooLargeForVoterRow = "[10] CreateTopics that are too large for the voter"
	fewFilesRow         = "1,200 partitions written [1] times with 1,024 open files"
)

// layouts has the scenarios that need a different cluster, by name.
var layouts = map[string]layout{
	tooLargeForVoterRow: {smallVoter: true},
	fewFilesRow:         {openFiles: 1024},
	manyIDsRow:          {transactions: true},
	wideTransactionsRow: {transactions: true},
	shareSessionsRow:    {queues: true},
	growingSharesRow:    {queues: true},
	delayedSharesRow:    {queues: true},
	fragmentedRow:       {queues: true},
	largeAcksRow:        {queues: true},
	oversizedAcksRow:    {queues: true},
	shareMembersRow:     {queues: true},
	manyShareGroupsRow:  {queues: true},
}

// scenarios pairs each oversized input with its more expensive sibling: many requests that are just within the limits.
func scenarios() []scenario {
	return []scenario{
		{"[2] connections announce 100 MiB and stall", stalled, stalledUploads(2, 100<<20, 100)},
		{"[2] connections send 20 KB of 100 MiB and stall", stalled, stalledUploads(2, 100<<20, 20_000)},
		{"[2] connections send 99 of 100 MiB and stall", stalled, stalledUploads(2, 100<<20, 99<<20)},
		{"[30] connections send half of 1 MiB and stall", stalled, stalledUploads(30, 1<<20, 1<<19)},
		{"[1] MB DescribeConfigs repeating one topic", closed, oversizedDescribe},
		{"[4] DescribeConfigs of 20,000 resources", kerr.PolicyViolation.Message, largeDescribes},
		{"[99] MiB Produce of empty topics", closed, oversizedProduce},
		{"[1] Produce of 99 batches of 1 MB", served, largeProduces},
		{"[32] zstd batches that inflate to 120 MiB", served, inflatingProduces},
		{"32 zstd batches that inflate to [130] MiB", kerr.MessageTooLarge.Message, overinflatingProduces},
		{"[16] timestamp lookups in a batch of 120 MiB", served, timestampLookups},
		{"[13] fetch sessions of 250,000 unknown partitions", closed, oversizedSessions},
		{"[13] fetch sessions that grow to 250,000 partitions", served, growingSessions},
		{"[1,000,000] producer ids that were never allocated", kerr.UnknownProducerID.Message, unallocatedProducers},
		{"[20] connections never read their responses", stalled, unreadResponses},
		{"[20] hour-long fetches of 1,000 partitions", stalled, delayedFetches},
		{"[4] ElectLeaders of 20,000 partitions", served, largeElections},
		{tooLargeForVoterRow, kerr.PolicyViolation.Message, tooLargeForVoter},
		{fewFilesRow, served, writeEveryPartition},
		{"[500] idle connections", stalled, idleConnections},
		{"[10] topics of 1,000 partitions", kerr.PolicyViolation.Message, manyPartitions},
		{"[20,000] groups with ids of 1 KiB", kerr.InvalidCommitOffsetSize.Message, withCoordinator(manyGroups)},
		{"[1,000] groups with 500 offsets each", kerr.InvalidCommitOffsetSize.Message, withCoordinator(manyOffsets)},
		{"[60] waiting group members with 1 MiB of metadata", kerr.GroupMaxSizeReached.Message, withCoordinator(waitingJoins)},
		{"[6,000] KIP-848 members in groups of 100", served, withCoordinator(manyConsumerMembers)},
		{"[3,000] abandoned groups with 100 offsets each", kerr.InvalidCommitOffsetSize.Message, withCoordinator(abandonedGroups)},
		{"ListGroups after [13,000] groups with ids of 1 KiB", kerr.InvalidCommitOffsetSize.Message, withCoordinator(listedGroups)},
		{"[150] KIP-848 members with the same 1,000 topics", served, withCoordinator(wideSubscriptions)},
		{"[5,000] KIP-848 members in groups of 5,000", served, withCoordinator(largestGroups)},
		{"[8] JoinGroups that subscribe to 3,900,000 topics", kerr.GroupMaxSizeReached.Message, withCoordinator(inflatingSubscriptions)},
		{"[2,500] groups, then their topic of 2,000 partitions", served, withCoordinator(lateTopic)},
		{"[100] groups with a costly regex over 1,000 topics", served, withCoordinator(costlyRegexes)},
		{"[8] group offset commits of 3 MB", served, withCoordinator(largeCommits(730))},
		{"[8] group offset commits of 8 MB", closed, withCoordinator(largeCommits(2000))},
		{"[16] OffsetFetches that repeat a 2 MB group 3 times", served, withCoordinator(repeatedFetches(3))},
		{"[16] OffsetFetches that repeat a 2 MB group 1,000 times", closed, withCoordinator(repeatedFetches(1000))},
		{manyIDsRow, kerr.PolicyViolation.Message, manyTransactionalIDs},
		{wideTransactionsRow, kerr.CoordinatorNotAvailable.Message, wideTransactions},
		{shareSessionsRow, kerr.ShareSessionLimitReached.Message, manyShareSessions},
		{growingSharesRow, kerr.ShareSessionLimitReached.Message, growingShareSessions},
		{delayedSharesRow, stalled, withCoordinator(delayedShareFetches)},
		{fragmentedRow, acknowledged, withCoordinator(fragmentedWindows)},
		{largeAcksRow, kerr.InvalidRecordState.Message, largeAcknowledgements(16, 20_000)},
		{oversizedAcksRow, closed, largeAcknowledgements(4, 1_000_000)},
		{shareMembersRow, kerr.GroupMaxSizeReached.Message, withCoordinator(shareMembers(6000, 300))},
		{manyShareGroupsRow, kerr.GroupMaxSizeReached.Message, withCoordinator(shareMembers(2500, 1))},
		{"[1] of most of the above at once", served, together(stalledUploads(2, 100<<20, 99<<20), largeDescribes, oversizedProduce,
			largeProduces, inflatingProduces, growingSessions, unreadResponses, largeElections, manyPartitions)},
	}
}

func together(inputs ...input) input {
	return func(ctx context.Context, l *load, scale int) error {
		var group errgroup.Group
		for _, run := range inputs {
			group.Go(func() error { return run(ctx, l, scale) })
		}
		return group.Wait()
	}
}

func stalledUploads(connections, requestBytes, sentBytes int) input {
	return func(ctx context.Context, l *load, scale int) error {
		recordBytes := requestBytes - len(frame(produce(nil)))
		return l.stall(ctx, connections*scale, frame(produce(make([]byte, recordBytes)))[:sentBytes])
	}
}

func oversizedDescribe(ctx context.Context, l *load, scale int) error {
	return l.send(ctx, 1, describeConfigs(125_000*scale)) // 8 bytes each
}

func largeDescribes(ctx context.Context, l *load, scale int) error {
	return l.send(ctx, 4*scale, describeConfigs(20_000))
}

func oversizedProduce(ctx context.Context, l *load, scale int) error {
	return l.sendFrame(ctx, 1, produce(), emptyTopics(99*scale)...)
}

func largeProduces(ctx context.Context, l *load, scale int) error {
	records := batch.NewBuilder(0, -1, time.Now().UnixMilli()).Append(nil, make([]byte, 1_000_000)).Build()
	return l.send(ctx, scale, produce(slices.Repeat([][]byte{records}, 99)...))
}

// sendInflating sends the same inflating batch on n connections and returns its last timestamp.
func sendInflating(ctx context.Context, l *load, n, mebibytes int) (int64, error) {
	records, last, err := inflatingBatch(mebibytes)
	if err != nil {
		return 0, err
	}
	return last, l.send(ctx, n, produce(records))
}

func inflatingProduces(ctx context.Context, l *load, scale int) error {
	_, err := sendInflating(ctx, l, 32*scale, 120)
	return err
}

func overinflatingProduces(ctx context.Context, l *load, scale int) error {
	_, err := sendInflating(ctx, l, 32, 130*scale)
	return err
}

func timestampLookups(ctx context.Context, l *load, scale int) error {
	setup := newLoad(l.address)
	last, err := sendInflating(ctx, setup, 1, 120)
	if err := errors.Join(err, setup.expect(served)); err != nil {
		return err
	}
	return l.send(ctx, 16*scale, listOffsets(last))
}

func oversizedSessions(ctx context.Context, l *load, scale int) error {
	return l.send(ctx, 13*scale, fetch("unknown", 0, 250_000))
}

func growingSessions(ctx context.Context, l *load, scale int) error {
	const step = 5000
	return l.connect(ctx, 13*scale, func(conn net.Conn) error {
		id := int32(0)
		for epoch := range 250_000 / step {
			request := fetch("unknown", epoch*step, step)
			request.SessionID, request.SessionEpoch = id, int32(epoch)
			response, err := l.call(conn, request, frame(request))
			if response == nil {
				return err
			}
			if id = response.(*kmsg.FetchResponse).SessionID; id == 0 {
				return nil
			}
		}
		return errors.New("a session grew to 250,000 partitions")
	})
}

func unallocatedProducers(ctx context.Context, l *load, scale int) error {
	const perRequest = 20_000
	return l.connect(ctx, 1, func(conn net.Conn) error {
		request := kmsg.NewPtrInitProducerIDRequest()
		response, err := l.call(conn, request, frame(request))
		if response == nil {
			return err
		}
		firstID := response.(*kmsg.InitProducerIDResponse).ProducerID + 1<<30 // in the cluster's range
		before := l.outcomes[served]
		builder, batches, now := batch.NewBuilder(0, -1, 0), make([][]byte, perRequest), time.Now().UnixMilli()
		for sent := 0; sent < 1_000_000*scale; sent += perRequest {
			for i := range batches {
				batches[i] = builder.Reset(0, -1, now).Producer(firstID+int64(sent+i), 0, 0).Append(nil, nil).AppendTo(batches[i][:0])
			}
			if _, err := l.call(conn, produce(), frame(produce(batches...))); err != nil {
				return err
			}
		}
		if l.outcomes[served] > before {
			return errors.New("a producer id that was never allocated was accepted")
		}
		return nil
	})
}

func unreadResponses(ctx context.Context, l *load, scale int) error {
	return l.stall(ctx, 20*scale, bytes.Repeat(frame(describeConfigs(200)), 32))
}

func delayedFetches(ctx context.Context, l *load, scale int) error {
	if err := createTopic(ctx, l.address, "wide", 1000); err != nil {
		return err
	}
	return l.stall(ctx, 20*scale, bytes.Repeat(frame(fetch("wide", 0, 1000)), 4))
}

func largeElections(ctx context.Context, l *load, scale int) error {
	return l.send(ctx, 4*scale, &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{
		{Topic: strings.Repeat("x", 30), Partitions: make([]int32, 20_000)},
	}})
}

// tooLargeForVoter also validates small requests, which share the broker's connection to the voter and must succeed.
func tooLargeForVoter(ctx context.Context, l *load, scale int) error {
	small := newLoad(l.address)
	var group errgroup.Group
	group.Go(func() error {
		return l.sendEach(ctx, 1, 10*scale, func(int) kmsg.Request { return validateTopics(2500) })
	})
	group.Go(func() error {
		return small.sendEach(ctx, 4, 100*scale, func(int) kmsg.Request { return validateTopics(1) })
	})
	if err := group.Wait(); err != nil {
		return err
	}
	if len(l.outcomes) > 1 || small.outcomes[served] != 100*scale {
		return fmt.Errorf("large requests: %v; small requests: %v", l, small)
	}
	return nil
}

func idleConnections(ctx context.Context, l *load, scale int) error {
	return l.stall(ctx, 500*scale, frame(&kmsg.ApiVersionsRequest{}))
}

// writeEveryPartition writes to more partitions than the node has file descriptors.
func writeEveryPartition(ctx context.Context, l *load, scale int) error {
	const partitions = 1200
	if err := createTopic(ctx, l.address, "wide", partitions); err != nil {
		return err
	}
	request := produce(slices.Repeat([][]byte{batch.NewBuilder(0, -1, time.Now().UnixMilli()).Append(nil, []byte("v")).Build()}, partitions)...)
	request.Topics[0].Topic = "wide"
	for i := range partitions {
		request.Topics[0].Partitions[i].Partition = int32(i)
	}
	if err := l.sendEach(ctx, 1, scale, func(int) kmsg.Request { return request }); err != nil {
		return err
	}
	if l.outcomes[served] != partitions*scale {
		return errors.New("some writes failed")
	}
	return nil
}

func manyPartitions(ctx context.Context, l *load, scale int) error {
	for i := range 10 * scale {
		switch err := createTopic(ctx, l.address, fmt.Sprint("many-", i), 1000); {
		case err == nil:
			l.count(served)
		case errors.Is(err, kerr.PolicyViolation):
			l.count(kerr.PolicyViolation.Message)
		default:
			return err
		}
	}
	return nil
}
