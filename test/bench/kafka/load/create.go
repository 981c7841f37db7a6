package load

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
	"github.com/highwater-io/highwater/test/nodes"
)

// create measures the time from the request for a large topic until each partition has acknowledged a record.
type create struct {
	partitions int

	target Target
}

func (c create) open(_ context.Context, target Target) (Session, error) {
	c.target, c.partitions = target, target.scaled(c.partitions)
	return c, nil
}

func (c create) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	const bytesPerReplica = 32 << 10 // pages, inodes and heap
	var p *producer
	sample, err := meter.Measure(ctx, c.partitions*bytesPerReplica, func() (_ int, err error) {
		p, err = createAndWrite(ctx, c.target, c.partitions)
		return c.partitions, err
	})
	if err != nil {
		return sample, err
	}
	if err := verifyHealthy(ctx, p); err != nil {
		return sample, err
	}
	return sample, p.Close(ctx)
}

func (create) Close(context.Context) error { return nil }

// createAndWrite requests a topic and immediately writes a record to each partition. The producer retries every 100 ms
// for up to 10 minutes, because the brokers open thousands of replicas meanwhile.
func createAndWrite(ctx context.Context, target Target, partitions int) (*producer, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	topic, err := target.RequestTopic(ctx, cluster.Topic{Partitions: int32(partitions)})
	if err != nil {
		return nil, err
	}
	p, err := producerFor(target, topic, partitions, randomValues(), kgo.UnknownTopicRetries(-1), kgo.RecordDeliveryTimeout(0),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))
	if err != nil {
		return nil, err
	}
	if err := p.sendAll(ctx, partitions); err != nil {
		p.client.Close()
		return nil, err
	}
	return p, nil
}

// verifyHealthy waits until a producer's topic has full ISRs and exactly the acknowledged records. A partition whose
// leader has just changed reports no end offset for a moment.
func verifyHealthy(ctx context.Context, p *producer) error {
	if err := p.target.AwaitHealthy(ctx, p.topic); err != nil {
		return err
	}
	return nodes.WaitFor(ctx, time.Minute, func(ctx context.Context) error { return p.target.VerifyRecords(ctx, p.topic, p.acked.Load()) })
}
