package charthook

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/wire/clientconfig"
)

const roundTripTimeout = 20 * time.Second

// roundTrip produces a record to an otherwise unused topic and consumes it.
func roundTrip(ctx context.Context, config clientconfig.Config, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, roundTripTimeout)
	defer cancel()
	bootstrap := config.BootstrapServers
	kafka, err := kgo.NewClient(append(config.Options(), kgo.SeedBrokers(strings.Split(bootstrap, ",")...), kgo.ClientID(testName), kgo.ConsumeTopics(topic),
		kgo.DisableIdempotentWrite())...) // an idempotent producer does not abandon a request when its context ends
	if err != nil {
		return err
	}
	defer kafka.Close()

	if err := kafka.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(topic)}).FirstErr(); err != nil {
		return fmt.Errorf("produce to %s (a NetworkPolicy must admit this pod): %w", bootstrap, err)
	}
	for {
		fetches := kafka.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("consume from %s: %w", bootstrap, err)
		}
		if records := fetches.Records(); len(records) > 0 {
			if got := string(records[0].Value); got != topic {
				return fmt.Errorf("consumed %q instead of %q", got, topic)
			}
			return nil
		}
	}
}
