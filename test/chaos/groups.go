package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/test/history"
	"github.com/highwater-io/highwater/test/workload"
)

// groups read all partitions of orders. Each has a member that stays and one that comes and goes.
var groups = []workload.Member{
	{Group: "classic", Topic: ordersTopic, Protocol: workload.ClassicProtocol},
	{Group: "consumer", Topic: ordersTopic, Protocol: workload.ConsumerProtocol},
}

const (
	commitInterval = 200 * time.Millisecond
	// A visiting member stays for between 1 and 2 times minVisit.
	minVisit = 10 * time.Second
)

func (c *clients) startGroups(ctx context.Context) {
	for _, g := range groups {
		random := rand.New(rand.NewPCG(c.random.Uint64(), 0))
		c.running.Go(func() { c.runMember(ctx, g, g.Group+" resident") })
		c.running.Go(func() { c.runVisitors(ctx, g, random) })
		c.running.Go(func() { c.watchOffsets(ctx, g.Group) })
	}
}

// runVisitors lets one member after another join and leave, until ctx ends.
func (c *clients) runVisitors(ctx context.Context, g workload.Member, random *rand.Rand) {
	for visit := 1; rest(ctx, time.Second); visit++ {
		stay, cancel := context.WithTimeout(ctx, minVisit+time.Duration(random.Int64N(int64(minVisit))))
		c.runMember(stay, g, fmt.Sprint(g.Group, " visitor ", visit))
		cancel()
	}
}

// watchOffsets records a group's offsets until ctx ends.
func (c *clients) watchOffsets(ctx context.Context, id string) {
	for rest(ctx, commitInterval) {
		_, _ = c.fetchOffsets(ctx, id) // it fails while the group has no coordinator
	}
}

// commitCounter counts the OffsetCommit requests that a client sends, including its own retries.
type commitCounter struct{ atomic.Int64 }

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (n *commitCounter) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.OffsetCommit.Int16() {
		n.Add(1)
	}
}

// runMember polls and commits until ctx ends, and then leaves without committing its last poll.
func (c *clients) runMember(ctx context.Context, g workload.Member, name string, options ...kgo.Opt) {
	sent := new(commitCounter)
	client, err := kgo.NewClient(slices.Concat(c.options(), g.Options(), options, []kgo.Opt{
		kgo.WithHooks(sent), kgo.BlockRebalanceOnPoll(), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.SessionTimeout(6 * time.Second), kgo.HeartbeatInterval(time.Second), kgo.RebalanceTimeout(10 * time.Second),
	})...)
	if err != nil {
		c.record.complain("%s: %v", name, err)
		return
	}
	defer client.CloseAllowingRebalance()
	for ctx.Err() == nil {
		c.poll(ctx, client, history.Op{Kind: history.GroupPoll, Group: g.Group, Client: name})
		if rest(ctx, commitInterval) {
			c.commit(ctx, client, sent, history.Op{Kind: history.OffsetCommit, Group: g.Group, Client: name})
		}
		client.AllowRebalance()
	}
}

// commit commits what a member has polled, and records a copy of op for each partition.
func (c *clients) commit(ctx context.Context, client *kgo.Client, sent *commitCounter, op history.Op) {
	offsets := client.UncommittedOffsets()
	if len(offsets[ordersTopic]) == 0 {
		return
	}
	positions := maps.Clone(offsets[ordersTopic])
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	codes, before := map[int32]int16{}, sent.Load()
	op.Begin = c.record.now()
	client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
		if err != nil {
			return
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				codes[p.Partition] = p.ErrorCode
			}
		}
	})
	op.End, op.Retriable = c.record.now(), sent.Load()-before > 1
	for partition, position := range positions {
		op.Partition, op.Offset, op.Outcome = partition, position.Offset, history.Unknown
		if code, responded := codes[partition]; responded {
			op.Outcome = commitOutcome(kerr.ErrorForCode(code), op.Retriable)
		}
		c.record.add(ordersTopic, op)
	}
}

// commitOutcome is Failed only if the coordinator fenced the member's only attempt.
func commitOutcome(err error, resent bool) history.Outcome {
	fenced := []error{kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress, kerr.StaleMemberEpoch}
	switch {
	case err == nil:
		return history.OK
	case !resent && slices.Contains(fenced, err):
		return history.Failed
	}
	return history.Unknown
}
