package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/pkg/kafka/coordinatortopic"
)

// runTransactionTools runs kafka-transactions on open transactions of the harness's own producers.
func runTransactionTools(t *trial) {
	t.version = t.kafkaVersion()
	const (
		tool        = "kafka-transactions @ "
		topic       = "held"
		producers   = tool + "describe-producers --topic held --partition 0"
		findHanging = tool + "find-hanging --topic held --max-transaction-timeout 0"
		onlyHeader  = `^\w+[^\n]*\n$`
	)
	step := func(name string, actions ...func() error) { t.step(name, func() error { return inOrder(actions...) }) }
	open := func(id string) func() error { return func() error { return t.abandonTransaction(id, topic) } }
	describe := t.tool(tool+"describe --transactional-id first", `\n\d\s+first\s+\d+\s+0\s+Ongoing\s+600000\s+\d{13}\s+\d+\s+held-0\s*$`)
	// aborted checks that no transaction holds back the record that follows it.
	var visible []string
	aborted := func() error {
		visible = append(visible, fmt.Sprint(len(visible)))
		if err := errors.Join(t.write(t.ctx, topic, visible[len(visible)-1:]), t.awaitStable(topic)); err != nil {
			return err
		}
		values, err := t.awaitCommitted(topic)
		if err == nil && !slices.Equal(values, visible) {
			return fmt.Errorf("a read_committed consumer received %q instead of %q", values, visible)
		}
		return err
	}

	step("list, with filters", func() error { return t.createTopic(topic) }, open("first"),
		t.tool(tool+"list", `\nfirst\s+\d\s+\d+\s+Ongoing`),
		t.tool(tool+"list --duration-filter 1 --transactional-id-pattern fi.*", `\nfirst\s`),
		t.tool(tool+"list --duration-filter 600000", onlyHeader),
		t.tool(tool+"list --transactional-id-pattern irs", onlyHeader))
	step("describe", describe)
	step("describe-producers", t.tool(producers, `\n\d+\s+0\s+-1\s+0\s+\d{13}\s+0\s*$`))
	step("failover", func() error {
		return t.transactionFailover("first", func() error {
			return inOrder(t.awaitCoordinators, describe, t.query(findHanging, onlyHeader))
		})
	})
	step("forceTerminateTransaction", t.tool(tool+"forceTerminateTransaction --transactionalId first", "^$"), aborted)
	// A transaction hangs if its coordinator loses it. The second one starts after a record, a marker and a record.
	step("find-hanging", open("second"), t.loseTransactionState, t.query(findHanging, `\nheld\s+0\s+\d+\s+0\s+-1\s+3\s`))
	step("abort", t.tool(tool+"abort --topic held --partition 0 --start-offset 3", "^$"), aborted, t.tool(findHanging, onlyHeader))
}

// abandonTransaction leaves a transaction open, with one record in partition 0 of a topic.
func (t *trial) abandonTransaction(id, topic string) error {
	producer, err := t.connect(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer producer.Close()
	return inOrder(producer.BeginTransaction, func() error {
		return t.await("the record of "+id, func(ctx context.Context) error {
			return producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(id)}).FirstErr()
		})
	})
}

func (t *trial) loseTransactionState() error {
	if _, err := t.admin.DeleteTopic(t.ctx, coordinatortopic.Transactions); err != nil {
		return fmt.Errorf("delete %s: %w", coordinatortopic.Transactions, err)
	}
	return t.await("the coordinators to unload", func(ctx context.Context) error {
		listed, err := t.admin.ListTransactions(ctx, nil, nil)
		if err == nil && len(listed) > 0 {
			return fmt.Errorf("they list %v", listed.TransactionalIDs())
		}
		return err
	})
}
