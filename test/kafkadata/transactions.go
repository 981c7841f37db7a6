package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/workload"
)

// Every transaction writes to both topics. The first keeps its aborted records, so it needs the transaction indexes.
const ledgerTopic, compactedLedgerTopic = "ledger", "ledger-compacted"

const (
	// longTimeout outlasts a turn. shortTimeout outlasts a server's shutdown.
	longTimeout  = 15 * time.Minute
	shortTimeout = 15 * time.Second
)

// transactions leaves open, committed and aborted transactions for the next server, and checks those of the previous one.
type transactions struct {
	*workload.Ledger
	protocols []workload.TransactionProtocol
	// These stay open between 2 turns. The next server commits, aborts or times them out.
	committers, aborters, abandoned []*workload.TransactionalProducer
	// These have ended a transaction behind the open ones, where the cleaner cannot reach it.
	finished []*workload.TransactionalProducer
	turn     int
}

// beginTransactions creates the topics and producers on a directory's first server.
func beginTransactions(ctx context.Context, seed string, level int) (*transactions, error) {
	t := &transactions{
		Ledger:    workload.NewLedger(workload.LedgerPartition{Topic: ledgerTopic}, workload.LedgerPartition{Topic: compactedLedgerTopic}),
		protocols: []workload.TransactionProtocol{workload.TV1},
	}
	if level == 2 {
		t.protocols = append(t.protocols, workload.TV2)
	}
	defer t.Close()
	if err := errors.Join(
		createTopic(ctx, seed, ledgerTopic, 1, map[string]string{"segment.ms": "500", "retention.ms": "-1"}),
		createTopic(ctx, seed, compactedLedgerTopic, 1, map[string]string{
			"segment.ms": "500", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "0",
		}),
		t.Connect(seed),
	); err != nil {
		return nil, err
	}
	if err := errors.Join(
		t.add(ctx, &t.committers, "committer", longTimeout), t.add(ctx, &t.aborters, "aborter", longTimeout), t.add(ctx, &t.finished, "finished", longTimeout),
	); err != nil {
		return nil, err
	}
	// These never write again, so their offsets must survive each server's compaction.
	var retired []*workload.TransactionalProducer
	return t, errors.Join(
		t.add(ctx, &retired, "retired", longTimeout),
		each(retired, func(p *workload.TransactionalProducer) error { return errors.Join(p.Run(ctx, true), p.Run(ctx, false)) }),
		compactOffsetsSoon(ctx, seed), t.leaveOpen(ctx), t.abandon(ctx),
	)
}

// compactOffsetsSoon has the servers compact __consumer_offsets as often as the compacted ledger.
func compactOffsetsSoon(ctx context.Context, seed string) error {
	c, err := client(seed)
	if err != nil {
		return err
	}
	defer c.Close()
	altered, err := kadm.NewClient(c).AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Name: "segment.ms", Value: new("1")}, {Name: "min.cleanable.dirty.ratio", Value: new("0")}, {Name: "delete.retention.ms", Value: new("0")},
	}, "__consumer_offsets")
	if err != nil {
		return err
	}
	return altered[0].Err
}

// add appends a producer of each protocol to a list.
func (t *transactions) add(ctx context.Context, list *[]*workload.TransactionalProducer, name string, timeout time.Duration) error {
	for _, protocol := range t.protocols {
		id := fmt.Sprint(name, "-", protocol)
		p, err := t.NewProducer(ctx, id, id, protocol, timeout)
		if err != nil {
			return err
		}
		*list = append(*list, p)
	}
	return nil
}

func each(producers []*workload.TransactionalProducer, f func(*workload.TransactionalProducer) error) error {
	for _, p := range producers {
		if err := f(p); err != nil {
			return err
		}
	}
	return nil
}

func (t *transactions) leaveOpen(ctx context.Context) error {
	t.abandoned = nil
	begin := func(p *workload.TransactionalProducer) error { return p.Begin(ctx) }
	return errors.Join(
		each(t.committers, begin), each(t.aborters, begin),
		each(t.finished, func(p *workload.TransactionalProducer) error { return errors.Join(p.Run(ctx, true), p.Run(ctx, false)) }),
		t.CheckOpen(ctx),
	)
}

// abandon begins transactions for the next server to time out.
func (t *transactions) abandon(ctx context.Context) error {
	t.turn++
	return errors.Join(
		t.add(ctx, &t.abandoned, fmt.Sprint("abandoned-", t.turn), min(wait.Scaled(shortTimeout), longTimeout)),
		each(t.abandoned, func(p *workload.TransactionalProducer) error { return p.Begin(ctx) }),
	)
}

// takeTurn ends the transactions that the previous server left open, has this server compact them, and leaves new ones. It
// returns the number of committed records.
func (t *transactions) takeTurn(ctx context.Context, seed string, abandon bool) (records int, err error) {
	defer t.Close()
	check := func() (err error) {
		records, err = t.Check(ctx)
		return err
	}
	for _, step := range []func() error{
		func() error { return t.Connect(seed) },
		func() error {
			return each(t.abandoned, func(p *workload.TransactionalProducer) error { return p.AwaitTimeout(ctx) })
		},
		func() error { return t.CheckOpen(ctx) },
		func() error {
			return each(t.committers, func(p *workload.TransactionalProducer) error { return p.End(ctx, true) })
		},
		func() error {
			return each(t.aborters, func(p *workload.TransactionalProducer) error { return p.End(ctx, false) })
		},
		check,
		// These writes seal the segments of __consumer_offsets that have the markers.
		func() error {
			return each(t.finished, func(p *workload.TransactionalProducer) error { return p.Run(ctx, true) })
		},
		func() error { return t.AwaitCompaction(ctx, compactedLedgerTopic) },
		check,
		func() error { return t.leaveOpen(ctx) },
	} {
		if err := step(); err != nil {
			return 0, err
		}
	}
	if abandon {
		err = t.abandon(ctx)
	}
	return records, err
}
