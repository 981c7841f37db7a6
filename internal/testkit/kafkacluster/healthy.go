package kafkacluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Healthy checks that every seed broker of a client reports all brokers, the given topics, and a full ISR for every partition.
func Healthy(ctx context.Context, client *kgo.Client, brokers int, topics ...string) error {
	for _, seed := range client.SeedBrokers() {
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
		if err != nil {
			return err
		}
		if len(metadata.Brokers) != brokers {
			return fmt.Errorf("%d of %d brokers are available", len(metadata.Brokers), brokers)
		}
		known := map[string]bool{}
		for _, topic := range metadata.Topics {
			known[*topic.Topic] = true
			for _, p := range topic.Partitions {
				if p.ErrorCode != 0 || p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
					return fmt.Errorf("%s-%d has leader %d, ISR %v and error code %d",
						*topic.Topic, p.Partition, p.Leader, p.ISR, p.ErrorCode)
				}
			}
		}
		for _, topic := range topics {
			if !known[topic] {
				return fmt.Errorf("topic %s does not exist", topic)
			}
		}
	}
	return nil
}
