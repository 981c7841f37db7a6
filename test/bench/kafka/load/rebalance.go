package load

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// rebalance measures the time from the start of a fourth member until it has its share of the partitions.
type rebalance struct{ *group }

// warmupRounds lets a JVM compile the coordinator. A rebalance uses too little CPU for the usual test of stability.
const warmupRounds = 20

func openRebalance(ctx context.Context, target Target) (Session, error) {
	topic, err := target.CreateTopic(ctx, groupPartitions)
	if err != nil {
		return nil, err
	}
	// Members learn of a rebalance from a heartbeat, so the default interval of 3 s would hide the coordinator's part.
	r := rebalance{&group{target: target, topic: topic, options: []kgo.Opt{kgo.HeartbeatInterval(20 * time.Millisecond)}}}
	if err := r.grow(ctx, 3); err != nil {
		return nil, err
	}
	for range target.scaled(warmupRounds) {
		if _, err := r.Round(ctx, nil); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// Round returns the mean of 10 rebalances.
func (r rebalance) Round(ctx context.Context, _ *Meter) (report.Sample, error) {
	const joins = 10
	var total time.Duration
	for range joins {
		began := time.Now()
		if err := r.grow(ctx, 1); err != nil {
			return report.Sample{}, err
		}
		total += r.lastAssigned().Sub(began)
		if err := r.shrink(ctx); err != nil {
			return report.Sample{}, err
		}
	}
	return report.Sample{Elapsed: total / joins}, nil
}

func (r rebalance) Close(ctx context.Context) error {
	r.close()
	return r.target.DeleteTopic(ctx, r.topic)
}
