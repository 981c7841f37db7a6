package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/ident"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/txn"
)

// withEachProtocol runs a test on 3 brokers, with the client option that selects the old protocol or TV2.
func withEachProtocol(t *testing.T, test func(ctx context.Context, c *testCluster, protocol kgo.Opt)) {
	for name, versions := range map[string]*kversion.Versions{"old": kversion.V3_7_0(), "TV2": kversion.Stable()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, 3)
			c.waitReady(1000, 0, 1, 2)
			c.createTopic("orders", 1, 3, nil)
			ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(time.Minute))
			defer cancel()
			test(ctx, c, kgo.MaxVersions(versions))
		})
	}
}

func (c *testCluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// beginWith begins a transaction and writes a value to orders.
func (c *testCluster) beginWith(ctx context.Context, producer *kgo.Client, value string) {
	c.t.Helper()
	c.must(producer.BeginTransaction())
	c.must(producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr())
}

// expectCommitted checks the first values that a read_committed consumer of a topic receives.
func (c *testCluster) expectCommitted(ctx context.Context, topic string, want ...string) {
	c.t.Helper()
	consumer := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("read %q from %s, want %q", got, topic, want)
	}
}

func (c *testCluster) expectStableOffset(ctx context.Context, want int64) {
	c.t.Helper()
	admin := kadm.NewClient(c.client())
	c.eventually("the last stable offset is "+strconv.FormatInt(want, 10), func() error {
		listed, err := admin.ListCommittedOffsets(ctx, "orders")
		if got, _ := listed.Lookup("orders", 0); err != nil || got.Err != nil || got.Offset != want {
			return fmt.Errorf("got %+v, %w", got, err)
		}
		return nil
	})
}

func TestOpenTransactionOutlivesItsCoordinator(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, c *testCluster, protocol kgo.Opt) {
		producer := c.client(protocol, kgo.TransactionalID("payments"))
		c.beginWith(ctx, producer, "aborted")
		c.must(producer.EndTransaction(ctx, kgo.TryAbort))
		c.beginWith(ctx, producer, "committed")
		c.expectStableOffset(ctx, 2)

		described, err := kadm.NewClient(c.client()).DescribeTransactions(ctx, "payments")
		if d := described["payments"]; err != nil || d.State != "Ongoing" || !d.Topics.Lookup("orders", 0) {
			c.t.Fatalf("described %+v, %v", d, err)
		}
		c.must(c.stop(ident.NodeID(described["payments"].Coordinator)))
		c.must(producer.EndTransaction(ctx, kgo.TryCommit))
		c.expectStableOffset(ctx, 4)
		c.expectCommitted(ctx, "orders", "committed")
	})
}

// produceErrors is a client's logger. It keeps the lines that report NOT_ENOUGH_REPLICAS, which the client only retries.
type produceErrors struct{ lines chan string }

func (produceErrors) Level() kgo.LogLevel { return kgo.LogLevelDebug }

func (p produceErrors) Log(_ kgo.LogLevel, message string, fields ...any) {
	if line := fmt.Sprint(message, fields); strings.Contains(line, kerr.NotEnoughReplicas.Message) {
		select {
		case p.lines <- line:
		default:
		}
	}
}

func TestTransactionsWithoutAPauseAreVerifiedOnce(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, c *testCluster, protocol kgo.Opt) {
		rejected := produceErrors{make(chan string, 1)}
		producer := c.client(protocol, kgo.TransactionalID("payments"), kgo.WithLogger(rejected))
		const transactions = 50
		for range transactions {
			c.beginWith(ctx, producer, "value")
			c.must(producer.EndTransaction(ctx, kgo.TryCommit))
			if len(rejected.lines) > 0 {
				c.t.Fatal(<-rejected.lines)
			}
		}
		c.expectStableOffset(ctx, 2*transactions)
	})
}

func TestSuccessorFencesAProducerAndAbortsItsTransaction(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, c *testCluster, protocol kgo.Opt) {
		zombie, successor := c.client(protocol, kgo.TransactionalID("payments")), c.client(protocol, kgo.TransactionalID("payments"))
		c.beginWith(ctx, zombie, "zombie")
		c.beginWith(ctx, successor, "successor")
		if err := zombie.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
			c.t.Fatalf("the zombie's commit: %v", err)
		}
		c.must(successor.EndTransaction(ctx, kgo.TryCommit))
		c.expectCommitted(ctx, "orders", "successor")
	})
}

// KAFKA-19690: Streams survives INVALID_PRODUCER_EPOCH, but not INVALID_TXN_STATE.
func TestProduceAfterATimeoutGetsInvalidProducerEpoch(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, c *testCluster, protocol kgo.Opt) {
		producer := c.client(protocol, kgo.TransactionalID("payments"), kgo.TransactionTimeout(wait.Scaled(2*time.Second)))
		c.beginWith(ctx, producer, "abandoned")
		c.expectStableOffset(ctx, 2)
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr(); !errors.Is(err, kerr.InvalidProducerEpoch) {
			c.t.Fatalf("a late record: %v", err)
		}
		c.produce(c.client(), "orders", 0, 1)
		c.expectCommitted(ctx, "orders", "record-0")
	})
}

func TestTimedOutTransactionDoesNotContinueAfterItsRecordsAreDeleted(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, c *testCluster, protocol kgo.Opt) {
		producer := c.client(protocol, kgo.TransactionalID("payments"), kgo.TransactionTimeout(wait.Scaled(2*time.Second)))
		c.beginWith(ctx, producer, "first half")
		c.expectStableOffset(ctx, 2)
		var below kadm.Offsets
		below.AddOffset("orders", 0, 2, -1)
		deleted, err := kadm.NewClient(c.client()).DeleteRecords(ctx, below)
		c.must(errors.Join(err, deleted.Error()))
		err = producer.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("second half")}).FirstErr()
		if !errors.Is(err, kerr.InvalidProducerEpoch) {
			c.t.Fatalf("the second half of the aborted transaction: %v", err)
		}
	})
}

func TestOffsetsCommitAndAbortWithTheirRecords(t *testing.T) {
	withEachProtocol(t, func(ctx context.Context, c *testCluster, protocol kgo.Opt) {
		c.createTopic("invoices", 1, 3, nil)
		c.produce(c.client(), "orders", 0, 3)
		// Each session copies one record. The second aborts, so the third must receive that record again.
		for _, outcome := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit, kgo.TryCommit} {
			session, err := kgo.NewGroupTransactSession(slices.Concat(c.client().Opts(), []kgo.Opt{
				protocol, kgo.TransactionalID("copier"), kgo.ConsumerGroup("copiers"), kgo.ConsumeTopics("orders"), kgo.InstanceID("copier"),
			})...)
			c.must(err)
			records := session.PollRecords(ctx, 1).Records()
			c.must(errors.Join(ctx.Err(), session.Begin()))
			c.must(session.ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: records[0].Value}).FirstErr())
			committed, err := session.End(ctx, outcome)
			if session.Close(); err != nil || committed != bool(outcome) {
				c.t.Fatalf("committed is %t, %v", committed, err)
			}
		}
		c.expectCommitted(ctx, "invoices", "record-0", "record-1", "record-2")
	})
}

func TestOnlyTheFeatureLevelAdmitsTransactions(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 1)
	c.waitReady(1000, 0)
	client := c.client()
	const upgrade, safeDowngrade, unsafeDowngrade = 1, 2, 3
	expectLevel := func(level int16, kind int8, want error) {
		t.Helper()
		req := kmsg.NewPtrUpdateFeaturesRequest()
		req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: metadata.FeatureTransaction, MaxVersionLevel: level, UpgradeType: kind}}
		resp, err := req.RequestWith(t.Context(), client)
		if c.must(err); !errors.Is(kerr.ErrorForCode(resp.ErrorCode), want) {
			t.Fatalf("level %d: %+v, want %v", level, resp, want)
		}
	}
	expectLevel(0, safeDowngrade, nil)
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, txn.Topic); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("creating the state topic at level 0: %v", err)
	}
	expectLevel(2, upgrade, nil)
	c.createTopic(txn.Topic, 1, 1, nil)
	expectLevel(0, safeDowngrade, kerr.InvalidUpdateVersion)
	expectLevel(0, unsafeDowngrade, nil)
}
