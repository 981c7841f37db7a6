package replication

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/gomega"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/localkube"
	"github.com/highwater-io/highwater/internal/wire"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/identity"
	"github.com/highwater-io/highwater/pkg/metadata"
	fw "github.com/highwater-io/highwater/test/e2e/internal/framework"
)

// metadataDelay is below the metadata fetch timeout, so a delayed broker does not look for another quorum leader.
const metadataDelay = 400 * time.Millisecond

func (f *reassignFixture) delayMetadata(ctx context.Context, delay time.Duration, ids []int32) {
	for _, id := range ids {
		for _, voter := range voters {
			Expect(f.Local.Network.Fault(ctx, localkube.FaultRequest{
				Action: "delay", From: fw.PodName(voter), To: fw.PodName(id), Listener: "CONTROLLER", Delay: delay, OneWay: true,
			})).To(Succeed())
		}
	}
}

// reassignIdle holds a reassignment open for whileOpen by blocking the new replicas. It then lets it complete while the
// leader and the removed replicas receive metadata late, and sends the requests that they might still have in flight.
func (f *reassignFixture) reassignIdle(ctx context.Context, target []int32, whileOpen func()) {
	original := f.replicas(idle)
	added, removed := fw.Without(target, original...), fw.Without(original, target...)
	for _, id := range added {
		f.Local.CutReplication(ctx, id, "*")
	}
	object := f.assign(ctx, idle, target)
	open := func(p metadata.Partition) bool {
		return p.Reassigning() && len(fw.Without(original, ident.Int32s(p.ISR)...)) == 0
	}
	f.awaitCommitted(ctx, idle, open)
	whileOpen()
	f.awaitCommitted(ctx, idle, open)

	image := f.watch.Image()
	before, topicID := committedOf(image, idle)
	delayed := append([]int32{int32(before.Leader)}, removed...)
	f.delayMetadata(ctx, metadataDelay, delayed)
	for _, id := range added {
		f.Local.HealReplication(ctx, id, "*")
	}
	f.awaitCommitted(ctx, idle, func(p metadata.Partition) bool {
		return !p.Reassigning() && slices.Equal(ident.Int32s(p.Replicas), target)
	})
	for _, id := range removed {
		broker, ok := image.Broker(ident.NodeID(id))
		Expect(ok).To(BeTrueBecause("broker %d should be registered", id))
		r := removal{reassignFixture: f, topicID: topicID, replica: broker.ID, brokerEpoch: broker.Epoch, before: before}
		r.expectFetchesRejected(ctx)
		r.expectProposalsRejected(ctx)
	}
	f.delayMetadata(ctx, 0, delayed)
	f.expectCompleted(ctx, object, target)
}

// removal is a replica that a reassignment has just removed from the idle partition.
type removal struct {
	*reassignFixture
	topicID     ident.UUID
	replica     ident.NodeID
	brokerEpoch int64
	before      metadata.Partition
}

// expectFetchesRejected fetches as the removed replica from the old and new leader, with the old and new epoch. A
// leader may serve these only until its metadata arrives.
func (r removal) expectFetchesRejected(ctx context.Context) {
	after := r.watch.partition(idle)
	deadline := time.Now().Add(4 * metadataDelay)
	for {
		var served []string
		for _, leader := range []ident.NodeID{r.before.Leader, after.Leader} {
			for _, epoch := range []ident.Epoch{r.before.LeaderEpoch, after.LeaderEpoch} {
				r.count.lateFetches++
				if r.fetch(ctx, leader, epoch) {
					r.count.racedFetches++
					served = append(served, fmt.Sprintf("broker %d in epoch %d", leader, epoch))
				}
			}
		}
		if time.Now().After(deadline) {
			Expect(served).To(BeEmpty(), "fetches of removed replica %d", r.replica)
			return
		}
		fw.Delay(ctx, 25*time.Millisecond)
	}
}

func (r removal) fetch(ctx context.Context, leader ident.NodeID, epoch ident.Epoch) (served bool) {
	request, topic, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
	partition.CurrentLeaderEpoch, partition.FetchOffset, partition.LastFetchedEpoch = int32(epoch), idleRecords, 0
	request.MaxBytes, partition.PartitionMaxBytes = 1<<20, 1<<20
	topic.TopicID, topic.Partitions = r.topicID, append(topic.Partitions, partition)
	request.ReplicaState.ID, request.ReplicaState.Epoch = int32(r.replica), r.brokerEpoch
	request.Topics = append(request.Topics, topic)
	response := fw.Must(r.send(ctx, r.replica, leader, specs.PortInternal, request, 16)).(*kmsg.FetchResponse)
	return response.ErrorCode == 0 && len(response.Topics) > 0 && len(response.Topics[0].Partitions) > 0 &&
		response.Topics[0].Partitions[0].ErrorCode == 0
}

// expectProposalsRejected proposes ISRs that contain the removed replica. It retries because the active controller or
// the partition leader may change in between.
func (r removal) expectProposalsRejected(ctx context.Context) {
	Eventually(ctx, func(g Gomega) {
		current := r.watch.partition(idle)
		current.ISR = append(slices.Clone(current.ISR), r.replica)
		stale := current
		stale.PartitionEpoch = r.before.PartitionEpoch
		g.Expect(r.propose(ctx, r.before)).To(Equal(kerr.FencedLeaderEpoch.Code), "old leader epoch")
		g.Expect(r.propose(ctx, stale)).To(Equal(kerr.InvalidUpdateVersion.Code), "old partition epoch")
		g.Expect(r.propose(ctx, current)).To(Equal(kerr.InvalidRequest.Code), "current epochs")
	}).Within(fw.Seconds(20)).Should(Succeed())
	r.count.lateProposals += 3
}

// propose sends AlterPartition as the leader of state and returns the partition's error code.
func (r removal) propose(ctx context.Context, state metadata.Partition) (int16, error) {
	image, controller := r.watch.Image(), r.watch.State().Leader
	leader, ok := image.Broker(state.Leader)
	if !ok || controller < 0 {
		return 0, errors.New("no partition leader or no active controller")
	}
	request, topic, partition := kmsg.NewPtrAlterPartitionRequest(), kmsg.NewAlterPartitionRequestTopic(), kmsg.NewAlterPartitionRequestTopicPartition()
	partition.LeaderEpoch, partition.PartitionEpoch = int32(state.LeaderEpoch), state.PartitionEpoch
	for _, id := range state.ISR {
		member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
		member.BrokerID = int32(id)
		if b, ok := image.Broker(id); ok {
			member.BrokerEpoch = b.Epoch
		}
		partition.NewEpochISR = append(partition.NewEpochISR, member)
	}
	topic.TopicID, topic.Partitions = r.topicID, append(topic.Partitions, partition)
	request.BrokerID, request.BrokerEpoch, request.Topics = int32(leader.ID), leader.Epoch, append(request.Topics, topic)
	raw, err := r.send(ctx, leader.ID, controller, specs.PortController, request, 3)
	if err != nil {
		return 0, err
	}
	response := raw.(*kmsg.AlterPartitionResponse)
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return 0, err
	}
	return response.Topics[0].Partitions[0].ErrorCode, nil
}

// send sends a request with the certificate of the node from.
func (f *reassignFixture) send(ctx context.Context, from, to ident.NodeID, port int32, request kmsg.Request, maxVersion int16) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	peer, err := f.Local.Pods.Peer(ctx, fw.ReplicaSetName, identity.Identity{Role: identity.Node, NodeID: from})
	if err != nil {
		return nil, err
	}
	conn, err := (&wire.Dialer{ClientID: "e2e-reassign", DialContext: peer.Dial}).Dial(ctx, peer.Address(fw.PodName(int32(to)), port))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.RequestMax(ctx, request, maxVersion)
}
