package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/highwater-io/highwater/internal/testkit/testscale"
)

// outageAfter is the round trip at which the ordinary client counts as not served: a third of the Java client's
// request timeout.
const outageAfter = 10 * time.Second

// startOrdinaryClient produces and consumes zstd-compressed records, idempotently and with acks=all, until stop is
// called. Of 100 records, 1 has 8 MB, 9 have 500 KB and the rest 1 KB. stop returns the longest round trip.
func startOrdinaryClient(ctx context.Context, address string) (stop func() (time.Duration, error), err error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DefaultProduceTopic(ordinaryTopic), kgo.ConsumeTopics(ordinaryTopic),
		kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(maxBatchBytes))
	if err != nil {
		return nil, err
	}
	random, value := rand.New(rand.NewPCG(1, 2)), make([]byte, 8_000_000)
	for i := range value {
		value[i] = byte('a' + random.IntN(16))
	}
	if err := roundTrip(ctx, client, value); err != nil {
		client.Close()
		return nil, err
	}
	var worst time.Duration
	var running errgroup.Group
	stopping := make(chan struct{})
	running.Go(func() error {
		defer client.Close()
		for i, last := 0, false; !last; i++ {
			select {
			case <-stopping:
				last = true
			case <-time.After(20 * time.Millisecond):
			}
			size := 1000
			if i%100 == 20 {
				size = len(value)
			} else if i%10 == 0 {
				size = 500_000
			}
			began := time.Now()
			if err := roundTrip(ctx, client, value[:size]); err != nil {
				return fmt.Errorf("ordinary client, record of %d bytes: %w", size, err)
			}
			worst = max(worst, time.Since(began))
		}
		return nil
	})
	return func() (time.Duration, error) {
		close(stopping)
		err := running.Wait()
		return worst, err
	}, nil
}

func roundTrip(ctx context.Context, client *kgo.Client, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, testscale.Duration(outageAfter))
	defer cancel()
	// An idempotent producer does not abandon a record that is in flight, so ProduceSync could outlast ctx.
	produced := make(chan error, 1)
	client.Produce(ctx, kgo.SliceRecord(value), func(_ *kgo.Record, err error) { produced <- err })
	select {
	case err := <-produced:
		if err != nil {
			return fmt.Errorf("produce: %w", err)
		}
	case <-ctx.Done():
		return fmt.Errorf("produce: %w", ctx.Err())
	}
	var records []*kgo.Record
	for len(records) == 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("consume: %w", err)
		}
		records = fetches.Records()
	}
	if len(records) != 1 || !bytes.Equal(records[0].Value, value) {
		return fmt.Errorf("consumed %d records instead of the one produced", len(records))
	}
	return nil
}
