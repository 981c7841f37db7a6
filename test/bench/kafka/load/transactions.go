package load

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
	"github.com/highwater-io/highwater/test/nodes"
)

// A transaction writes one record to each of transactionWidth of the topic's partitions.
const transactionPartitions, transactionWidth = 12, 3

// transactions makes each producer commit one transaction after the other. Its samples count commits as records.
type transactions struct {
	producers int
	duration  time.Duration

	target  Target
	topic   string
	clients []*kgo.Client
	commits int
}

func (t transactions) open(ctx context.Context, target Target) (_ Session, err error) {
	t.target, t.duration = target, target.scaledTime(t.duration)
	if t.topic, err = target.CreateTopic(ctx, transactionPartitions); err != nil {
		return nil, err
	}
	for i := range t.producers {
		client, err := target.Client(append(cluster.Impatient(), kgo.RequestRetries(3000), kgo.TransactionalID(fmt.Sprint(t.topic, "-", i)))...)
		if err != nil {
			return nil, err
		}
		t.clients = append(t.clients, client)
	}
	_, err = t.run(ctx, 0) // creates the coordinators' topic
	return &t, err
}

func (t *transactions) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	var latencies []time.Duration
	sample, err := meter.Measure(ctx, 0, func() (_ int, err error) {
		latencies, err = t.run(ctx, t.duration)
		return len(latencies), err
	})
	if err != nil {
		return sample, err
	}
	sample.P50, sample.P99 = report.Quantile(latencies, 0.5), report.Quantile(latencies, 0.99)
	// Each record is followed by a marker, which the coordinator may write after it has responded.
	return sample, nodes.WaitFor(ctx, 10*time.Second, func(ctx context.Context) error {
		return t.target.VerifyRecords(ctx, t.topic, int64(2*transactionWidth*t.commits))
	})
}

// run makes each producer commit at least once and until the time is up, and returns the latencies of the commits.
func (t *transactions) run(ctx context.Context, duration time.Duration) ([]time.Duration, error) {
	began, latencies := time.Now(), make([][]time.Duration, len(t.clients))
	var producers errgroup.Group
	for i, client := range t.clients {
		producers.Go(func() error {
			defer context.AfterFunc(ctx, client.Close)() // fails the records in flight
			for n := 0; n == 0 || time.Since(began) < duration; n++ {
				latency, err := t.commit(ctx, client, (i+n)*transactionWidth)
				if err != nil {
					return fmt.Errorf("transaction %d of producer %d: %w", n, i, err)
				}
				latencies[i] = append(latencies[i], latency)
			}
			return nil
		})
	}
	err := producers.Wait()
	all := slices.Concat(latencies...)
	t.commits += len(all)
	return all, err
}

// commit runs one transaction, and returns the time from the acknowledgement of its records to that of its commit.
func (t *transactions) commit(ctx context.Context, client *kgo.Client, firstPartition int) (time.Duration, error) {
	if err := client.BeginTransaction(); err != nil {
		return 0, err
	}
	records := make([]*kgo.Record, transactionWidth)
	for i := range records {
		records[i] = &kgo.Record{Topic: t.topic, Partition: int32((firstPartition + i) % transactionPartitions), Value: randomValues()[i]}
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return 0, err
	}
	began := time.Now()
	err := client.EndTransaction(ctx, kgo.TryCommit)
	return time.Since(began), err
}

func (t *transactions) Close(ctx context.Context) error {
	for _, client := range t.clients {
		client.Close()
	}
	return t.target.DeleteTopic(ctx, t.topic)
}
