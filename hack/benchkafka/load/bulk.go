package load

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/hack/benchkafka/report"
)

// bulk produces as fast as possible. Each round has its own topic, which bounds disk use.
type bulk struct {
	partitions, records int
	values              func() [][]byte
	lz4                 bool

	target Target
}

func (b bulk) open(_ context.Context, target Target) (Session, error) {
	b.target = target
	return b, nil
}

func (b bulk) Round(ctx context.Context, meter *Meter) (sample report.Sample, err error) {
	var options []kgo.Opt
	if b.lz4 {
		options = append(options, kgo.ProducerBatchCompression(kgo.Lz4Compression()))
	}
	p, err := newProducer(ctx, b.target, b.partitions, b.values(), options...)
	if err != nil {
		return sample, err
	}
	defer func() { err = errors.Join(err, p.Close(ctx)) }()
	// A log creates its indexes after the first few KiB, which is not a cost per record.
	for range 3 {
		if err := p.sendAll(ctx, 5*b.partitions); err != nil {
			return sample, err
		}
	}
	records := b.target.scaled(b.records)
	return p.measure(ctx, meter, records, func() (int, error) { return records, p.sendAll(ctx, records) })
}

func (bulk) Close(context.Context) error { return nil }
