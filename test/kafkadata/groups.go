package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// groups has one live member in a classic group and one in a consumer group. Both stay members while the servers take
// turns, so each server must load what the other stored in __consumer_offsets.
type groups struct {
	classicID  string
	generation int32
	epoch      int32
	offset     int64 // committed by both for orders-0; 0 before the first turn
}

const (
	classicGroup, consumerGroup = "classic", "consumer"
	consumerID                  = "resident"
	classicAssignment           = "opaque assignment"
)

// takeTurn checks the members and offsets that the previous server left, and commits the next offset.
func (g *groups) takeTurn(ctx context.Context, seed string) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(2*time.Minute))
	defer cancel()
	versions := kversion.Stable() // without those that need topic ids
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	client, err := kgo.NewClient(kgo.SeedBrokers(seed), kgo.MaxVersions(versions), kgo.RetryTimeout(time.Minute))
	if err != nil {
		return err
	}
	defer client.Close()
	if g.offset == 0 {
		err = g.joinClassic(ctx, client)
	} else {
		err = errors.Join(g.checkOffset(ctx, client, classicGroup), g.checkOffset(ctx, client, consumerGroup))
	}
	if err != nil {
		return err
	}
	if err := errors.Join(g.syncClassic(ctx, client), visit(ctx, client), g.reconcile(ctx, client)); err != nil {
		return err
	}
	g.offset++
	return errors.Join(g.commit(ctx, client, classicGroup, g.classicID, g.generation), g.commit(ctx, client, consumerGroup, consumerID, g.epoch))
}

func (g *groups) joinClassic(ctx context.Context, client *kgo.Client) error {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.InstanceID, req.ProtocolType = classicGroup, new("static"), "opaque"
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 600_000, 600_000
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "only", Metadata: []byte("opaque subscription")}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	g.classicID, g.generation = resp.MemberID, resp.Generation
	return kerr.ErrorForCode(resp.ErrorCode)
}

// syncClassic sends the assignment in the first turn, and expects it back in every turn.
func (g *groups) syncClassic(ctx context.Context, client *kgo.Client) error {
	req := &kmsg.SyncGroupRequest{Group: classicGroup, MemberID: g.classicID, Generation: g.generation, ProtocolType: new("opaque"), Protocol: new("only")}
	if g.offset == 0 {
		req.GroupAssignment = []kmsg.SyncGroupRequestGroupAssignment{{MemberID: g.classicID, MemberAssignment: []byte(classicAssignment)}}
	}
	resp, err := req.RequestWith(ctx, client)
	if err == nil && string(resp.MemberAssignment) != classicAssignment {
		err = fmt.Errorf("the classic member is assigned %q, error code %d", resp.MemberAssignment, resp.ErrorCode)
	}
	return err
}

func heartbeat(ctx context.Context, client *kgo.Client, member string, epoch int32, regex string) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	resp, err := (&kmsg.ConsumerGroupHeartbeatRequest{
		Group: consumerGroup, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: 600_000, SubscribedTopicRegex: &regex,
		Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}).RequestWith(ctx, client)
	if err == nil && resp.ErrorCode != 0 {
		err = fmt.Errorf("heartbeat of %s in epoch %d: %w", member, epoch, kerr.ErrorForCode(resp.ErrorCode))
	}
	return resp, err
}

// keepAlive sends the resident's heartbeats until stop is called. Waiting for a timeout and then for a compaction can outlast
// its session of 45 s.
func (g *groups) keepAlive(ctx context.Context, seed string) (stop func(), err error) {
	c, err := client(seed)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for due := time.Tick(5 * time.Second); ; {
			select {
			case <-ctx.Done():
				return
			case <-due:
				_, _ = heartbeat(ctx, c, consumerID, g.epoch, "ord.*") // The next turn fails if the member is gone.
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
		c.Close()
	}, nil
}

// visit joins and leaves the consumer group, which leaves tombstones for the next server.
func visit(ctx context.Context, client *kgo.Client) error {
	_, err := heartbeat(ctx, client, "visitor", 0, "o.*s")
	if err == nil {
		_, err = heartbeat(ctx, client, "visitor", -1, "o.*s")
	}
	return err
}

// reconcile sends heartbeats until the resident has both partitions of orders.
func (g *groups) reconcile(ctx context.Context, client *kgo.Client) error {
	for retry := time.Tick(100 * time.Millisecond); ; <-retry {
		resp, err := heartbeat(ctx, client, consumerID, g.epoch, "ord.*")
		if err != nil {
			return err
		}
		settled := resp.MemberEpoch == g.epoch
		if g.epoch = resp.MemberEpoch; settled && len(resp.Assignment.Topics) == 1 && len(resp.Assignment.Topics[0].Partitions) == 2 {
			return nil
		}
	}
}

func (g *groups) commit(ctx context.Context, client *kgo.Client, group, member string, generation int32) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.MemberID, req.Generation = group, member, generation
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: g.offset, Metadata: &group}}}}
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("commit in group %s: %w", group, err)
	}
	return nil
}

func (g *groups) checkOffset(ctx context.Context, client *kgo.Client, group string) error {
	resp, err := (&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}}}).RequestWith(ctx, client)
	if err != nil {
		return err
	}
	if topics := resp.Groups[0].Topics; len(topics) != 1 || topics[0].Partitions[0].Offset != g.offset || *topics[0].Partitions[0].Metadata != group {
		return fmt.Errorf("group %s has %+v, want offset %d", group, resp.Groups[0], g.offset)
	}
	return nil
}
