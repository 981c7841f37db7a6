package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
)

// partitions is the partition count of the topics that the suites and the drivers create.
const partitions = 3

// offsets holds an offset for each partition of a topic. A partition without a committed offset has 0.
type offsets [partitions]int64

// numbers returns the values of the test records from first to end - 1.
func numbers(first, end int) []string {
	var values []string
	for n := first; n < end; n++ {
		values = append(values, strconv.Itoa(n))
	}
	return values
}

// containsAll checks that no wanted record was skipped.
func containsAll(got, want []string) error {
	missing := slices.DeleteFunc(slices.Clone(want), func(value string) bool { return slices.Contains(got, value) })
	if len(missing) > 0 {
		return fmt.Errorf("%d of %d records are missing, starting with %s", len(missing), len(want), missing[0])
	}
	return nil
}

// containsExactly also checks that no record is repeated or unexpected.
func containsExactly(got, want []string) error {
	if err := containsAll(got, want); err != nil || len(got) == len(want) {
		return err
	}
	return fmt.Errorf("received %d records instead of %d: %v", len(got), len(want), got)
}

func (t *trial) createTopic(topic string) error {
	if _, err := t.admin.CreateTopic(t.ctx, partitions, int16(len(t.brokers)), nil, topic); err != nil {
		return fmt.Errorf("create topic %s: %w", topic, err)
	}
	return t.awaitHealthy(topic)
}

func (t *trial) awaitHealthy(topics ...string) error {
	return t.await("a healthy cluster", func(ctx context.Context) error { return t.healthy(ctx, topics...) })
}

// write produces the values to the partitions in turn.
func (c *cluster) write(ctx context.Context, topic string, values []string) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(patience))
	defer cancel()
	var records []*kgo.Record
	for i, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: []byte(value), Value: []byte(value)})
	}
	return c.client.ProduceSync(ctx, records...).FirstErr()
}

// read returns all values of a topic that has no gaps in its offsets, including those of open and aborted transactions.
func (c *cluster) read(ctx context.Context, topic string) ([]string, error) {
	end, err := c.endOffsets(ctx, topic)
	if err != nil {
		return nil, err
	}
	return c.readUntil(ctx, topic, end, kgo.ReadUncommitted())
}

// readCommitted returns the values that a read_committed consumer receives.
func (c *cluster) readCommitted(ctx context.Context, topic string) ([]string, error) {
	stable, err := listOffsets(ctx, c.admin.ListCommittedOffsets, topic)
	if err != nil {
		return nil, err
	}
	return c.readUntil(ctx, topic, stable, kgo.ReadCommitted())
}

func (t *trial) awaitCommitted(topic string) (values []string, err error) {
	err = t.await("the committed records of "+topic, func(ctx context.Context) (err error) {
		values, err = t.readCommitted(ctx, topic)
		return err
	})
	return values, err
}

// heldBack reports whether a last stable offset of a topic is below the high watermark.
func (c *cluster) heldBack(ctx context.Context, topic string) (bool, error) {
	end, err1 := c.endOffsets(ctx, topic)
	stable, err2 := listOffsets(ctx, c.admin.ListCommittedOffsets, topic)
	return !stable.reaches(end), errors.Join(err1, err2)
}

func (t *trial) awaitStable(topic string) error {
	return t.await("the last stable offsets of "+topic, func(ctx context.Context) error {
		held, err := t.heldBack(ctx, topic)
		if err == nil && held {
			return errors.New("a transaction is still open")
		}
		return err
	})
}

func (c *cluster) readUntil(ctx context.Context, topic string, end offsets, isolation kgo.IsolationLevel) ([]string, error) {
	consumer, err := c.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	defer consumer.Close()
	var values []string
	for position := (offsets{}); !position.reaches(end); {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for record := range fetches.RecordsAll() {
			position[record.Partition] = record.Offset + 1
			if !record.Attrs.IsControl() {
				values = append(values, string(record.Value))
			}
		}
	}
	return values, nil
}

func (o offsets) reaches(target offsets) bool {
	for p := range o {
		if o[p] < target[p] {
			return false
		}
	}
	return true
}

func (c *cluster) endOffsets(ctx context.Context, topic string) (offsets, error) {
	return listOffsets(ctx, c.admin.ListEndOffsets, topic)
}

func listOffsets(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) (end offsets, err error) {
	listed, err := list(ctx, topic)
	if err = errors.Join(err, listed.Error()); err != nil {
		return end, err
	}
	if len(listed[topic]) != partitions {
		return end, fmt.Errorf("topic %s has partitions %v", topic, slices.Collect(maps.Keys(listed[topic])))
	}
	listed.Each(func(o kadm.ListedOffset) { end[o.Partition] = o.Offset })
	return end, nil
}
