package transactions

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/cli/partitionstate"
	"github.com/highwater-io/highwater/pkg/nodeapi"
)

func TestTransactionsShowTheirStateAndPartitions(t *testing.T) {
	open := transactionOf(kadm.DescribedTransaction{
		TxnID: "pay\x1b[2J", State: "Ongoing", Coordinator: 2, ProducerID: 7, ProducerEpoch: 3, TimeoutMillis: 60_000, StartTimestamp: 5000,
		Topics: kadm.TopicsSet{"orders": {0: {}, 2: {}}, "audit": {1: {}}},
	})
	var out strings.Builder
	renderList(&out, []Transaction{{ID: "idle", State: "Empty", ProducerID: 8}, open}, time.UnixMilli(47_000))
	renderTransaction(&out, open, time.UnixMilli(47_000))
	want := `TRANSACTIONAL-ID   STATE     PRODUCER   COORDINATOR   AGE   TIMEOUT   PARTITIONS
idle               Empty     8          0             -     -         0
pay\x1b[2J         Ongoing   7          2             42s   1m0s      3
Transactional id:   pay\x1b[2J
State:              Ongoing
Producer:           7 in epoch 3
Coordinator:        broker 2
Age:                42s
Timeout:            1m0s
Partitions:         audit:1 orders:0,2
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Error(diff)
	}
}

func TestOnlyAHangingTransactionThatNoCoordinatorHasIsAborted(t *testing.T) {
	const hanging = hwv1alpha1.ReasonTransactionHanging
	has := func(producer int64, state string, index int32) []Transaction {
		return []Transaction{{ID: "pay", ProducerID: producer, ProducerEpoch: new(int16(0)), State: state, Partitions: map[string][]int32{"orders": {index}}}}
	}
	for _, c := range []struct {
		reason   string
		known    []Transaction
		problems []string
		force    bool
		marked   bool
		want     string
	}{
		{reason: hanging},
		{reason: hanging, marked: true, force: true, want: "already has a marker"},
		{reason: hanging, known: has(7, "Ongoing", 2), want: "Stop its producer"},
		{reason: hanging, known: has(7, "Ongoing", 2), force: true},
		{reason: hanging, known: []Transaction{{ProducerID: 7, ProducerEpoch: new(int16(1)), State: "Ongoing"}}},
		{reason: hanging, known: has(7, "CompleteAbort", 2)},
		{reason: hanging, known: has(8, "Ongoing", 1)},
		{reason: hanging, known: has(7, "Ongoing", 1), want: "still has it open"},
		{reason: hanging, known: has(7, "PrepareCommit", 1), want: "is committing it"},
		{reason: hanging, known: has(7, "PrepareAbort", 1), want: "already aborting it"},
		{reason: hanging, known: has(7, "CompleteCommit", 2), want: "pass --force"},
		{reason: hanging, known: has(7, "CompleteCommit", 2), force: true},
		{reason: hanging, known: has(7, "Ongoing", 1), force: true, want: "still has it open"},
		{reason: hanging, problems: []string{"broker 1 is down"}, want: "broker 1 is down"},
		{reason: hwv1alpha1.ReasonCoordinatorUnavailable, want: "may still commit it"},
		{reason: hwv1alpha1.ReasonCoordinatorDelayed, want: "may still commit it"},
		{want: "does not report that it hangs"},
	} {
		b := Blocked{Key: partitionstate.Key{Topic: "orders", Index: 1}, Transaction: nodeapi.Transaction{ProducerID: 7, Marked: c.marked}}
		if c.reason != "" {
			b.Overdue = &nodeapi.Overdue{Reason: c.reason}
		}
		if got := obstacle(b, c.known, c.problems, c.force); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
