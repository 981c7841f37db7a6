package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	hwv1alpha1 "github.com/highwater-io/highwater/api/v1alpha1"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/devcluster"
)

const (
	// ledger is the name of a topic and of the transactional id that writes to it.
	ledger             = "ledger"
	enableTransactions = `{"transactions":{"version":2,"maxTimeout":"1h"}}`
)

func (u *upgrade) verifyTransactionsRejected(ctx context.Context) error {
	if err := u.awaitTransactionVersion(ctx, 0); err != nil {
		return err
	}
	if err := u.transact(ctx, time.Minute); !errors.Is(err, kerr.UnsupportedVersion) {
		return errors.Join(errors.New("want UNSUPPORTED_VERSION from a transactional producer"), err)
	}
	return nil
}

// enableTransactions verifies that the spec change enables transactions and raises their timeout, without a restart.
func (u *upgrade) enableTransactions(ctx context.Context) error {
	return u.withoutRestarts(ctx, func() error {
		if err := u.patchSpec(ctx, replicaSet, enableTransactions); err != nil {
			return err
		}
		if err := u.awaitTransactionVersion(ctx, 2); err != nil {
			return err
		}
		err := u.awaitAdmin(ctx, func(ctx context.Context, admin *kadm.Client) error {
			_, err := admin.CreateTopic(ctx, 1, int16(len(brokers)), nil, ledger)
			return err
		})
		if err != nil {
			return err
		}
		if err := u.Eventually(ctx, waitTimeout, func(ctx context.Context) error { return u.transact(ctx, time.Hour) }); err != nil {
			return err
		}
		return u.verifyLedger(ctx)
	})
}

// extendLedger verifies that transactions work, and that the earlier ones have kept their outcomes.
func (u *upgrade) extendLedger(ctx context.Context) error {
	return errors.Join(u.awaitTransactionVersion(ctx, 2), u.transact(ctx, time.Minute), u.verifyLedger(ctx))
}

func (u *upgrade) awaitTransactionVersion(ctx context.Context, version int32) error {
	want := hwv1alpha1.TransactionsStatus{Enabled: version > 0, Version: version}
	return u.Eventually(ctx, waitTimeout, func(ctx context.Context) error {
		rs, err := u.ReplicaSet(ctx, devcluster.SampleReplicaSet)
		if err == nil && (rs.Status.Transactions == nil || *rs.Status.Transactions != want) {
			err = fmt.Errorf("status.transactions is %+v, want %+v", rs.Status.Transactions, want)
		}
		return err
	})
}

// transact aborts one transaction and commits the next.
func (u *upgrade) transact(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(waitTimeout))
	defer cancel()
	client, err := u.kafkaClient(ctx, adminUser, kgo.TransactionalID(ledger), kgo.TransactionTimeout(timeout))
	if err != nil {
		return err
	}
	defer client.Close()
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		value := "aborted"
		if commit {
			value = fmt.Sprint("committed ", len(u.ledger))
		}
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: ledger, Value: []byte(value)}).FirstErr(); err != nil {
			return err
		}
		if err := client.EndTransaction(ctx, commit); err != nil {
			return err
		}
		if commit {
			u.ledger = append(u.ledger, value)
		}
	}
	return nil
}

func (u *upgrade) verifyLedger(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(waitTimeout))
	defer cancel()
	client, err := u.kafkaClient(ctx, adminUser, kgo.ConsumeTopics(ledger), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	var read []string
	for len(read) < len(u.ledger) && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { read = append(read, string(r.Value)) })
	}
	if !slices.Equal(read, u.ledger) {
		return fmt.Errorf("a read_committed consumer got %q, want %q", read, u.ledger)
	}
	return nil
}
