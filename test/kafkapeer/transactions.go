package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/nodes"
	"github.com/highwater-io/highwater/test/workload"
)

const (
	// topicLedger has the same replicas and leaders as topicMixed.
	topicLedger        = "ledger"
	transactionFeature = "transaction.version"
)

// transactions runs transactions whose coordinator, group coordinator and partition leaders are on both kinds of broker. Kafka 4.1
// has only version 1 of WriteTxnMarkers, so our coordinator must negotiate it (KAFKA-20322).
func (p *proof) transactions(ctx context.Context) error {
	ledger := workload.NewLedger(workload.LedgerPartition{Topic: topicLedger}, workload.LedgerPartition{Topic: topicLedger, Index: 1})
	defer ledger.Close()
	if err := errors.Join(
		workload.CreateTopic(ctx, p.client, topicLedger, nil, []int32{0, kafkaID}, []int32{kafkaID, 0}), ledger.Connect(p.ours.Node(0).External, p.broker.external),
	); err != nil {
		return err
	}
	committed := func() (string, error) {
		n, err := ledger.Check(ctx)
		return fmt.Sprintf("%d committed records in each partition", n), errors.Join(err,
			p.inSync(ctx, topicLedger, 0, 0, 0, kafkaID), p.inSync(ctx, topicLedger, 1, kafkaID, 0, kafkaID))
	}
	both := func(producer *workload.TransactionalProducer) error {
		if err := producer.Run(ctx, true); err != nil {
			return err
		}
		return producer.Run(ctx, false)
	}
	for _, protocol := range []workload.TransactionProtocol{workload.TV1, workload.TV2} {
		if !p.check(string(protocol)+" commits and aborts, with each coordinator on the broker and on our node", func() (string, error) {
			producers, err := p.spanning(ctx, ledger, string(protocol), protocol)
			if err == nil {
				err = concurrently(producers, both)
			}
			if err != nil {
				return "", err
			}
			return committed()
		}) {
			return errors.New("transactions do not span the brokers")
		}
	}
	p.check("transaction.version rises from 0 to 2 under open and running transactions, whose producers then switch to TV2", func() (string, error) {
		if err := p.setTransactionLevel(ctx, 0, "downgrade", "--unsafe"); err != nil {
			return "", err
		}
		open, err1 := p.spanning(ctx, ledger, "open", workload.TV1)
		running, err2 := p.spanning(ctx, ledger, "running", workload.TV1)
		if err := errors.Join(err1, err2); err != nil {
			return "", err
		}
		if err := concurrently(open, func(producer *workload.TransactionalProducer) error { return producer.Begin(ctx) }); err != nil {
			return "", err
		}
		if err := errors.Join(p.raiseUnderLoad(ctx, running, both), ledger.CheckOpen(ctx)); err != nil {
			return "", err
		}
		if err := concurrently(open, func(producer *workload.TransactionalProducer) error { return producer.End(ctx, true) }); err != nil {
			return "", err
		}
		if err := concurrently(append(open, running...), func(producer *workload.TransactionalProducer) error {
			return errors.Join(producer.Use(ctx, workload.TV2), both(producer))
		}); err != nil {
			return "", err
		}
		return committed()
	})
	p.check("kafka-transactions lists the ids of both coordinators, and the broker has logged no error", func() (string, error) {
		out, err := tool(ctx, transactionsTool, "--bootstrap-server", p.broker.external, "list")
		for _, id := range []int32{0, kafkaID} {
			if err == nil && !hasLine(out, fmt.Sprintf("running-on-%d-", id), "CompleteAbort") {
				err = fmt.Errorf("no id of broker %d is in: %s", id, out)
			}
		}
		return "", errors.Join(err, p.broker.complaints())
	})
	return nil
}

func concurrently(producers []*workload.TransactionalProducer, f func(*workload.TransactionalProducer) error) error {
	var group errgroup.Group
	for _, producer := range producers {
		group.Go(func() error { return f(producer) })
	}
	return group.Wait()
}

// raiseUnderLoad raises the level to 2 while the producers repeat a round of transactions.
func (p *proof) raiseUnderLoad(ctx context.Context, producers []*workload.TransactionalProducer, round func(*workload.TransactionalProducer) error) error {
	raised := make(chan error, 1)
	go func() { raised <- p.setTransactionLevel(ctx, 2, "upgrade") }()
	for {
		if err := concurrently(producers, round); err != nil {
			return errors.Join(err, <-raised)
		}
		select {
		case err := <-raised:
			return err
		default:
		}
	}
}

// setTransactionLevel changes the level with Kafka's tool, and waits until every broker reports it.
func (p *proof) setTransactionLevel(ctx context.Context, level int16, command ...string) error {
	args := slices.Concat([]string{"--bootstrap-server", p.broker.external}, command, []string{"--feature", fmt.Sprint(transactionFeature, "=", level)})
	if _, err := tool(ctx, features, args...); err != nil {
		return err
	}
	return nodes.WaitFor(ctx, 30*time.Second, func(ctx context.Context) error {
		for _, id := range []int{0, 1, kafkaID} {
			resp, err := (&kmsg.ApiVersionsRequest{ClientSoftwareName: "kafkapeer", ClientSoftwareVersion: "1", NodeID: -1}).RequestWith(ctx, p.client.Broker(id))
			if err != nil {
				return err
			}
			var reported int16
			for _, f := range resp.FinalizedFeatures {
				if f.Name == transactionFeature {
					reported = f.MaxVersionLevel
				}
			}
			if reported != level {
				return fmt.Errorf("broker %d reports level %d", id, reported)
			}
		}
		return nil
	})
}

// spanning returns 4 producers, whose transaction and group coordinators are our node and the broker in each combination.
func (p *proof) spanning(ctx context.Context, ledger *workload.Ledger, name string, protocol workload.TransactionProtocol) (producers []*workload.TransactionalProducer, err error) {
	admin := kadm.NewClient(p.client)
	for _, coordinator := range []int32{0, kafkaID} {
		for _, groupCoordinator := range []int32{0, kafkaID} {
			prefix := fmt.Sprintf("%s-on-%d-and-%d-", name, coordinator, groupCoordinator)
			id, err1 := keyOn(ctx, coordinator, prefix, admin.FindTxnCoordinators)
			group, err2 := keyOn(ctx, groupCoordinator, prefix, admin.FindGroupCoordinators)
			if err := errors.Join(err1, err2); err != nil {
				return nil, err
			}
			producer, err := ledger.NewProducer(ctx, id, group, protocol, 10*time.Minute)
			if err != nil {
				return nil, err
			}
			producers = append(producers, producer)
		}
	}
	return producers, nil
}

// keyOn returns a transactional id or group id that a broker coordinates.
func keyOn(ctx context.Context, broker int32, prefix string, find func(context.Context, ...string) kadm.FindCoordinatorResponses) (key string, err error) {
	var candidates []string
	for i := range 100 {
		candidates = append(candidates, fmt.Sprint(prefix, i))
	}
	err = nodes.WaitFor(ctx, time.Minute, func(ctx context.Context) error {
		found := find(ctx, candidates...)
		for _, c := range found.Sorted() {
			if c.Err == nil && c.NodeID == broker {
				key = c.Name
				return nil
			}
		}
		return errors.Join(fmt.Errorf("broker %d coordinates no key that starts with %s", broker, prefix), found.Error())
	})
	return key, err
}
