package load

import (
	"context"
	"time"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// coldStart measures the time from starting 3 empty nodes until a new topic acknowledges a record. Kafka's storage is
// formatted beforehand.
type coldStart struct{ options cluster.Options }

func openColdStart(_ context.Context, target Target) (Session, error) {
	return coldStart{target.Options}, nil
}

func (s coldStart) Round(ctx context.Context, _ *Meter) (report.Sample, error) {
	c, err := cluster.New(ctx, s.options)
	if err != nil {
		return report.Sample{}, err
	}
	elapsed, err := firstWrite(ctx, c)
	c.Stop()
	if err != nil {
		return report.Sample{}, err
	}
	return report.Sample{Elapsed: elapsed}, c.Remove()
}

func firstWrite(ctx context.Context, c *cluster.Cluster) (time.Duration, error) {
	began := time.Now()
	if err := c.Start(ctx); err != nil {
		return 0, err
	}
	topic, err := c.CreateTopic(ctx, 1)
	if err != nil {
		return 0, err
	}
	if err := produceOne(ctx, c, topic); err != nil {
		return 0, err
	}
	return time.Since(began), c.VerifyRecords(ctx, topic, 1)
}

func (coldStart) Close(context.Context) error { return nil }
