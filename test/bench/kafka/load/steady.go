package load

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// steady produces on a fixed schedule, whether or not earlier records were acknowledged.
type steady struct {
	partitions, records int
	rate                int // in records per second

	*producer
}

func (s steady) open(ctx context.Context, target Target) (Session, error) {
	var err error
	s.records = target.scaled(s.records)
	s.producer, err = newProducer(ctx, target, s.partitions, randomValues())
	return s, err
}

// Round measures latency from the scheduled time, so a stall counts against every record that it delays.
func (s steady) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	latencies := make([]time.Duration, s.records)
	sample, err := s.measure(ctx, meter, s.records, func() (int, error) {
		began := time.Now()
		for i := 0; i < s.records && ctx.Err() == nil; i++ {
			due := began.Add(time.Duration(i) * time.Second / time.Duration(s.rate))
			sleepUntil(due)
			s.send(ctx, func(r *kgo.Record, err error) {
				latencies[i] = time.Since(due)
				s.finished(r, err)
			})
		}
		return s.records, s.wait(ctx)
	})
	sample.P50, sample.P99 = report.Quantile(latencies, 0.5), report.Quantile(latencies, 0.99)
	return sample, err
}

// sleepUntil sleeps in the kernel. An idle Go program rounds time.Sleep up to 1 ms, which would send records in bursts.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		timeout := unix.NsecToTimeval(left.Nanoseconds())
		_, _ = unix.Select(0, nil, nil, nil, &timeout) // an interruption repeats the loop
	}
}
