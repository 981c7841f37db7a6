package transactions

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// Blocked is a partition with its oldest open transaction.
type Blocked struct {
	partitionstate.Key
	Leader        int32        `json:"leader"`
	HighWatermark ident.Offset `json:"highWatermark"`
	nodeapi.Transaction
	// Followers has the brokers on which the transaction is open, if the leader does not have it.
	Followers []int32 `json:"followers,omitempty"`
}

func keyOf(r *nodeapi.Replica) partitionstate.Key {
	return partitionstate.Key{Topic: r.Topic, Index: r.Index}
}

func blockedBy(r *nodeapi.Replica) Blocked {
	return Blocked{Key: keyOf(r), Leader: int32(r.Leader), HighWatermark: r.HighWatermark, Transaction: *r.Transaction}
}

func (b Blocked) hangs() bool {
	return b.Overdue != nil && b.Overdue.Reason == hwv1alpha1.ReasonTransactionHanging
}

// Findings are the overdue transactions that a set of brokers has.
type Findings struct {
	// Partitions has one entry for each blocked partition, ordered by topic and index.
	Partitions []Blocked
	// Errors has the brokers that could not be checked.
	Errors map[int32]error
}

// viewer is session.Cluster.Views with its context.
type viewer func(brokers []int32, query url.Values) session.Views

// Find returns the overdue transactions that leaders report, and those that hang only on followers.
func Find(ctx context.Context, c *session.Cluster, image *metadata.Image, brokers []int32) Findings {
	return find(image, brokers, func(brokers []int32, query url.Values) session.Views { return c.Views(ctx, brokers, query) })
}

func find(image *metadata.Image, brokers []int32, view viewer) Findings {
	findings := Findings{Partitions: []Blocked{}, Errors: map[int32]error{}}
	read := func(brokers []int32, query url.Values) (all []replica) {
		views := view(brokers, query)
		for _, broker := range slices.Sorted(maps.Keys(views)) {
			if err := views[broker].Err; err != nil {
				findings.Errors[broker] = err
			}
			for i := range views[broker].Value.Replicas {
				all = append(all, replica{broker, &views[broker].Value.Replicas[i]})
			}
		}
		return all
	}

	overdue := url.Values{"overdue": {"true"}}
	blocked := map[partitionstate.Key]Blocked{}
	leaders, followers := map[int32]bool{}, map[int32]bool{}
	for _, r := range read(brokers, overdue) {
		if r.Transaction != nil && r.Transaction.Overdue != nil && r.leads(image) {
			blocked[keyOf(r.Replica)] = blockedBy(r.Replica)
		} else if r.mayHangAlone(image) {
			leaders[int32(r.Leader)], followers[r.broker] = true, true
		}
	}
	if len(followers) > 0 {
		// The followers are read again after their leaders, so that they have each marker that the leaders had committed.
		led := read(slices.Collect(maps.Keys(leaders)), nil)
		for key, b := range hangingOnFollowers(image, led, read(slices.Collect(maps.Keys(followers)), overdue)) {
			if _, found := blocked[key]; !found {
				blocked[key] = b
			}
		}
	}
	findings.Partitions = slices.AppendSeq(findings.Partitions, maps.Values(blocked))
	slices.SortFunc(findings.Partitions, func(a, b Blocked) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index)) })
	return findings
}

// hangingOnFollowers returns the oldest transaction of each partition that followers have open and the leader does not.
//
// That happens once all records of an open transaction are deleted: a replica that starts later never sees it, and in a
// promoted topic, only release 0.3.0 remembers it. No broker reports it, because only leaders look for overdue transactions.
func hangingOnFollowers(image *metadata.Image, leaders, followers []replica) map[partitionstate.Key]Blocked {
	led, blocked := map[partitionstate.Key]replica{}, map[partitionstate.Key]Blocked{}
	for _, r := range leaders {
		if r.leads(image) {
			led[keyOf(r.Replica)] = r
		}
	}
	for _, r := range followers {
		key := keyOf(r.Replica)
		if leader, found := led[key]; !found || !r.mayHangAlone(image) || !r.hangsWithout(leader) {
			continue
		}
		b, found := blocked[key]
		if !found || r.Transaction.FirstOffset < b.FirstOffset {
			b = blockedBy(r.Replica)
			b.Overdue = &nodeapi.Overdue{
				Reason: hwv1alpha1.ReasonTransactionHanging, Message: "its records are deleted, and only followers have it open",
			}
		}
		if r.Transaction.ProducerID == b.ProducerID {
			b.Followers = append(b.Followers, r.broker)
		}
		blocked[key] = b
	}
	return blocked
}

// replica is a broker's view of one of its replicas.
type replica struct {
	broker int32
	*nodeapi.Replica
}

// leads reports whether the replica leads both in its own view and in the metadata.
func (r replica) leads(image *metadata.Image) bool {
	topic, found := image.TopicByID(r.TopicID)
	if !found || r.Role != nodeapi.RoleLeader {
		return false
	}
	p, found := topic.Partition(r.Index)
	return found && int32(p.Leader) == r.broker
}

// mayHangAlone is false for a mirrored topic, whose transactions belong to the source's coordinators.
func (r replica) mayHangAlone(image *metadata.Image) bool {
	return r.FollowsDeletedTransaction() && !mirrorlink.Of(image, r.Topic).ReadOnly()
}

// hangsWithout reports whether a follower has all that its leader had committed, and yet an older open transaction.
func (r replica) hangsWithout(leader replica) bool {
	inSync := r.TopicID == leader.TopicID && r.LeaderEpoch == leader.LeaderEpoch &&
		slices.Contains(leader.ISR, ident.NodeID(r.broker)) && r.LogEndOffset >= leader.HighWatermark
	own, leaders := r.Transaction, leader.Transaction
	return inSync && own.FirstOffset < leader.LogStartOffset &&
		(leaders == nil || leaders.ProducerID != own.ProducerID && leaders.FirstOffset > own.FirstOffset)
}
