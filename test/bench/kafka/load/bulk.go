package load

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// bulk produces as fast as possible. It deletes its topic after each round, before the kernel writes the data back.
type bulk struct {
	partitions, records int
	values              func() [][]byte
	lz4                 bool
	// keepTopic reuses a topic that takes long to create, while it stays below maxTopicBytes.
	keepTopic bool

	target   Target
	producer *producer
}

// maxTopicBytes counts all replicas, and keeps the disk use of both systems and the floor below 10 GB.
const maxTopicBytes = 4_500_000_000

func (b bulk) open(_ context.Context, target Target) (Session, error) {
	b.target, b.records = target, target.scaled(b.records)
	return &b, nil
}

func (b *bulk) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	if b.producer == nil {
		if err := b.createTopic(ctx); err != nil {
			return report.Sample{}, err
		}
	}
	p := b.producer
	sample, err := p.measure(ctx, meter, b.records, func() (int, error) { return b.records, p.sendAll(ctx, b.records) })
	sample.Bytes = sample.Records * int64(len(p.values[0]))
	if err == nil && (!b.keepTopic || int64(p.sent+b.records)*int64(len(p.values[0]))*cluster.Size > maxTopicBytes) {
		err = b.Close(ctx)
	}
	return sample, err
}

func (b *bulk) createTopic(ctx context.Context) (err error) {
	var options []kgo.Opt
	if b.lz4 {
		options = append(options, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	}
	if b.producer, err = newProducer(ctx, b.target, b.partitions, b.values(), options...); err != nil {
		return err
	}
	// A log creates its indexes after the first few KiB, which is not a cost per record.
	for range 3 {
		if err := b.producer.sendAll(ctx, 5*b.partitions); err != nil {
			return err
		}
	}
	return nil
}

func (b *bulk) Close(ctx context.Context) error {
	p := b.producer
	if p == nil {
		return nil
	}
	b.producer = nil
	return p.Close(ctx)
}
