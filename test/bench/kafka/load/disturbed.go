package load

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

const (
	// disturbedRate is in records per second. It leaves CPU for a disturbance, which steadyRate does not on 2 cores.
	disturbedRate   = 1000
	undisturbedTime = 3 * time.Second
)

// disturbance is work on another topic that competes with a producer.
type disturbance interface {
	// prepare makes the next run possible.
	prepare(context.Context) error
	// run starts the work, and returns when it ends.
	run(context.Context) error
	Close(context.Context) error
}

// disturbed measures the latency of a paced producer twice in each round: alone, and for as long as a disturbance lasts.
type disturbed struct {
	newDisturbance func(context.Context, Target) (disturbance, error)

	disturbance disturbance
	*producer
}

func (d disturbed) open(ctx context.Context, target Target) (_ Session, err error) {
	if d.disturbance, err = d.newDisturbance(ctx, target); err != nil {
		return nil, err
	}
	if d.producer, err = newProducer(ctx, target, 12, randomValues()); err != nil {
		return nil, err
	}
	// A slow first second would raise the undisturbed latency, and hide the disturbance.
	_, err = d.produceDuring(ctx, d.pause)
	return d, err
}

func (d disturbed) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	if err := d.disturbance.prepare(ctx); err != nil {
		return report.Sample{}, err
	}
	undisturbed, err := d.measureDuring(ctx, meter, d.pause)
	if err != nil {
		return report.Sample{}, err
	}
	sample, err := d.measureDuring(ctx, meter, d.disturbance.run)
	sample.UndisturbedP99 = undisturbed.P99
	return sample, err
}

func (d disturbed) pause(ctx context.Context) error {
	return sleep(ctx, d.target.scaledTime(undisturbedTime))
}

func (d disturbed) measureDuring(ctx context.Context, meter *Meter, work func(context.Context) error) (report.Sample, error) {
	// Both disturbances fill the page cache with less than these records would on 3 replicas.
	touched := d.target.scaled(150_000)
	var latencies []time.Duration
	sample, err := d.measure(ctx, meter, touched, func() (_ int, err error) {
		latencies, err = d.produceDuring(ctx, work)
		return len(latencies), err
	})
	if err == nil {
		sample.P50, sample.P99 = report.Quantile(latencies, 0.5), report.Quantile(latencies, 0.99)
	}
	return sample, err
}

// produceDuring sends records on a fixed schedule until work returns, and returns their latencies from the scheduled times.
func (d disturbed) produceDuring(ctx context.Context, work func(context.Context) error) ([]time.Duration, error) {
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
		d.send(ctx, func(r *kgo.Record, err error) {
			latencies = append(latencies, time.Since(due))
			d.finished(r, err)
		})
	}
	err := errors.Join(worker.Wait(), d.wait(ctx))
	return latencies, err
}

func (d disturbed) Close(ctx context.Context) error {
	return errors.Join(d.disturbance.Close(ctx), d.producer.Close(ctx))
}

func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	return ctx.Err()
}
