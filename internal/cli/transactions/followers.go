package transactions

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/controllers/specs"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
)

// mayHangAlone is false for a mirrored topic, whose transactions belong to the source's coordinators.
func (s *search) mayHangAlone(r replica) bool {
	return r.FollowsDeletedTransaction() && !mirrorlink.Of(s.image, r.Topic).ReadOnly()
}

// hangingOnFollowers returns the oldest transaction of each partition that followers have open and the leader does not.
//
// That happens once all records of an open transaction are deleted: a replica that starts later never sees it, and in a
// promoted topic, only release 0.3.0 remembers it. No broker reports it, because only leaders look for overdue transactions.
func (s *search) hangingOnFollowers(suspects []replica) (blocked []Blocked) {
	leaders, followers, producers := map[int32]bool{}, map[int32]bool{}, map[int64]bool{}
	for _, r := range suspects {
		leaders[int32(r.Leader)], followers[r.broker], producers[r.Transaction.ProducerID] = true, true, true
	}
	// In this order, a transaction that ends meanwhile is not reported: its coordinator has it until the leader has
	// committed its marker, and in-sync followers have all that the leader had committed.
	coordinated, complete := s.askCoordinators(slices.Collect(maps.Keys(producers)))
	led := map[partitionstate.Key]replica{}
	for _, r := range s.read(leaders, false) {
		if r.leads(s.image) {
			led[keyOf(r.Replica)] = r
		}
	}
	stuck := map[partitionstate.Key][]replica{}
	for _, r := range s.read(followers, true) {
		key := keyOf(r.Replica)
		if leader, found := led[key]; found && s.mayHangAlone(r) && r.hangsWithout(leader) {
			id := r.Transaction.ProducerID
			if producers[id] && !slices.Contains(coordinated[id].Partitions[key.Topic], key.Index) {
				stuck[key] = append(stuck[key], r)
			}
		}
	}

	for _, replicas := range stuck {
		b := blockedBy(slices.MinFunc(replicas, func(a, b replica) int { return cmp.Compare(a.Transaction.FirstOffset, b.Transaction.FirstOffset) }).Replica)
		for _, r := range replicas {
			if r.Transaction.ProducerID == b.ProducerID {
				b.Followers = append(b.Followers, r.broker)
			}
		}
		t, known := coordinated[b.ProducerID]
		b.Overdue = &nodeapi.Overdue{Reason: hwv1alpha1.ReasonTransactionHanging, Message: "only followers have it open", TransactionalID: t.ID}
		if !known && !complete {
			b.Overdue.Reason = hwv1alpha1.ReasonCoordinatorUnavailable
		}
		blocked = append(blocked, b)
	}
	return blocked
}

// hangsWithout reports whether a follower has all that its leader had committed, and yet an older open transaction.
func (r replica) hangsWithout(leader replica) bool {
	inSync := r.TopicID == leader.TopicID && r.LeaderEpoch == leader.LeaderEpoch &&
		slices.Contains(leader.ISR, ident.NodeID(r.broker)) && r.LogEndOffset >= leader.HighWatermark
	own, leaders := r.Transaction, leader.Transaction
	return inSync && own.FirstOffset < leader.LogStartOffset &&
		(leaders == nil || leaders.ProducerID != own.ProducerID && leaders.FirstOffset > own.FirstOffset)
}

// askCoordinators returns the state of the producers that a coordinator knows, and whether all coordinators responded.
func (s *search) askCoordinators(producers []int64) (known map[int64]Transaction, complete bool) {
	coordinators := map[int32]bool{}
	if topic, exists := s.image.Topic(coordinatortopic.Transactions); exists {
		for _, p := range topic.Partitions() {
			coordinators[int32(p.Leader)] = true
		}
	}
	reachable := s.reachable(coordinators)
	known, complete = map[int64]Transaction{}, len(reachable) == len(coordinators)
	for _, result := range s.source.transactions(reachable, producers) {
		complete = complete && result.Err == nil
		for _, t := range result.Value {
			known[t.ProducerID] = t
		}
	}
	return known, complete
}

// describeAsViewer queries one coordinator on its INTERNAL listener, where no ACL hides a transactional id.
func describeAsViewer(ctx context.Context, c *session.Cluster, broker int32, producers []int64) (all []Transaction, _ error) {
	conn, err := c.Dialer.Dial(ctx, c.Address(broker, specs.PortInternal))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	listed, err := (&kmsg.ListTransactionsRequest{ProducerIDFilters: producers, DurationFilterMillis: -1}).RequestWith(ctx, conn)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, t := range listed.TransactionStates {
		ids = append(ids, t.TransactionalID)
	}
	for ids := range slices.Chunk(ids, idsPerRequest) {
		described, err := (&kmsg.DescribeTransactionsRequest{TransactionalIDs: ids}).RequestWith(ctx, conn)
		if err != nil {
			return nil, err
		}
		for _, d := range described.TransactionStates {
			if err := kerr.ErrorForCode(d.ErrorCode); err != nil {
				return nil, err
			}
			t := Transaction{ID: d.TransactionalID, ProducerID: d.ProducerID, Partitions: map[string][]int32{}}
			for _, topic := range d.Topics {
				t.Partitions[topic.Topic] = topic.Partitions
			}
			all = append(all, t)
		}
	}
	return all, kerr.ErrorForCode(listed.ErrorCode)
}
