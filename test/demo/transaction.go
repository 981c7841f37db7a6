package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/program"
	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/workload"
)

// abortTransaction shows that only a read_uncommitted consumer receives the record of an aborted transaction.
func (d *demo) abortTransaction(ctx context.Context) error {
	const aborted, committed = "cancelled order", "paid order"
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(time.Minute))
	defer cancel()
	program.Logf("a transactional producer writes %q and aborts, then writes %q and commits", aborted, committed)
	producer, err := workload.NewClient(d.seeds, d.client(kgo.TransactionalID("checkout"), kgo.DefaultProduceTopic(partition))...)
	if err != nil {
		return err
	}
	defer producer.Close()
	first, last := kgo.StringRecord(aborted), kgo.StringRecord(committed)
	if err := workload.Transact(ctx, producer, kgo.TryAbort, first); err != nil {
		return fmt.Errorf("abort a transaction: %w", err)
	}
	if err := workload.Transact(ctx, producer, kgo.TryCommit, last); err != nil {
		return fmt.Errorf("commit a transaction: %w", err)
	}
	for _, consumer := range []struct {
		name  string
		level kgo.IsolationLevel
		want  []string
	}{
		{"read_uncommitted", kgo.ReadUncommitted(), []string{aborted, committed}},
		{"read_committed", kgo.ReadCommitted(), []string{committed}},
	} {
		got, err := d.readValues(ctx, consumer.level, first.Offset, last.Offset)
		if err != nil {
			return fmt.Errorf("%s: %w", consumer.name, err)
		}
		if !slices.Equal(got, consumer.want) {
			return fmt.Errorf("a %s consumer received %q, want %q", consumer.name, got, consumer.want)
		}
		program.Logf("  a %s consumer receives %q", consumer.name, got)
	}
	return nil
}

// readValues returns what a consumer receives from the offset first up to and including last.
func (d *demo) readValues(ctx context.Context, level kgo.IsolationLevel, first, last int64) (values []string, _ error) {
	consumer, err := kgo.NewClient(d.client(kgo.FetchIsolationLevel(level),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{partition: {0: kgo.NewOffset().At(first)}}))...)
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	for next := first; next <= last; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, fmt.Errorf("read offset %d: %w", next, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values, next = append(values, string(r.Value)), r.Offset+1 })
	}
	return values, nil
}
