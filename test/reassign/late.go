package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/wire"
	"github.com/highwater-io/highwater/test/devcluster"
)

// metadataDelay is how much later than they were sent the answers of voters arrive, metadata with them: well below what
// a node waits for the next metadata, so that it looks for no other leader.
const metadataDelay = 400 * time.Millisecond

// delayMetadata has nodes hear late from all voters, or no longer.
func (p *proof) delayMetadata(ctx context.Context, delay time.Duration, nodes ...int32) error {
	for _, node := range nodes {
		for _, voter := range voterNodes {
			err := p.remote.Fault(ctx, localkube.FaultRequest{
				Action: "delay", From: devcluster.SamplePod(voter), To: devcluster.SamplePod(node), Listener: "CONTROLLER", Delay: delay, OneWay: true,
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// moveIdle moves the idle partition. Those who come get no bytes at first, which holds the move open for what is to happen
// in the middle of it.
func (p *proof) moveIdle(ctx context.Context, replicas []int32, inTheMiddle func(context.Context) error) error {
	original := int32s(p.watch.partition(idle).Replicas)
	coming := without(replicas, original)
	if err := p.setFetchLinks(ctx, "cut", coming...); err != nil {
		return err
	}
	return p.move(ctx, idle, replicas, func(ctx context.Context) error {
		open := func(now metadata.Partition) bool {
			return now.Reassigning() && len(without(original, int32s(now.ISR))) == 0
		}
		if err := p.awaitIdle(ctx, open); err != nil {
			return err
		}
		if inTheMiddle != nil {
			if err := errors.Join(inTheMiddle(ctx), p.awaitIdle(ctx, open)); err != nil {
				return err
			}
		}
		return p.completeIdle(ctx, replicas, coming)
	})
}

// awaitIdle waits for a committed state of the idle partition.
func (p *proof) awaitIdle(ctx context.Context, such func(metadata.Partition) bool) error {
	return p.Eventually(ctx, 60*time.Second, func(context.Context) error {
		if now := p.watch.partition(idle); !such(now) {
			return fmt.Errorf("committed is %s", show(&now))
		}
		return nil
	})
}

// completeIdle lets the move end while the leader and those who leave hear of it late, so that these fetch on. When
// the end is committed, fetches of them, made here, come on, and so do proposals of the leader that name one: by
// the epochs of before, by the partition epoch of before, and by the newest.
func (p *proof) completeIdle(ctx context.Context, replicas, coming []int32) error {
	image, _ := p.watch.now()
	before, topic := committedOf(image, idle)
	var late []int32
	var left []ident.NodeID
	for _, id := range before.Replicas {
		if !slices.Contains(replicas, int32(id)) {
			left = append(left, id)
		}
		if id == before.Leader || !slices.Contains(replicas, int32(id)) {
			late = append(late, int32(id))
		}
	}
	if err := p.delayMetadata(ctx, metadataDelay, late...); err != nil {
		return err
	}
	defer func() { _ = p.delayMetadata(context.WithoutCancel(ctx), 0, late...) }()
	if err := p.setFetchLinks(ctx, "heal", coming...); err != nil {
		return err
	}
	if err := p.awaitIdle(ctx, func(now metadata.Partition) bool {
		return !now.Reassigning() && slices.Equal(int32s(now.Replicas), replicas)
	}); err != nil {
		return err
	}
	for _, id := range left {
		if err := p.lateFetches(ctx, topic, id, image, before, p.watch.partition(idle)); err != nil {
			return err
		}
		// The controller may change meanwhile, or the preferred leader be elected.
		if err := p.Eventually(ctx, 20*time.Second, func(ctx context.Context) error {
			return p.lateProposal(ctx, topic, id, before, p.watch.partition(idle))
		}); err != nil {
			return err
		}
	}
	return nil
}

// lateProposal proposes an ISR with a replica that has left.
func (p *proof) lateProposal(ctx context.Context, topic ident.UUID, left ident.NodeID, before, after metadata.Partition) error {
	withLeft := append(slices.Clone(after.ISR), left)
	for _, c := range []struct {
		what           string
		sender         ident.NodeID
		leaderEpoch    ident.Epoch
		partitionEpoch int32
		isr            []ident.NodeID
		want           *kerr.Error
	}{
		{"the epochs of before", before.Leader, before.LeaderEpoch, before.PartitionEpoch, before.ISR, kerr.FencedLeaderEpoch},
		{"the partition epoch of before", after.Leader, after.LeaderEpoch, before.PartitionEpoch, withLeft, kerr.InvalidUpdateVersion},
		{"the newest epochs", after.Leader, after.LeaderEpoch, after.PartitionEpoch, withLeft, kerr.InvalidRequest},
	} {
		image, quorumLeader := p.watch.now()
		sender, ok := image.Broker(c.sender)
		if !ok || quorumLeader < 0 {
			return errors.New("no controller")
		}
		request := kmsg.NewPtrAlterPartitionRequest()
		request.BrokerID, request.BrokerEpoch = int32(c.sender), sender.Epoch
		t, part := kmsg.NewAlterPartitionRequestTopic(), kmsg.NewAlterPartitionRequestTopicPartition()
		part.LeaderEpoch, part.PartitionEpoch = int32(c.leaderEpoch), c.partitionEpoch
		for _, id := range c.isr {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID = int32(id)
			if b, ok := image.Broker(id); ok {
				member.BrokerEpoch = b.Epoch
			}
			part.NewEpochISR = append(part.NewEpochISR, member)
		}
		t.TopicID, t.Partitions = topic, append(t.Partitions, part)
		request.Topics = append(request.Topics, t)
		answer, err := p.ask(ctx, int32(quorumLeader), "controller", request, 3)
		if err != nil {
			return err
		}
		response := answer.(*kmsg.AlterPartitionResponse)
		if response.ErrorCode != 0 {
			return kerr.ErrorForCode(response.ErrorCode) // it does not lead any more
		}
		if got := response.Topics[0].Partitions[0].ErrorCode; got != c.want.Code {
			return fmt.Errorf("a proposal with %d by %s is answered with code %d, want %s", left, c.what, got, c.want.Message)
		}
		p.lateProposals++
	}
	return nil
}

// lateFetches fetches at the end of the log for a replica that has left, from the old leader and the new one, by the
// epochs of before and of now, for longer than its metadata is late. In the end nobody may answer them.
func (p *proof) lateFetches(ctx context.Context, topic ident.UUID, left ident.NodeID, image *metadata.Image, before, after metadata.Partition) error {
	broker, ok := image.Broker(left)
	if !ok {
		return fmt.Errorf("node %d is not registered", left)
	}
	deadline := time.Now().Add(4 * metadataDelay)
	ticker := time.NewTicker(25 * time.Millisecond)
	defer ticker.Stop()
	for {
		served := ""
		for _, leader := range []ident.NodeID{before.Leader, after.Leader} {
			for _, epoch := range []ident.Epoch{before.LeaderEpoch, after.LeaderEpoch} {
				request := kmsg.NewPtrFetchRequest()
				request.ReplicaState.ID, request.ReplicaState.Epoch = int32(left), broker.Epoch
				request.MaxBytes = 1 << 20
				t, part := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
				part.CurrentLeaderEpoch, part.FetchOffset, part.LastFetchedEpoch, part.PartitionMaxBytes = int32(epoch), idleRecords, 0, 1<<20
				t.TopicID, t.Partitions = topic, append(t.Partitions, part)
				request.Topics = append(request.Topics, t)
				answer, err := p.ask(ctx, int32(leader), "internal", request, 16)
				if err != nil {
					return fmt.Errorf("fetch for %d from %d: %w", left, leader, err)
				}
				p.lateFetch++
				response := answer.(*kmsg.FetchResponse)
				if response.ErrorCode == 0 && len(response.Topics) > 0 && len(response.Topics[0].Partitions) > 0 && response.Topics[0].Partitions[0].ErrorCode == 0 {
					p.raced++
					served = fmt.Sprintf("node %d answers a fetch of node %d, which has left, in epoch %d", leader, left, epoch)
				}
			}
		}
		if time.Now().After(deadline) {
			if served != "" {
				return errors.New(served)
			}
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// ask sends one request to a listener of a node.
func (p *proof) ask(ctx context.Context, node int32, listener string, request kmsg.Request, version int16) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	address, err := p.remote.PodAddress(ctx, devcluster.Namespace, devcluster.SamplePod(node), listener)
	if err != nil {
		return nil, err
	}
	conn, err := (&wire.Dialer{ClientID: "e2e-reassign"}).Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.RequestMax(ctx, request, version)
}

func int32s(ids []ident.NodeID) []int32 {
	out := make([]int32, len(ids))
	for i, id := range ids {
		out[i] = int32(id)
	}
	return out
}
