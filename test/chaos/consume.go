package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/test/history"
)

// consumer reads all partitions of orders from their beginning on.
func (c *clients) consumer() (*kgo.Client, error) {
	from := map[int32]kgo.Offset{}
	for p := range int32(ordersPartitions) {
		from[p] = kgo.NewOffset().At(0)
	}
	return kgo.NewClient(append(c.options(), kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{ordersTopic: from}))...)
}

// consume records what a consumer is given, until stop says so of the next offsets.
func (c *clients) consume(ctx context.Context, name string, stop func(next map[int32]int64) bool) error {
	client, err := c.consumer()
	if err != nil {
		return err
	}
	defer client.Close()
	next := map[int32]int64{}
	for ctx.Err() == nil && !stop(next) {
		c.poll(ctx, client, history.Op{Kind: history.Poll, Client: name}).EachRecord(func(r *kgo.Record) { next[r.Partition] = r.Offset + 1 })
	}
	return ctx.Err()
}

// poll polls once, and records a copy of op for each partition with records.
func (c *clients) poll(ctx context.Context, client *kgo.Client, op history.Op) kgo.Fetches {
	op.Begin = c.record.now()
	fetches := client.PollFetches(ctx)
	op.End = c.record.now()
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		c.complainOfLoss(op.Client, p.Err)
		op.Partition, op.Records = p.Partition, nil
		for _, r := range p.Records {
			op.Records = append(op.Records, read(r))
		}
		if len(op.Records) > 0 {
			c.record.add(p.Topic, op)
		}
	})
	return fetches
}

// complainOfLoss checks a partition's fetch error. A client does not report the errors that it retries, but it reports losses.
func (c *clients) complainOfLoss(consumer string, err error) {
	if _, lost := errors.AsType[*kgo.ErrDataLoss](err); lost || errors.Is(err, kerr.OffsetOutOfRange) {
		c.record.complain("%s: %v", consumer, err)
	}
}

// tail reads until the end of everything, and notes how far it is.
func (c *clients) tail(ctx context.Context, name string) {
	_ = c.consume(ctx, name, func(next map[int32]int64) bool { // it ends with ctx
		c.mu.Lock()
		defer c.mu.Unlock()
		c.tails[name] = maps.Clone(next)
		return false
	})
}

// awaitTails waits until the consumers that lived through all faults have what is committed now. One that is stuck reads
// nothing wrong, so no history would show it.
func (c *clients) awaitTails(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, wait.Scaled(30*time.Second))
	defer cancel()
	ends := c.seen.highest()
	for {
		var stuck error
		c.mu.Lock()
		for name, next := range c.tails {
			if !reached(next, ends) {
				stuck = fmt.Errorf("%s stands at %v, and %v was committed long ago", name, next, ends)
			}
		}
		c.mu.Unlock()
		if stuck == nil || !rest(ctx, 100*time.Millisecond) {
			return stuck
		}
	}
}

// reached says whether a consumer's next offsets are at the given ends, or beyond.
func reached(next, ends map[int32]int64) bool {
	for p, end := range ends {
		if next[p] < end {
			return false
		}
	}
	return true
}

// again reads everything from the beginning, one consumer after the other.
func (c *clients) again(ctx context.Context, every time.Duration) {
	for round := 1; rest(ctx, every); round++ {
		limited, cancel := context.WithTimeout(ctx, every)
		ends := c.seen.highest()
		_ = c.consume(limited, fmt.Sprintf("reader %d", round), func(next map[int32]int64) bool { return reached(next, ends) })
		cancel()
	}
}

// drain reads a partition from its start to the end that it has now.
func (c *clients) drain(ctx context.Context, topic string, partition int32) (history.Op, error) {
	op := history.Op{Kind: history.Drain, Client: "drain", Partition: partition, Begin: c.record.now()}
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for {
		c.learnLeaders(ctx) // the leader may have changed since, as the preferred ones do
		end, _, err := c.latest(ctx, topic, partition)
		if err == nil {
			op.Records, err = c.below(ctx, topic, partition, end)
			op.End = c.record.now()
			return op, err
		}
		select {
		case <-ctx.Done():
			return op, fmt.Errorf("the latest offset of %s-%d: %w", topic, partition, err)
		case <-ticker.C:
		}
	}
}

// below reads everything below an offset.
func (c *clients) below(ctx context.Context, topic string, partition int32, end int64) ([]history.Record, error) {
	client, err := kgo.NewClient(append(c.options(), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(0)}}))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var records []history.Record
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			return nil, fmt.Errorf("read %s-%d up to offset %d of %d: %w", topic, partition, next, end, errors.Join(ctx.Err(), fetches.Err()))
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < end {
				records = append(records, read(r))
			}
			next = r.Offset + 1
		})
	}
	return records, nil
}
