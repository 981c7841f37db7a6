package load

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/test/bench/kafka/cluster"
	"github.com/highwater-io/highwater/test/bench/kafka/report"
)

// flush writes to a topic whose replicas fsync every record. Each producer has its own connections and one record in flight.
type flush struct {
	partitions, producers, records int

	target  Target
	topic   string
	clients []*kgo.Client
	sent    int
}

func (f flush) open(ctx context.Context, target Target) (_ Session, err error) {
	f.target, f.records = target, target.scaled(f.records)
	// In Highwater, this config selects flush: Always.
	topic := cluster.Topic{Partitions: int32(f.partitions), Configs: map[string]string{"flush.messages": "1"}}
	if f.topic, err = target.AddTopic(ctx, topic); err != nil {
		return nil, err
	}
	for range f.producers {
		client, err := target.Client()
		if err != nil {
			return nil, err
		}
		f.clients = append(f.clients, client)
	}
	// The clients connect, and each log creates its indexes after the first few KiB.
	_, err = f.produce(ctx, max(20*f.producers, 6*f.partitions))
	return &f, err
}

func (f *flush) Round(ctx context.Context, meter *Meter) (report.Sample, error) {
	var latencies []time.Duration
	sample, err := meter.Measure(ctx, f.records*largeValueBytes, func() (_ int, err error) {
		latencies, err = f.produce(ctx, f.records)
		return f.records, err
	})
	if err != nil {
		return sample, err
	}
	sample.P50, sample.P99 = report.Quantile(latencies, 0.5), report.Quantile(latencies, 0.99)
	return sample, f.target.VerifyRecords(ctx, f.topic, int64(f.sent))
}

// produce gives each record to the next free producer and the next partition, and returns the latencies.
func (f *flush) produce(ctx context.Context, records int) ([]time.Duration, error) {
	latencies, values := make([]time.Duration, records), randomValues()
	var taken atomic.Int64
	var producers errgroup.Group
	for _, client := range f.clients {
		producers.Go(func() error {
			defer context.AfterFunc(ctx, client.Close)() // fails the record in flight
			for i := int(taken.Add(1)) - 1; i < records; i = int(taken.Add(1)) - 1 {
				record := &kgo.Record{Topic: f.topic, Partition: int32((f.sent + i) % f.partitions), Value: values[i%len(values)]}
				began := time.Now()
				if err := client.ProduceSync(ctx, record).FirstErr(); err != nil {
					return err
				}
				latencies[i] = time.Since(began)
			}
			return nil
		})
	}
	err := producers.Wait()
	f.sent += records
	return latencies, err
}

func (f *flush) Close(ctx context.Context) error {
	for _, client := range f.clients {
		client.Close()
	}
	return f.target.DeleteTopic(ctx, f.topic)
}
