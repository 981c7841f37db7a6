package load

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// queue has a share group accept a backlog of records. The consumers stay between rounds, but do not poll.
type queue struct {
	records, members int

	filler    *producer
	consumers []*kgo.Client
}

// javaBatchBytes is the default batch.size of Java's producer.
const javaBatchBytes = 16 << 10

func (q queue) open(ctx context.Context, target Target) (Session, error) {
	var err error
	q.records = target.scaled(q.records)
	if q.filler, err = newProducer(ctx, target, groupPartitions, randomValues(), kgo.ProducerBatchMaxBytes(javaBatchBytes)); err != nil {
		return nil, err
	}
	name := q.filler.topic
	if err := target.AddQueue(ctx, name); err != nil {
		return nil, err
	}
	for range q.members {
		consumer, err := target.Client(append(cluster.Impatient(), kgo.ShareGroup(name), kgo.ConsumeTopics(name))...)
		if err != nil {
			return nil, err
		}
		q.consumers = append(q.consumers, consumer)
	}
	return q, target.AwaitQueue(ctx, name, q.members)
}

func (q queue) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	if err := q.filler.sendAll(ctx, q.records); err != nil {
		return report.Sample{}, err
	}
	sample, err := meter.Measure(ctx, 0, func() (int, error) { return q.records, q.accept(ctx) })
	if err != nil {
		return sample, err
	}
	return sample, q.filler.target.AwaitQueueDrained(ctx, q.filler.topic, 10*time.Second)
}

// accept returns once every record is acknowledged, and fails if any is delivered twice.
func (q queue) accept(ctx context.Context) error {
	var accepted atomic.Int64
	consumers, ctx := errgroup.WithContext(ctx)
	polling, done := context.WithCancel(ctx)
	defer done()
	for _, consumer := range q.consumers {
		consumers.Go(func() error {
			for polling.Err() == nil {
				fetches := consumer.PollFetches(polling)
				for r := range fetches.RecordsAll() {
					if r.DeliveryCount() != 1 {
						return fmt.Errorf("offset %d of partition %d was delivered again", r.Offset, r.Partition)
					}
					r.Ack(kgo.AckAccept)
				}
				if accepted.Add(int64(fetches.NumRecords())) >= int64(q.records) {
					done()
				}
			}
			return consumer.FlushAcks(ctx)
		})
	}
	return consumers.Wait()
}

func (q queue) Close(ctx context.Context) error {
	var closing errgroup.Group
	for _, consumer := range q.consumers {
		closing.Go(func() error { consumer.Close(); return nil })
	}
	_ = closing.Wait()
	return q.filler.Close(ctx)
}
