package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/highwater-io/highwater/internal/testkit/benchmark"
	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/load"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// comparison runs one workload on several systems in turns.
type comparison struct {
	options    options
	workload   load.Workload
	contenders []*contender
	warmup     time.Duration // the limit for each system
	// running includes the clusters that do not take part.
	running []*cluster.Cluster
}

type contender struct {
	cluster *cluster.Cluster
	session load.Session
	series  report.Series
}

// roundTimeout ends a round that hangs.
const roundTimeout = 10 * time.Minute

func (c comparison) run(ctx context.Context) (report.Workload, error) {
	began := time.Now()
	if err := forEach(ctx, c.contenders, c.prepare); err != nil {
		return nil, err
	}
	rounds := report.Rounds(c.workload.Name, c.options.rounds)
	samples, err := benchmark.InTurns(rounds, c.contenders, func(round int, who *contender) (report.Sample, error) {
		sample, err := c.round(ctx, who, fmt.Sprintf("round %d", round+1), false)
		if err != nil {
			err = fmt.Errorf("%s: %w", who.cluster.System, err)
		}
		return sample, err
	})
	if err != nil {
		return nil, err
	}
	if err := forEach(ctx, c.contenders, c.finish); err != nil {
		return nil, err
	}
	result := report.Workload{}
	for i, who := range c.contenders {
		who.series.Rounds = samples[i]
		result[who.cluster.System] = who.series
	}
	fmt.Printf("%-12s took %v\n", c.workload.Name, time.Since(began).Round(time.Second))
	return result, nil
}

func forEach(ctx context.Context, contenders []*contender, step func(context.Context, *contender) error) error {
	for _, who := range contenders {
		if err := step(ctx, who); err != nil {
			return fmt.Errorf("%s: %w", who.cluster.System, err)
		}
	}
	return nil
}

// prepare opens the session, and warms the system up until it is stable or the time is up. The floor gets one round.
func (c comparison) prepare(ctx context.Context, who *contender) (err error) {
	who.cluster.SetRoundTrip(c.workload.RoundTrip)
	if who.session, err = c.workload.Open(ctx, load.Target{Cluster: who.cluster, Scale: c.options.scale}); err != nil {
		return err
	}
	for began := time.Now(); c.workload.Metered && time.Since(began) < c.warmup; {
		sample, err := c.round(ctx, who, "warm-up", false)
		who.series.Warmup = append(who.series.Warmup, sample)
		if err != nil || report.Stable(who.series.Warmup) || who.cluster.System == report.Floor {
			return err
		}
	}
	return nil
}

// finish runs the rounds whose instruments would distort the measured ones, and closes the session.
func (c comparison) finish(ctx context.Context, who *contender) error {
	if c.workload.Counted {
		if err := c.count(ctx, who); err != nil {
			return err
		}
	}
	if who.cluster.Profiling && (c.workload.Metered || c.workload.Profiled) {
		err := profile(ctx, who.cluster, c.options.profile, c.workload.Name, func() error {
			_, err := c.round(ctx, who, "profiling", false)
			return err
		})
		if err != nil {
			return err
		}
	}
	return who.session.Close(ctx)
}

func (c comparison) count(ctx context.Context, who *contender) error {
	before, beforeErr := who.cluster.ReplicaFetches(ctx)
	sample, err := c.round(ctx, who, "counting", true)
	after, afterErr := who.cluster.ReplicaFetches(ctx)
	sample.ReplicaFetches, who.series.Counted = after-before, &sample
	return errors.Join(beforeErr, err, afterErr)
}

func (c comparison) round(ctx context.Context, who *contender, label string, count bool) (report.Sample, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	meter := &load.Meter{Servers: who.cluster.Pids(), Count: count}
	for _, other := range c.running {
		if other != who.cluster {
			meter.Idle = append(meter.Idle, other.Pids()...)
		}
	}
	sample, err := who.session.Round(ctx, meter)
	sample.RoundTrip = c.workload.RoundTrip
	if !c.workload.Metered { // the CPU per record of a system that was not warmed up is not comparable
		sample.CPU, sample.CompilerCPU = 0, 0
	}
	if err == nil {
		fmt.Printf("%-12s %-9s %-9s %v\n", c.workload.Name, label, who.cluster.System, sample)
	}
	return sample, err
}
