package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// describeTransactions describes the given transactional ids, or all. It uses a new client, as fetchOffsets does.
func (c *cluster) describeTransactions(ctx context.Context, ids ...string) (kadm.DescribedTransactions, error) {
	client, err := c.connect(kgo.RetryTimeout(time.Second))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	described, err := kadm.NewClient(client).DescribeTransactions(ctx, ids...)
	for _, transaction := range described {
		err = errors.Join(err, transaction.Err)
	}
	return described, err
}

// awaitTransaction waits until the state of a transactional id starts with a prefix.
func (t *trial) awaitTransaction(id, state string) (transaction kadm.DescribedTransaction, err error) {
	err = t.await("the coordinator of transactional id "+id, func(ctx context.Context) error {
		described, err := t.describeTransactions(ctx, id)
		if transaction = described[id]; err == nil && !strings.HasPrefix(transaction.State, state) {
			return fmt.Errorf("the state is %q instead of %s", transaction.State, state)
		}
		return err
	})
	return transaction, err
}

func (t *trial) awaitComplete(id string) error {
	_, err := t.awaitTransaction(id, "Complete")
	return err
}

// awaitCoordinators waits until every transactional id has a coordinator that responds.
func (t *trial) awaitCoordinators() error {
	return t.await("the transaction coordinators", func(ctx context.Context) error {
		_, err := t.describeTransactions(ctx)
		return err
	})
}

// transactionFailover kills the coordinator of an open transaction, runs whileDown, and restarts the killed broker.
func (t *trial) transactionFailover(id string, whileDown func() error) error {
	if len(t.brokers) == 1 {
		return errNotApplicable
	}
	transaction, err := t.awaitTransaction(id, "Ongoing")
	if err != nil {
		return err
	}
	return t.withoutBroker(transaction.Coordinator, whileDown)
}

func (t *trial) withoutBroker(id int32, whileDown func() error) error {
	t.brokers[id].Crash()
	return inOrder(whileDown, t.brokers[id].Start, func() error { return t.awaitHealthy() })
}

// failoverInTransaction is transactionFailover for an application that ends its transactions by itself.
func (t *trial) failoverInTransaction(application *process, topic string, feed, whileDown func() error) error {
	if len(t.brokers) == 1 {
		return errNotApplicable
	}
	transaction, err := t.pauseInTransaction(application, topic, feed)
	if err != nil {
		return err
	}
	return t.withoutBroker(transaction.Coordinator, func() error {
		application.Signal(syscall.SIGCONT)
		return whileDown()
	})
}

// killInTransaction kills an application while it has uncommitted records in a topic.
func (t *trial) killInTransaction(application *process, topic string, feed func() error) error {
	_, err := t.pauseInTransaction(application, topic, feed)
	application.kill()
	return err
}

// pauseInTransaction calls feed repeatedly until SIGSTOP catches an application in an open transaction that has records
// in a topic. With an empty topic, any open transaction counts.
func (t *trial) pauseInTransaction(application *process, topic string, feed func() error) (open kadm.DescribedTransaction, err error) {
	find := func(ctx context.Context) error {
		if topic != "" {
			if held, err := t.heldBack(ctx, topic); err != nil || !held {
				return errors.Join(err, fmt.Errorf("%s has no uncommitted record", topic))
			}
		}
		described, err := t.describeTransactions(ctx)
		for _, open = range described {
			if open.State == "Ongoing" && (topic == "" || open.Topics[topic] != nil) {
				return nil
			}
		}
		return errors.Join(err, errors.New("no transaction is open"))
	}
	err = t.await("an open transaction", func(ctx context.Context) error {
		application.Signal(syscall.SIGSTOP)
		err := find(ctx)
		if err != nil {
			application.Signal(syscall.SIGCONT)
			err = errors.Join(err, feed())
		}
		return err
	})
	return open, err
}
