//go:build kafkadecode

package kafkadecode

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

// A node commits, aborts and leaves open one transaction with each protocol. The test needs make build.
func TestKafkaReadsOurTransactions(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	cluster, err := nodes.Start(nodes.Options{Bin: "../../bin", Dir: t.TempDir(), Voters: []int32{1}, Config: nodes.PageCache})
	must(err)
	defer cluster.Crash()
	node := cluster.Voters[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(node.External))
	must(err)
	defer client.Close()
	wait.Poll{Within: time.Minute, Every: 100 * time.Millisecond}.Must(t, "creating a topic", func() error {
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, "ledger")
		return err
	})
	ledger := workload.NewLedger(workload.LedgerPartition{Topic: "ledger"})
	defer ledger.Close()
	must(ledger.Connect(node.External))
	var producers []*workload.TransactionalProducer
	for _, protocol := range []workload.TransactionProtocol{workload.TV1, workload.TV2} {
		p, err := ledger.NewProducer(ctx, string(protocol), string(protocol), protocol, 10*time.Minute)
		must(err)
		must(errors.Join(p.Run(ctx, true), p.Run(ctx, false), p.Begin(ctx)))
		producers = append(producers, p)
	}
	must(ledger.CheckOpen(ctx))
	cluster.Stop()

	file := filepath.Join(t.TempDir(), "dump")
	t.Setenv("DUMP", file)
	mustDecode(t, node.DataDir())
	dump, err := os.ReadFile(file)
	must(err)
	// The first producer has the offsets 0 to 4, and the second 5 to 9.
	want := []string{
		`offset: 1 .*endTxnMarker: COMMIT`, `offset: 3 .*endTxnMarker: ABORT`, `offset: 6 .*endTxnMarker: COMMIT`, `offset: 8 .*endTxnMarker: ABORT`,
		`firstOffset: 2 lastOffset: 3 lastStableOffset: 4\b`, `firstOffset: 7 lastOffset: 8 lastStableOffset: 4\b`,
		`producerEpoch: 0 .*currentTxnFirstOffset: OptionalLong\[4\]`, `producerEpoch: 2 .*currentTxnFirstOffset: OptionalLong\[9\]`,
		`"transactionalId":"TV2".*"producerEpoch":1,.*"transactionStatus":2,.*"clientTransactionVersion":2`,
	}
	for _, p := range producers {
		for state := range 6 {
			want = append(want, fmt.Sprintf(`"transactionalId":"%s".*"transactionTimeoutMs":600000,"transactionStatus":%d,`, p.ID, state))
		}
		want = append(want, fmt.Sprintf(`"transactionalId":"%s".*"transactionStatus":1,.*\{"topic":"ledger","partitionIds":\[0\]\}`, p.ID))
	}
	for _, pattern := range want {
		if !regexp.MustCompile(pattern).Match(dump) {
			t.Errorf("Kafka's decoder printed no line that matches %s", pattern)
		}
	}
}
