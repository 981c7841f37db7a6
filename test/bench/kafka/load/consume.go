package load

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/floor"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// consume reads a topic in the page cache from its start, several times a round.
type consume struct {
	records, passes int
	// members is the size of the consumer group. With 0, one consumer reads without a group.
	members int

	filler *producer
	group  *group
}

func (c consume) open(ctx context.Context, target Target) (Session, error) {
	var err error
	if c.filler, err = newProducer(ctx, target, groupPartitions, randomValues()); err != nil {
		return nil, err
	}
	if err := c.filler.sendAll(ctx, target.scaled(c.records)/groupPartitions*groupPartitions); err != nil {
		return nil, err
	}
	c.records = c.filler.sent
	c.group = &group{target: target, topic: c.filler.topic}
	if c.members > 0 {
		err = c.group.grow(ctx, c.members)
	}
	return c, err
}

func (c consume) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	pass := c.readAsGroup
	switch {
	case c.filler.target.System == report.Floor:
		_, bytes, err := floor.Stored(c.filler.target.Nodes[0].DataDir(), c.filler.topic)
		if err != nil {
			return report.Sample{}, err
		}
		pass = func(ctx context.Context) error { return c.download(ctx, bytes) }
	case c.members == 0:
		pass = c.readAlone
	}
	return meter.Measure(ctx, 0, func() (int, error) {
		for range c.passes {
			if err := pass(ctx); err != nil {
				return 0, err
			}
		}
		return c.passes * c.records, nil
	})
}

func (c consume) readAlone(ctx context.Context) error {
	client, err := c.filler.target.Client(kgo.ConsumeTopics(c.filler.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer client.Close()
	return poll(ctx, client, c.records, 0)
}

// readAsGroup makes each member rewind its partitions, read them and commit.
func (c consume) readAsGroup(ctx context.Context) error {
	members, ctx := errgroup.WithContext(ctx)
	for _, m := range c.group.members {
		members.Go(func() error {
			start := map[int32]kgo.EpochOffset{}
			for _, partition := range m.partitions() {
				start[partition] = kgo.EpochOffset{Epoch: -1}
			}
			m.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{c.filler.topic: start})
			m.client.ResumeFetchTopics(c.filler.topic)
			if err := poll(ctx, m.client, c.records/c.members, 0); err != nil {
				return err
			}
			m.client.PauseFetchTopics(c.filler.topic)
			return m.client.CommitUncommittedOffsets(ctx)
		})
	}
	return members.Wait()
}

// poll reads records, and checks that each partition's offsets count up from 0 without a gap. A positive interval is the
// least mean time per record.
func poll(ctx context.Context, client *kgo.Client, records int, interval time.Duration) error {
	var next [groupPartitions]int64
	for due := time.Now(); records > 0; time.Sleep(time.Until(due)) {
		fetches := client.PollFetches(ctx)
		due = due.Add(time.Duration(fetches.NumRecords()) * interval)
		for _, failure := range fetches.Errors() {
			// A member also reports the errors that it retried while it joined.
			if !kerr.IsRetriable(failure.Err) {
				return fmt.Errorf("consume with %d records left: %w", records, failure.Err)
			}
		}
		for r := range fetches.RecordsAll() {
			if r.Offset != next[r.Partition] || len(r.Value) != largeValueBytes {
				return fmt.Errorf("partition %d returned %d bytes at offset %d, want %d bytes at offset %d",
					r.Partition, len(r.Value), r.Offset, largeValueBytes, next[r.Partition])
			}
			next[r.Partition]++
			records--
		}
	}
	return nil
}

func (c consume) download(ctx context.Context, want int64) error {
	var total atomic.Int64
	var downloads errgroup.Group
	for _, address := range c.filler.target.Addresses() {
		downloads.Go(func() error {
			bytes, err := floor.Download(ctx, address, c.filler.topic)
			total.Add(bytes)
			return err
		})
	}
	err := downloads.Wait()
	if total.Load() != want {
		err = errors.Join(err, fmt.Errorf("downloaded %d of %d bytes", total.Load(), want))
	}
	return err
}

func (c consume) Close(ctx context.Context) error {
	c.group.close()
	return c.filler.Close(ctx)
}
