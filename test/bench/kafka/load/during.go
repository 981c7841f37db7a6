package load

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// disturbedRate is in records per second. It leaves CPU for a disturbance, which steadyRate does not on 2 cores.
const disturbedRate = 1000

// measureDuring measures the latency of paced records for as long as other work lasts.
func (p *producer) measureDuring(ctx context.Context, meter *Meter, work func(context.Context) error) (report.Sample, error) {
	// A disturbance fills the page cache with less than these records would on 3 replicas.
	touched := p.target.scaled(150_000)
	var latencies []time.Duration
	sample, err := p.measure(ctx, meter, touched, func() (_ int, err error) {
		latencies, err = p.produceDuring(ctx, work)
		return len(latencies), err
	})
	if err == nil {
		sample.P50, sample.P99 = report.Quantile(latencies, 0.5), report.Quantile(latencies, 0.99)
	}
	return sample, err
}

// produceDuring sends records on a fixed schedule until work returns, and returns their latencies from the scheduled times.
func (p *producer) produceDuring(ctx context.Context, work func(context.Context) error) ([]time.Duration, error) {
	working, stop := context.WithCancel(ctx)
	var worker errgroup.Group
	worker.Go(func() error {
		defer stop()
		return work(ctx)
	})
	var latencies []time.Duration // the client runs one callback at a time
	for i, began := 0, time.Now(); i == 0 || working.Err() == nil; i++ {
		due := began.Add(time.Duration(i) * time.Second / disturbedRate)
		sleepUntil(due)
		p.send(ctx, func(r *kgo.Record, err error) {
			latencies = append(latencies, time.Since(due))
			p.finished(r, err)
		})
	}
	err := errors.Join(worker.Wait(), p.wait(ctx))
	return latencies, err
}
