package transactions

import (
	"errors"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
)

// orders returns an image in which broker 0 leads orders/0 and orders/1, and broker 1 leads orders/2.
func orders() *metadata.Image {
	image := imagetest.With(metadata.Empty(), &metadata.TopicRecord{Name: "orders", TopicID: ident.UUID{1}})
	for index := range int32(3) {
		all := []ident.NodeID{0, 1, 2}
		image = imagetest.With(image, &metadata.PartitionRecord{
			TopicID: ident.UUID{1}, PartitionID: index, Replicas: all, ISR: all, Leader: ident.NodeID(index / 2),
		})
	}
	return image
}

func replicaOf(index int32, role string, t *nodeapi.Transaction) nodeapi.Replica {
	return nodeapi.Replica{
		Topic: "orders", TopicID: ident.UUID{1}, Index: index, Role: role, ISR: []ident.NodeID{0, 1, 2},
		LogStartOffset: 30, HighWatermark: 90, LogEndOffset: 90, Transaction: t,
	}
}

// fakeBrokers respond with all their replicas, like release 0.3.0.
type fakeBrokers struct {
	replicas map[int32][]nodeapi.Replica
	reads    int
	// afterRead is optional.
	afterRead func()
}

func (f *fakeBrokers) view(brokers []int32, _ url.Values) session.Views {
	views := session.Views{}
	for _, broker := range brokers {
		if replicas, up := f.replicas[broker]; up {
			views[broker] = session.NodeResult[nodeapi.Broker]{Value: nodeapi.Broker{Replicas: slices.Clone(replicas)}}
		} else {
			views[broker] = session.NodeResult[nodeapi.Broker]{Err: errors.New("timeout")}
		}
	}
	if f.reads++; f.afterRead != nil {
		f.afterRead()
	}
	return views
}

func TestHangingListsTheFindingsOfCurrentLeadersAndOfFollowers(t *testing.T) {
	overdue := &nodeapi.Transaction{
		ProducerID: 7, ProducerEpoch: 2, FirstOffset: 40,
		Overdue: &nodeapi.Overdue{Reason: hwv1alpha1.ReasonTransactionHanging, TransactionalID: "pay\n"},
	}
	brokers := fakeBrokers{replicas: map[int32][]nodeapi.Replica{
		0: {
			replicaOf(0, nodeapi.RoleLeader, &nodeapi.Transaction{FirstOffset: 40}),
			replicaOf(1, nodeapi.RoleLeader, overdue), replicaOf(2, nodeapi.RoleLeader, overdue),
		},
		2: {replicaOf(0, nodeapi.RoleFollower, &nodeapi.Transaction{ProducerID: 8, FirstOffset: 10})},
	}}
	report := hangingReport(find(orders(), []int32{0, 1, 2}, brokers.view), 1)
	var out strings.Builder
	report.render(&out, "abort")
	want := `PARTITION   LEADER   PRODUCER   EPOCH   FIRST-OFFSET   HIGH-WATERMARK   REASON               TRANSACTIONAL-ID
orders/0    0        8          0       10             90               TransactionHanging   -
orders/1    0        7          2       40             90               TransactionHanging   pay\n
The transaction in orders/0 is open only on followers (2), where it blocks consumers with client.rack.

To abort a hanging transaction, run: abort
`
	if diff := cmp.Diff(want, out.String()); diff != "" || len(report.Problems) != 2 {
		t.Errorf("%s\nproblems: %q", diff, report.Problems)
	}
}

func TestATransactionHangsOnFollowersOnlyIfTheirLeaderHasPassedIt(t *testing.T) {
	type state struct {
		*fakeBrokers
		image            *metadata.Image
		leader, follower *nodeapi.Replica // On brokers 0 and 1. Broker 2 has no transaction.
	}
	open := func(producer int64, first ident.Offset) *nodeapi.Transaction {
		return &nodeapi.Transaction{ProducerID: producer, FirstOffset: first}
	}
	link := func(to mirrorlink.State) func(*state) {
		return func(s *state) {
			s.image = imagetest.WithConfig(s.image, "orders", mirrorlink.ConfigName, mirrorlink.Link{Mirror: "m", State: to}.String())
		}
	}
	for _, c := range []struct {
		name   string
		change func(*state)
		want   []int32
		reads  int
	}{
		{"the leader has none", func(*state) {}, []int32{1}, 3},
		{"the leader has a later one", func(s *state) { s.leader.Transaction = open(8, 50) }, []int32{1}, 3},
		{"2 followers have it", func(s *state) { s.replicas[2][0].Transaction = open(7, 10) }, []int32{1, 2}, 3},
		{"another follower has an older one", func(s *state) { s.replicas[2][0].Transaction = open(8, 5) }, []int32{2}, 3},
		{"the topic is promoted", link(mirrorlink.Promoted), []int32{1}, 3},
		{"the topic is mirrored", link(mirrorlink.Copying), nil, 1},
		{"its first record exists", func(s *state) { s.follower.Transaction = open(7, 30) }, nil, 1},
		{"it has a marker", func(s *state) { s.follower.Transaction.Marked = true }, nil, 1},
		{"the leader has it", func(s *state) { s.leader.Transaction = open(7, 10) }, nil, 3},
		{"the leader has its later records", func(s *state) { s.leader.Transaction = open(7, 50) }, nil, 3},
		{"the leader has an older one", func(s *state) { s.leader.Transaction = open(8, 5) }, nil, 3},
		{"the follower may lack the marker", func(s *state) { s.follower.LogEndOffset = 89 }, nil, 3},
		{"the follower is out of sync", func(s *state) { s.leader.ISR = []ident.NodeID{0, 2} }, nil, 3},
		{"the leader has changed", func(s *state) { s.follower.LeaderEpoch++ }, nil, 3},
		{"the leader is down", func(s *state) { delete(s.replicas, 0) }, nil, 3},
		{"it ends between the reads", func(s *state) { s.afterRead = func() { s.follower.Transaction = nil } }, nil, 3},
	} {
		brokers := &fakeBrokers{replicas: map[int32][]nodeapi.Replica{
			0: {replicaOf(0, nodeapi.RoleLeader, nil)},
			1: {replicaOf(0, nodeapi.RoleFollower, open(7, 10))},
			2: {replicaOf(0, nodeapi.RoleFollower, nil)},
		}}
		s := state{brokers, orders(), &brokers.replicas[0][0], &brokers.replicas[1][0]}
		c.change(&s)
		var got []int32
		for _, b := range find(s.image, []int32{0, 1, 2}, brokers.view).Partitions {
			got = append(got, b.Followers...)
		}
		if !slices.Equal(got, c.want) || brokers.reads != c.reads {
			t.Errorf("%s: got followers %v in %d reads, want %v in %d", c.name, got, brokers.reads, c.want, c.reads)
		}
	}
}
