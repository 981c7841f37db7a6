package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/time/rate"

	"github.com/highwater-io/highwater/pkg/group"
	"github.com/highwater-io/highwater/pkg/metadata"
	"github.com/highwater-io/highwater/pkg/node/internal/loop"
	"github.com/highwater-io/highwater/pkg/topicconfig"
)

// The settings with which the offsets topic is created.
const (
	// OffsetsPartitions is Kafka's default. It can never change, because a group's partition follows from its id.
	OffsetsPartitions = 50
	// OffsetsReplicationFactor is lowered to the number of registered brokers. The operator raises it as brokers are added.
	OffsetsReplicationFactor = 3
	// offsetsMinISR applies with the full replication factor, unless a min ISR is configured. With 1, a single disk fault
	// can lose acknowledged commits; with fewer replicas, 2 would stop commits whenever a broker restarts.
	offsetsMinISR = "2"
	// OffsetsSegmentBytes bounds the records that are not compacted: what a failover reads, and what 50 partitions take
	// of a small volume. Kafka uses 100 MiB.
	OffsetsSegmentBytes = 4 << 20
	// offsetsMaxMessageBytes leaves room for the largest change that pkg/group accepts.
	offsetsMaxMessageBytes = group.MaxChangeBytes * 3 / 2
)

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
			c.warnings.Do(func() { c.logger.Warn("failed to create the offsets topic", "topic", group.OffsetsTopic, "error", err) })
		}
	})
}

func (c *offsetsTopicCreator) create(image *metadata.Image) error {
	replicationFactor := min(image.NumBrokers(), OffsetsReplicationFactor)
	topic := kmsg.CreateTopicsRequestTopic{
		Topic: group.OffsetsTopic, NumPartitions: OffsetsPartitions, ReplicationFactor: int16(replicationFactor),
		Configs: []kmsg.CreateTopicsRequestTopicConfig{
			{Name: "cleanup.policy", Value: new("compact")},
			{Name: "compression.type", Value: new("producer")},
			{Name: "max.message.bytes", Value: new(strconv.Itoa(offsetsMaxMessageBytes))},
			{Name: "segment.bytes", Value: new(strconv.Itoa(OffsetsSegmentBytes))},
		},
	}
	clusterDefault := topicconfig.Defaults{}.MinISR(topicconfig.In(image, group.OffsetsTopic))
	if replicationFactor == OffsetsReplicationFactor && clusterDefault == 1 && !c.minISRConfigured() {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: topicconfig.MinInsyncReplicas, Value: new(offsetsMinISR)})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := c.controller.Request(context.Background(), "offsets-topic", request)
	if err != nil {
		return err
	}
	created, ok := response.(*kmsg.CreateTopicsResponse)
	if !ok || len(created.Topics) != 1 {
		return errors.New("unexpected response to CreateTopics")
	}
	switch result := created.Topics[0]; {
	case result.ErrorCode == 0:
		c.logger.Info("created the offsets topic", "topic", group.OffsetsTopic, "partitions", OffsetsPartitions, "replicationFactor", replicationFactor)
	case result.ErrorCode == kerr.TopicAlreadyExists.Code:
	case result.ErrorMessage != nil:
		return fmt.Errorf("%w %s", kerr.ErrorForCode(result.ErrorCode), *result.ErrorMessage)
	default:
		return kerr.ErrorForCode(result.ErrorCode)
	}
	return nil
}
