package load

import (
	"context"
	"errors"
	"time"

	"github.com/highwater-io/highwater/internal/procs"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// idle measures the nodes of a cluster without clients. Each node has a replica of every partition, with one record.
type idle struct {
	topics, partitions int
	// duration spans several runs of a node's periodic tasks.
	duration time.Duration
}

func (i idle) open(ctx context.Context, target Target) (Session, error) {
	i.duration = target.scaledTime(i.duration)
	for range i.topics {
		p, err := createAndWrite(ctx, target, i.partitions)
		if err != nil {
			return nil, err
		}
		p.client.Close()
		if err := verifyHealthy(ctx, p); err != nil {
			return nil, err
		}
	}
	return i, nil
}

func (i idle) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	var busiest time.Duration
	sample, err := meter.Measure(ctx, 0, func() (int, error) {
		before, beforeErr := cpuOfEach(meter.Servers)
		sleepErr := sleep(ctx, i.duration)
		after, afterErr := cpuOfEach(meter.Servers)
		for node := range after {
			busiest = max(busiest, after[node]-before[node])
		}
		return 0, errors.Join(beforeErr, sleepErr, afterErr)
	})
	sample.NodeCPU = busiest
	return sample, err
}

func (idle) Close(context.Context) error { return nil }

func cpuOfEach(pids []int) ([]time.Duration, error) {
	times, errs := make([]time.Duration, len(pids)), make([]error, len(pids))
	for i, pid := range pids {
		times[i], errs[i] = procs.CPUTime(pid)
	}
	return times, errors.Join(errs...)
}
