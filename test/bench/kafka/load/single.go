package load

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

const fastestRoundTrip = 100 * time.Microsecond

// single produces to one partition, and sends each record when the previous one is acknowledged.
type single struct {
	duration time.Duration

	*producer
}

func (s single) open(ctx context.Context, target Target) (Session, error) {
	var err error
	s.duration = target.scaledTime(s.duration)
	s.producer, err = newProducer(ctx, target, 1, randomValues())
	return s, err
}

func (s single) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	var result benchmark.LoadResult
	results := make(chan error, 1)
	finished := func(r *kgo.Record, err error) {
		s.finished(r, err)
		results <- err
	}
	sample, err := s.measure(ctx, meter, int(s.duration/fastestRoundTrip), func() (records int, err error) {
		result, err = benchmark.RunLoad(ctx, benchmark.Load{Clients: 1, For: s.duration}, func(context.Context, int, int) error {
			records++
			s.send(ctx, finished)
			select {
			case err := <-results:
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		return records, err
	})
	sample.P50, sample.P99 = result.P50, result.P99
	return sample, err
}
