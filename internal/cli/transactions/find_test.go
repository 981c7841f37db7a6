package transactions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/kafka/coordinatortopic"
	"github.com/highwater-io/highwater/internal/kafka/mirrorlink"
	"github.com/highwater-io/highwater/internal/nodeapi"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/group"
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
	// coordinated is the response of every coordinator.
	coordinated session.NodeResult[[]Transaction]
	// open has the producers with an open transaction on the leader.
	open session.NodeResult[[]int64]
	// afterRead is optional.
	afterRead func()
}

func (f *fakeBrokers) views(_ context.Context, brokers []int32, _ bool) session.Views {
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

func (f *fakeBrokers) transactions(context.Context, int32, []string, []int64) ([]Transaction, error) {
	return f.coordinated.Value, f.coordinated.Err
}

func (f *fakeBrokers) openProducers(_ context.Context, _ int32, partitions []partitionstate.Key) (map[partitionstate.Key][]int64, error) {
	return map[partitionstate.Key][]int64{partitions[0]: f.open.Value}, f.open.Err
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
	report := hangingReport(find(t.Context(), orders(), []int32{0, 1, 2}, &brokers), 1)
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
	coordinator := func(broker ident.NodeID, err error, partitions ...int32) func(*state) {
		return func(s *state) {
			s.image = imagetest.With(s.image, &metadata.TopicRecord{Name: coordinatortopic.Transactions, TopicID: ident.UUID{2}})
			s.image = imagetest.With(s.image, &metadata.PartitionRecord{TopicID: ident.UUID{2}, Replicas: []ident.NodeID{2}, Leader: broker})
			if s.coordinated.Err = err; err == nil {
				s.coordinated.Value = []Transaction{{ID: "pay", ProducerID: 7, Partitions: map[string][]int32{"orders": partitions}}}
			}
		}
	}
	const hanging = "TransactionHanging[1]"
	for _, c := range []struct {
		name   string
		change func(*state)
		want   string
		reads  int
	}{
		{"the leader has none", func(*state) {}, hanging, 3},
		{"the leader has a later one", func(s *state) { s.leader.Transaction = open(8, 50) }, hanging, 3},
		{"2 followers have it", func(s *state) { s.replicas[2][0].Transaction = open(7, 5) }, "TransactionHanging[1 2]", 3},
		{"another follower has an older one", func(s *state) { s.replicas[2][0].Transaction = open(8, 5) }, "TransactionHanging[2]", 3},
		{"its coordinator has it", coordinator(2, nil, 0), "", 3},
		{"its coordinator has other partitions", coordinator(2, nil, 1), hanging + "pay", 3},
		{"a deposed coordinator has an older state", func(s *state) {
			coordinator(2, nil, 0)(s)
			stale := Transaction{ID: "pay", ProducerID: 7}
			s.coordinated.Value = []Transaction{stale, s.coordinated.Value[0], stale}
		}, "", 3},
		{"a coordinator fails", coordinator(2, errors.New("loading")), "unchecked 2?", 1},
		{"a coordinator is offline", coordinator(ident.NoNode, nil, 0), "?", 1},
		{"the topic is promoted", link(mirrorlink.Promoted), hanging, 3},
		{"the topic is mirrored", link(mirrorlink.Copying), "", 1},
		{"its first record exists", func(s *state) { s.follower.Transaction = open(7, 30) }, "", 1},
		{"it has a marker", func(s *state) { s.follower.Transaction.Marked = true }, "", 1},
		{"the leader has it", func(s *state) { s.leader.Transaction = open(7, 10) }, "", 3},
		{"the leader has its later records", func(s *state) { s.leader.Transaction, s.open.Value = open(8, 40), []int64{8, 7} }, "", 3},
		{"the leader does not list its producers", func(s *state) { s.open.Err = errNoPartition }, "unchecked 0?", 3},
		{"the leader has an older one", func(s *state) { s.leader.Transaction = open(8, 5) }, "", 3},
		{"the follower may lack the marker", func(s *state) { s.follower.LogEndOffset = 89 }, "", 3},
		{"the follower is out of sync", func(s *state) { s.leader.ISR = []ident.NodeID{0, 2} }, "", 3},
		{"the leader has changed", func(s *state) { s.follower.LeaderEpoch++ }, "", 3},
		{"the leader is down", func(s *state) { delete(s.replicas, 0) }, "unchecked 0?", 3},
		{"it ends between the reads", func(s *state) { s.afterRead = func() { s.follower.Transaction = nil } }, "", 3},
	} {
		brokers := &fakeBrokers{replicas: map[int32][]nodeapi.Replica{
			0: {replicaOf(0, nodeapi.RoleLeader, nil)},
			1: {replicaOf(0, nodeapi.RoleFollower, open(7, 10))},
			2: {replicaOf(0, nodeapi.RoleFollower, nil)},
		}}
		s := state{brokers, orders(), &brokers.replicas[0][0], &brokers.replicas[1][0]}
		c.change(&s)
		got := ""
		findings := find(t.Context(), s.image, []int32{0, 1, 2}, brokers)
		for broker := range findings.Errors {
			got += fmt.Sprint("unchecked ", broker)
		}
		if findings.Undecided {
			got += "?"
		}
		for _, b := range findings.Partitions {
			got += fmt.Sprintf("%s%v%s", b.Overdue.Reason, b.Followers, b.Overdue.TransactionalID)
		}
		if got != c.want || brokers.reads != c.reads {
			t.Errorf("%s: got %q in %d reads, want %q in %d", c.name, got, brokers.reads, c.want, c.reads)
		}
	}
}

func TestEveryPartitionOfTheStateTopicHasAProbe(t *testing.T) {
	const partitions = 1000
	image := imagetest.With(metadata.Empty(), &metadata.TopicRecord{Name: coordinatortopic.Transactions, TopicID: ident.UUID{2}})
	for index := range int32(partitions) {
		image = imagetest.With(image, &metadata.PartitionRecord{TopicID: ident.UUID{2}, PartitionID: index, Leader: ident.NodeID(index)})
	}
	probes := coordinatorProbes(image)
	for broker := range int32(partitions) {
		if ids := probes[broker]; len(ids) != 1 || group.PartitionFor(ids[0], partitions) != broker {
			t.Fatalf("broker %d has the probes %q", broker, ids)
		}
	}
}

// movingCoordinator has no ids. Each element is its error for the ids of one DescribeTransactions request.
type movingCoordinator []*kerr.Error

func (m *movingCoordinator) Request(_ context.Context, request kmsg.Request) (kmsg.Response, error) {
	response := request.ResponseKind()
	if described, ok := response.(*kmsg.DescribeTransactionsResponse); ok {
		described.TransactionStates = []kmsg.DescribeTransactionsResponseTransactionState{{ErrorCode: (*m)[0].Code}}
		*m = (*m)[1:]
	}
	return response, nil
}

func TestAnEmptyListCountsOnlyIfTheBrokerCoordinatesThroughout(t *testing.T) {
	absent, moved := kerr.TransactionalIDNotFound, kerr.NotCoordinator
	for _, c := range []struct {
		broker movingCoordinator
		want   error
	}{{movingCoordinator{absent, absent}, nil}, {movingCoordinator{moved, absent}, moved}, {movingCoordinator{absent, moved}, moved}} {
		if found, err := listCoordinated(t.Context(), &c.broker, []string{"probe"}, []int64{7}); len(found) > 0 || !errors.Is(err, c.want) {
			t.Errorf("got %v and %v, want the error %v", found, err, c.want)
		}
	}
}
