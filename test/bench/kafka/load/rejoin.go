package load

import (
	"context"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// rejoin measures the time from the restart of a killed node until it is in all ISRs again. The node stays down until it
// has left them, so the session timeout does not count, and it misses one record of each partition.
type rejoin struct {
	partitions int

	*producer
}

func (r rejoin) open(ctx context.Context, target Target) (_ Session, err error) {
	r.partitions = target.scaled(r.partitions)
	if r.producer, err = createAndWrite(ctx, target, r.partitions); err != nil {
		return nil, err
	}
	return r, verifyHealthy(ctx, r.producer)
}

func (r rejoin) Round(ctx context.Context, meter *Meter) (sample report.Sample, err error) {
	c := r.target.Cluster
	victim, survivors, err := chooseVictim(ctx, c)
	if err != nil {
		return sample, err
	}
	victim.Crash()
	if err := c.AwaitISRs(ctx, survivors, r.topic, len(survivors)); err != nil {
		return sample, err
	}
	if err := r.sendAll(ctx, r.partitions); err != nil {
		return sample, err
	}
	meter.Servers = []int{survivors[0].Pid(), survivors[1].Pid()}
	sample, err = meter.Measure(ctx, 0, func() (int, error) {
		if err := victim.Start(); err != nil {
			return 0, err
		}
		return r.partitions, c.AwaitHealthy(ctx, r.topic)
	})
	if err != nil {
		return sample, err
	}
	return sample, verifyHealthy(ctx, r.producer)
}

func (r rejoin) Close(context.Context) error {
	r.client.Close()
	return nil
}
