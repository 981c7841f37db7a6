package load

import (
	"context"
	"errors"
	"time"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

const undisturbedTime = 3 * time.Second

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
