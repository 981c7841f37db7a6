package transactions

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// mayHangAlone is false for a mirrored topic, whose transactions belong to the source's coordinators.
func (s *search) mayHangAlone(r replica) bool {
	return r.FollowsDeletedTransaction() && !mirrorlink.Of(s.image, r.Topic).ReadOnly()
}

// hangingOnFollowers returns the oldest transaction of each partition that followers have open and the leader does not.
//
// That happens once all records of an open transaction are deleted: a replica that starts later never sees it, and in a
// promoted topic, only release 0.3.0 remembers it. No broker reports it, because only leaders look for overdue transactions.
func (s *search) hangingOnFollowers(ctx context.Context, suspects []replica) (blocked []Blocked, decided bool) {
	leaders, followers, producers := map[int32]bool{}, map[int32]bool{}, map[int64]bool{}
	for _, r := range suspects {
		leaders[int32(r.Leader)], followers[r.broker], producers[r.Transaction.ProducerID] = true, true, true
	}
	// In this order, a transaction that ends meanwhile is not reported: its coordinator has it until the leader has
	// committed its marker, and in-sync followers have all that the leader had committed.
	coordinated, complete := s.askCoordinators(ctx, slices.Collect(maps.Keys(producers)))
	if !complete {
		return nil, false
	}
	led := map[partitionstate.Key]replica{}
	for _, r := range s.read(ctx, leaders, false) {
		if r.leads(s.image) {
			led[keyOf(r.Replica)] = r
		}
	}
	stuck := map[partitionstate.Key][]replica{}
	for _, r := range s.read(ctx, followers, true) {
		key := keyOf(r.Replica)
		if leader, found := led[key]; found && s.mayHangAlone(r) && r.isBehind(leader) {
			hasPartition := func(t Transaction) bool { return slices.Contains(t.Partitions[key.Topic], key.Index) }
			if id := r.Transaction.ProducerID; producers[id] && !slices.ContainsFunc(coordinated[id], hasPartition) {
				stuck[key] = append(stuck[key], r)
			}
		}
	}
	for _, replicas := range s.unknownToLeaders(ctx, stuck) {
		b := oldestOf(replicas)
		b.Overdue = &nodeapi.Overdue{Reason: hwv1alpha1.ReasonTransactionHanging, Message: "only followers have it open"}
		if states := coordinated[b.ProducerID]; len(states) > 0 {
			b.Overdue.TransactionalID = states[0].ID
		}
		blocked = append(blocked, b)
	}
	return blocked, s.allReachable(leaders) && s.allReachable(followers)
}

// isBehind reports whether a follower has all that its leader had committed, and yet an older open transaction.
func (r replica) isBehind(leader replica) bool {
	inSync := r.TopicID == leader.TopicID && r.LeaderEpoch == leader.LeaderEpoch &&
		slices.Contains(leader.ISR, ident.NodeID(r.broker)) && r.LogEndOffset >= leader.HighWatermark
	first := r.Transaction.FirstOffset
	return inSync && first < leader.LogStartOffset && (leader.Transaction == nil || first < leader.Transaction.FirstOffset)
}

// askCoordinators returns the states of the producers that a coordinator knows, and whether all coordinators responded.
// A producer can have several, because a deposed coordinator reports its old state until it learns of its successor.
func (s *search) askCoordinators(ctx context.Context, producers []int64) (known map[int64][]Transaction, complete bool) {
	probes, coordinators := coordinatorProbes(s.image), map[int32]bool{}
	for broker := range probes {
		coordinators[broker] = true
	}
	known = map[int64][]Transaction{}
	for broker, result := range session.EachNode(ctx, s.reachable(coordinators), func(ctx context.Context, broker int32) ([]Transaction, error) {
		return s.source.transactions(ctx, broker, probes[broker], producers)
	}) {
		if !s.failed(broker, result.Err) {
			for _, t := range result.Value {
				known[t.ProducerID] = append(known[t.ProducerID], t)
			}
		}
	}
	return known, s.allReachable(coordinators)
}

// coordinatorProbes returns a transactional id for each partition of the coordinators' topic, by its leader.
func coordinatorProbes(image *metadata.Image) map[int32][]string {
	topic, exists := image.Topic(coordinatortopic.Transactions)
	if !exists {
		return nil
	}
	probes, probed := map[int32][]string{}, map[int32]bool{}
	for n := 0; len(probed) < topic.NumPartitions(); n++ {
		id := "highwater-probe-" + strconv.Itoa(n)
		index := group.PartitionFor(id, int32(topic.NumPartitions()))
		if p, found := topic.Partition(index); found && !probed[index] {
			probes[int32(p.Leader)] = append(probes[int32(p.Leader)], id)
		}
		probed[index] = true
	}
	return probes
}

// unknownToLeaders returns, for each partition, the followers whose producer has no open transaction on the leader. A view
// has only the oldest transaction, and a marker would also abort the records that a younger one still has there.
func (s *search) unknownToLeaders(ctx context.Context, stuck map[partitionstate.Key][]replica) (partitions [][]replica) {
	led := map[int32][]partitionstate.Key{}
	for key, replicas := range stuck {
		led[int32(replicas[0].Leader)] = append(led[int32(replicas[0].Leader)], key)
	}
	for leader, open := range session.EachNode(ctx, slices.Collect(maps.Keys(led)), func(ctx context.Context, leader int32) (map[partitionstate.Key][]int64, error) {
		return s.source.openProducers(ctx, leader, led[leader])
	}) {
		if s.failed(leader, open.Err) {
			continue
		}
		for _, key := range led[leader] {
			replicas := slices.DeleteFunc(stuck[key], func(r replica) bool { return slices.Contains(open.Value[key], r.Transaction.ProducerID) })
			if len(replicas) > 0 {
				partitions = append(partitions, replicas)
			}
		}
	}
	return partitions
}

// oldestOf returns the oldest transaction of a partition's followers, with those that have it.
func oldestOf(followers []replica) Blocked {
	oldest := slices.MinFunc(followers, func(a, b replica) int { return cmp.Compare(a.Transaction.FirstOffset, b.Transaction.FirstOffset) })
	b := blockedBy(oldest.Replica)
	for _, r := range followers {
		if r.Transaction.ProducerID == b.ProducerID {
			b.Followers = append(b.Followers, r.broker)
		}
	}
	return b
}
