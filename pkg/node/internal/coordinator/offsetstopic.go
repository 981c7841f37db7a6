package coordinator

import (
	"context"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/internal/kafka/offsetstopic"
	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/ctrlclient"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// offsetsMaxMessageBytes leaves room for the largest change that pkg/group accepts.
const offsetsMaxMessageBytes = group.MaxChangeBytes * 3 / 2

// Controller sends requests to the active controller.
type Controller interface {
	Request(ctx context.Context, lane string, request kmsg.Request) (kmsg.Response, error)
}

// offsetsTopicCreator creates the offsets topic when the first client looks for a coordinator. A cluster without consumer
// groups therefore has no replicas for it.
type offsetsTopicCreator struct {
	logger           *slog.Logger
	controller       Controller
	minISRConfigured func() bool
	workers          *loop.Group
	creating         atomic.Bool
	warnings         rate.Sometimes
}

func newOffsetsTopicCreator(o Options, workers *loop.Group) *offsetsTopicCreator {
	return &offsetsTopicCreator{
		logger: o.Logger, controller: o.Controller, minISRConfigured: o.MinISRConfigured, workers: workers,
		warnings: rate.Sometimes{Interval: 10 * time.Second},
	}
}

// request starts one attempt unless one is in flight. Clients repeat FindCoordinator until the topic exists.
func (c *offsetsTopicCreator) request(image *metadata.Image) {
	if !c.creating.CompareAndSwap(false, true) {
		return
	}
	c.workers.Go(func() {
		defer c.creating.Store(false)
		if err := c.create(image); err != nil {
			c.warnings.Do(func() { c.logger.Warn("failed to create the offsets topic", "topic", offsetstopic.Name, "error", err) })
		}
	})
}

func (c *offsetsTopicCreator) create(image *metadata.Image) error {
	replicationFactor := min(image.NumBrokers(), offsetstopic.ReplicationFactor)
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: offsetstopic.Name, NumPartitions: offsetstopic.Partitions, ReplicationFactor: int16(replicationFactor),
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "compression.type", Value: new("producer")},
			{Name: "max.message.bytes", Value: new(strconv.Itoa(offsetsMaxMessageBytes))},
			{Name: "segment.bytes", Value: new(strconv.Itoa(offsetstopic.SegmentBytes))},
		},
	}
	clusterDefault := topicconfig.Defaults{}.MinISR(topicconfig.In(image, offsetstopic.Name))
	if replicationFactor == offsetstopic.ReplicationFactor && clusterDefault == 1 && !c.minISRConfigured() {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: topicconfig.MinInsyncReplicas, Value: new(offsetstopic.MinISR)})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := c.controller.Request(context.Background(), "offsets-topic", request)
	if err != nil {
		return err
	}
	created, err := ctrlclient.CreatedTopic(response)
	if created != nil {
		c.logger.Info("created the offsets topic", "topic", offsetstopic.Name, "partitions", offsetstopic.Partitions, "replicationFactor", replicationFactor)
	}
	return err
}
