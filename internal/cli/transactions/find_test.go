package transactions

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/session"
	"github.com/highwater-io/highwater/internal/testkit/imagetest"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/nodeapi"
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

func viewsOf(replicas map[int32][]nodeapi.Replica) session.Views {
	views := session.Views{}
	for broker, list := range replicas {
		views[broker] = session.NodeResult[nodeapi.Broker]{Value: nodeapi.Broker{Replicas: list}}
	}
	return views
}

func hangs(producer int64, first ident.Offset) *nodeapi.Transaction {
	return &nodeapi.Transaction{ProducerID: producer, FirstOffset: first, Overdue: &nodeapi.Overdue{Reason: hwv1alpha1.ReasonTransactionHanging}}
}

func TestHangingListsTheFindingsOfCurrentLeadersAndOfFollowers(t *testing.T) {
	overdue := hangs(7, 40)
	overdue.ProducerEpoch, overdue.Overdue.TransactionalID = 2, "pay\n"
	views := viewsOf(map[int32][]nodeapi.Replica{
		0: {
			replicaOf(0, nodeapi.RoleLeader, &nodeapi.Transaction{FirstOffset: 40}),
			replicaOf(1, nodeapi.RoleLeader, overdue), replicaOf(2, nodeapi.RoleLeader, overdue),
		},
		2: {replicaOf(0, nodeapi.RoleFollower, hangs(8, 10))},
	})
	views[1] = session.NodeResult[nodeapi.Broker]{Err: errors.New("timeout")}
	report := hangingReport(findingsOf(orders(), views), 1)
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

func TestAPartitionHasTheLeadersFindingOrTheOldestOfItsFollowers(t *testing.T) {
	for name, c := range map[string]struct {
		byBroker map[int32]*nodeapi.Transaction // Broker 0 leads, and broker 3 is not in sync.
		want     string
	}{
		"2 followers have it":               {map[int32]*nodeapi.Transaction{1: hangs(7, 10), 2: hangs(7, 10)}, "7[1 2]"},
		"another follower has an older one": {map[int32]*nodeapi.Transaction{1: hangs(7, 10), 2: hangs(8, 5)}, "8[2]"},
		"the leader has a later one":        {map[int32]*nodeapi.Transaction{0: hangs(8, 50), 1: hangs(7, 10)}, "8[]"},
		"the follower is out of sync":       {map[int32]*nodeapi.Transaction{3: hangs(7, 10)}, ""},
	} {
		replicas := map[int32][]nodeapi.Replica{}
		for broker, open := range c.byBroker {
			replicas[broker] = []nodeapi.Replica{replicaOf(0, "", open)}
		}
		got := ""
		for _, b := range findingsOf(orders(), viewsOf(replicas)).Partitions {
			got += fmt.Sprintf("%d%v", b.ProducerID, b.Followers)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
