package node

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/highwater-io/highwater/internal/testkit/testscale"
)

func TestProducerCreatesATopicWithTheDefaults(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.shared.Defaults.AutoCreateTopics, c.shared.Defaults.Partitions = true, 3
	c.prepare(1, 1)
	c.startAll()
	c.waitReady(1000, 0)
	client := c.client(kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.produce(client, "fresh", 0, 2)
	c.consume("fresh", 2)
	c.eventually("the topic has 3 partitions", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), testscale.Duration(10*time.Second))
		defer cancel()
		topics, err := kadm.NewClient(client).ListTopics(ctx, "fresh")
		if n := len(topics["fresh"].Partitions); err == nil && n != 3 {
			return fmt.Errorf("it has %d", n)
		}
		return err
	})
}
