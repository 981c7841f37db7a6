package node

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/highwater-io/highwater/internal/testkit/wait"
	"github.com/highwater-io/highwater/pkg/kafka/access"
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
		ctx, cancel := context.WithTimeout(t.Context(), wait.Scaled(10*time.Second))
		defer cancel()
		topics, err := kadm.NewClient(client).ListTopics(ctx, "fresh")
		if n := len(topics["fresh"].Partitions); err == nil && n != 3 {
			return fmt.Errorf("it has %d", n)
		}
		return err
	})
}

func TestAutomaticCreationCountsAgainstTheMutationQuota(t *testing.T) {
	t.Parallel()
	c := emptyCluster(t)
	c.shared.Defaults.AutoCreateTopics = true
	c.prepare(1, 1)
	c.startAll()
	c.waitReady(1000, 0)
	client := c.client()
	if _, err := kadm.NewClient(client).AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: access.UserEntity}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: access.ControllerMutationRate, Value: 0.001}},
	}}); err != nil {
		t.Fatal(err)
	}
	topics := 0
	c.eventually("the controller rejects a creation", func() error {
		topics++
		request := &kmsg.MetadataRequest{AllowAutoTopicCreation: true}
		request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(fmt.Sprint("fresh-", topics))}}
		if _, err := request.RequestWith(t.Context(), client); err != nil {
			return err
		}
		rejected, err := c.metric(1000, `highwater_quota_throttled_requests_total{quota="controller_mutation_rate"}`)
		if err == nil && rejected == 0 {
			return errors.New("it has not")
		}
		return err
	})
}
